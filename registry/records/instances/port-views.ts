// An instance as the clients of one of its named ports see it. Clients find a port by the DNS label
// of its name; named-ports.ts has the stored form. Pure.

import { dnsLabel } from '../names/dns-label.ts';
import type { NamedPorts, StoredProtocol } from './named-ports.ts';

interface Listening extends NamedPorts, StoredProtocol {
  readonly port: number;
}

/**
 * The instance as the clients of each named port see it: with the number and protocol of that port.
 * By the DNS label of the name; if two names have one label, the first counts. Never stored.
 */
export function portViews<T extends Listening>(instance: T): ReadonlyMap<string, T> {
  const views = new Map<string, T>();
  for (const { name, namesTcp, port, protocol = instance.protocol } of instance.ports ?? []) {
    const label = dnsLabel(name);
    const mark = namesTcp === instance.namesTcp ? undefined : { namesTcp };
    if (!views.has(label)) views.set(label, { ...instance, ...mark, port, protocol: protocol.toLowerCase() });
  }
  return views;
}

/** Whether an instance, or a view of it, has the number of this port; without a name, of the default. */
export function isAtPort({ port, ports }: Listening, name?: string): boolean {
  if (name === undefined) return (ports?.find(({ isDefault }) => isDefault)?.port ?? port) === port;
  return ports?.find((each) => dnsLabel(each.name) === dnsLabel(name))?.port === port;
}
