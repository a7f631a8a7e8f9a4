// Which port of a service a client of a virtual address means by the number that it has dialed. The
// number of a named port means that port, and every other number the default one. Pure.

import type { Selection } from '../../registry/catalog/selection.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import type { Destination } from './destination.ts';

type PortNames = ReadonlyMap<number, string>;

const known = new WeakMap<Selection, { readonly version: number; readonly names: PortNames }>();
/** The balancer caches by these objects. */
const atPorts = new WeakMap<Destination, Map<string, Destination>>();
/** Instances may come and go with ever new names for their ports. */
const atPortsMax = 64;

/** `dialedPort` is called only if the number can matter. A port in the name takes precedence. */
export function atDialedPort(
  destination: Destination,
  resolution: Known | Unavailable | undefined,
  dialedPort: () => number | undefined,
): Destination {
  if (destination.portName !== undefined || resolution === undefined || resolution.kind === 'unavailable') {
    return destination;
  }
  const names = portNamesOf(resolution.tier.selection);
  const portName = names.size === 0 ? undefined : names.get(dialedPort() ?? 0);
  if (portName === undefined) return destination;
  const byName = atPorts.get(destination) ?? new Map<string, Destination>();
  if (byName.size >= atPortsMax) byName.clear();
  if (!byName.has(portName)) atPorts.set(destination, byName.set(portName, { ...destination, portName }));
  return byName.get(portName)!;
}

/** Instances that are not available count too. A number that is the default of any instance has no name. */
function portNamesOf(selection: Selection): PortNames {
  const before = known.get(selection);
  if (before?.version === selection.version) return before.names;
  const names = new Map<number, string>();
  for (const { instance } of selection.members()) {
    for (const { name, port, protocol = instance.protocol } of instance.ports ?? []) {
      if (protocol.toLowerCase() !== 'udp' && !names.has(port)) names.set(port, name);
    }
  }
  if (names.size > 0) {
    for (const { instance } of selection.members()) if (instance.protocol !== 'udp') names.delete(instance.port);
  }
  known.set(selection, { version: selection.version, names });
  return names;
}
