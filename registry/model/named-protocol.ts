// The protocol of an instance or a port, and whether its registration names it. Records say `tcp` by
// default, so only that one needs a mark. The rule of a service applies where none is named. Pure.

export interface StoredProtocol {
  readonly protocol: string;
  readonly namesTcp?: true;
}

/** `named` is undefined if the registration names no protocol. */
export function storedProtocol(named: string | undefined): StoredProtocol {
  return { protocol: named ?? 'tcp', ...(named?.toLowerCase() === 'tcp' ? { namesTcp: true } : {}) };
}

/** The inverse of `storedProtocol`. */
export function namedProtocol({ namesTcp, protocol }: StoredProtocol): string | undefined {
  return protocol === 'tcp' && !namesTcp ? undefined : protocol;
}
