// Which port of a service a client of a virtual address means by the number that it has dialed. The
// number of a named port means that port, and every other number the default one. That matters only at
// instances that lack the number (registry/resolve/name-selector.ts). Pure.

import type { InstanceEntry, Selection } from '../../registry/catalog/selection.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { unhidden } from '../../registry/resolve/selector.ts';
import type { Destination } from './destination.ts';

type PortNames = ReadonlyMap<number, string | undefined>;
type Resolved = Known | Unavailable | undefined;

const known = new WeakMap<Selection, { readonly version: number; readonly names: PortNames }>();
/** The balancer caches by these objects. */
const atPorts = new WeakMap<Destination, Map<number, Destination>>();
/** Instances may come and go with ever new numbers for their ports. */
const atPortsMax = 64;

/**
 * Returns a function that says where the number leads now, because ports may change while a connection is
 * open. It keeps its last answer while the name has no instance, or if that port has only got other numbers.
 * A port in the name takes precedence.
 */
export function followDialedPort(destination: Destination, port: number, resolve: () => Resolved): () => Destination {
  if (destination.portName !== undefined) return () => destination;
  let last = atDialedPort(destination, port, resolve());
  return () => {
    const resolution = resolve();
    if (resolution?.kind !== 'found') return last;
    const names = portNamesOf(resolution.tier.selection);
    const hasMoved = last.portName !== undefined && !names.has(port) && [...names.values()].includes(last.portName);
    if (!hasMoved) last = atDialedPort(destination, port, resolution);
    return last;
  };
}

function atDialedPort(destination: Destination, port: number, resolution: Resolved): Destination {
  if (resolution === undefined || resolution.kind === 'unavailable') return destination;
  const names = portNamesOf(resolution.tier.selection);
  if (!names.has(port)) return destination;
  const portName = names.get(port);
  const byNumber = atPorts.get(destination) ?? new Map<number, Destination>();
  const before = byNumber.get(port);
  if (before !== undefined && before.portName === portName) return before;
  if (byNumber.size >= atPortsMax) byNumber.clear();
  atPorts.set(destination, byNumber.set(port, { ...destination, portName, portNumber: port }));
  return byNumber.get(port)!;
}

/** Instances that are not available decide only about the numbers that no other has. */
function portNamesOf(selection: Selection): PortNames {
  const before = known.get(selection);
  if (before?.version === selection.version) return before.names;
  const all = [...selection.members()];
  const hasNames = all.some(({ instance }) => instance.ports?.length);
  const names = new Map(hasNames ? [...namesInReach(all), ...namesOf(selection.serving)] : []);
  known.set(selection, { version: selection.version, names });
  return names;
}

/** A port that only hidden instances have must not take a number away from the others. */
function namesInReach(all: readonly InstanceEntry[]): Iterable<[number, string | undefined]> {
  const offered = new Set(unhidden(all).flatMap(({ instance }) => instance.ports?.map(({ name }) => name) ?? []));
  return [...namesOf(all)].map(([port, name]) => [port, offered.has(name ?? '') ? name : undefined]);
}

/** A number that is the default of any of these instances has no name, unless they disagree on which port is the default. */
function namesOf(entries: readonly InstanceEntry[]): PortNames {
  const names = new Map<number, string | undefined>();
  const defaults = new Set(entries.map(({ instance }) => instance.ports?.find((it) => it.isDefault)?.name));
  for (const { instance } of entries) {
    for (const { name, port, protocol = instance.protocol } of instance.ports ?? []) {
      if (protocol.toLowerCase() !== 'udp' && !names.has(port)) names.set(port, name);
    }
    const isDisputed = instance.ports?.some(({ isDefault, name }) => !isDefault && defaults.has(name));
    if (instance.protocol !== 'udp' && !isDisputed) names.set(instance.port, undefined);
  }
  return names;
}
