// The named ports of an instance. `Instance.port` is always the default one, so a reader that does
// not know this field uses that. A list that cannot be read counts as absent, and never keeps an
// instance out of the answers.

import { isWholeIn } from '../../../common/runtime/parsed-values.ts';

export interface NamedPort {
  /** Unique in its instance, without regard to case. */
  readonly name: string;
  /** 1 to 65535. */
  readonly port: number;
  /** Exactly one port of a list has it, and its number is `Instance.port`. */
  readonly isDefault?: true;
  /** Absent if it is `Instance.protocol`. */
  readonly protocol?: string;
  /** As `Instance.namesTcp`, which a port does not inherit. */
  readonly namesTcp?: true;
}

export interface NamedPorts {
  /** Absent, not empty, if the instance names no port. */
  readonly ports?: readonly NamedPort[];
}

export const namedPortsMax = 32;
export const portNameCharsMax = 63;

/** The same field with its parts in the order in which they are stored. */
export function namedPorts({ ports = [] }: { readonly ports?: readonly NamedPort[] | undefined }): NamedPorts {
  if (ports.length === 0) return {};
  return {
    ports: ports.map(({ name, port, isDefault, protocol, namesTcp }) => ({
      name,
      port,
      ...(isDefault === true ? { isDefault } : {}),
      ...(typeof protocol === 'string' ? { protocol } : {}),
      ...(namesTcp === true ? { namesTcp } : {}),
    })),
  };
}

export function parseNamedPorts({ ports }: Readonly<Record<string, unknown>>): NamedPorts {
  return Array.isArray(ports) && ports.length <= namedPortsMax && ports.every(isNamedPort) ? namedPorts({ ports }) : {};
}

function isNamedPort(value: unknown): value is NamedPort {
  const { name, port } = Object(value) as Record<string, unknown>;
  const hasName = typeof name === 'string' && name !== '' && name.length <= portNameCharsMax;
  return hasName && typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65535;
}

/** For people: `http=8080`, `dns=53/udp`. */
export function portTexts({ ports = [] }: NamedPorts): readonly string[] {
  return ports.map(({ name, port, protocol }) => `${name}=${port}${protocol === undefined ? '' : `/${protocol}`}`);
}

export interface StoredProtocol {
  readonly protocol: string;
  readonly namesTcp?: true;
}

/**
 * The protocol of an instance or a port, and whether its registration names it. Records say `tcp` by default, so only
 * that one needs a mark. The rule of a service applies where none is named. `named` is undefined if the registration
 * names no protocol.
 */
export function storedProtocol(named: string | undefined): StoredProtocol {
  return { protocol: named ?? 'tcp', ...(named?.toLowerCase() === 'tcp' ? { namesTcp: true } : {}) };
}

/** The inverse of `storedProtocol`. */
export function namedProtocol({ namesTcp, protocol }: StoredProtocol): string | undefined {
  return protocol === 'tcp' && !namesTcp ? undefined : protocol;
}

export interface HttpPorts {
  /**
   * The numbers of its ports that have a plain HTTP check; absent, not empty, if none has. It is not
   * stored as the protocol, because readers of earlier releases would put that before the service's rule.
   */
  readonly httpPorts?: readonly number[];
}

/** The same field, from any value. What is not a port is left out. */
export function httpPorts({ httpPorts: given }: { readonly httpPorts?: unknown }): HttpPorts {
  const ports = Array.isArray(given) ? given.slice(0, namedPortsMax).filter((port) => isWholeIn(port, 1, 65535)) : [];
  return ports.length === 0 ? {} : { httpPorts: ports };
}

/**
 * The protocol of an instance, or of a view of one of its ports: the named one, or else that of the
 * service's `rule`, or else what its checks show.
 */
export function protocolOf(listening: StoredProtocol & HttpPorts & { readonly port: number }, rule?: string): string {
  return namedProtocol(listening) ?? rule ?? (listening.httpPorts?.includes(listening.port) ? 'http' : 'tcp');
}
