// The keys through which hosts say what they use (../../usage/DESIGN.md). Those of a host begin with its
// node, so that one permission covers them. Readers of the registry do not watch them.

/** One process of a host. */
export interface Reporter {
  readonly node: string;
  /** `host`, `agent`, `dns`, `proxy` or `run`. */
  readonly role: string;
}

/** Names a process for operators: `dns on host-a`, or only its role if it has no node. */
export function reporterName({ node, role }: Reporter): string {
  return node === '' ? role : `${role} on ${node}`;
}

/** `host-a~dns` */
export function reporterKey({ node, role }: Reporter): string {
  return `${node}~${role}`;
}

/** The inverse of `reporterKey`. The key says who has written a report, because permissions do not cover its value. */
export function reporterOf(name: string): Reporter {
  const [node = '', role = ''] = name.split('~');
  return { node, role };
}
