// What the bridge tells `service drain` about a mark: nothing while it still has work to do for it, and
// then whether Consul returns the process. It cannot take an original out, because Consul's agent would
// undo that. Pure.

import { covers, type DrainMark, processOf } from '../../registry/records/drains/drained-instances.ts';
import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { type ConsulListing, type DrainReport, isExported } from '../../registry/records/sync/consul-bridge.ts';
import { type ConsulEntry, healthOf, processOfEntry } from './consul-rows.ts';
import type { Sides } from './twins.ts';

export interface ServiceState extends Sides {
  /** The entries that the bridge is about to take out. */
  readonly stale: readonly ConsulEntry[];
  /** The original of this process in another service, unless that is the twin of another instance. */
  readonly renamed: (process: string) => ConsulEntry | undefined;
}

/** Returns the function for the marks of one service. */
export function drainReporter({
  ours,
  renamed,
  stale,
  theirs,
}: ServiceState): (mark: DrainMark) => DrainReport | undefined {
  const bySlot = new Map(ours.map((instance) => [instance.slot, instance]));
  const imports = new Map(ours.filter(({ sourceNode }) => sourceNode !== undefined).map((it) => [processOf(it), it]));
  const originals = new Map(
    theirs.filter(({ Service }) => !isExported(Service.Meta)).map((it) => [processOfEntry(it), it]),
  );
  const serving = new Map(theirs.filter((it) => healthOf(it) !== 'critical').map((it) => [placeOfEntry(it), it]));
  const pending = new Set(stale.map(placeOfEntry));
  return (mark) => {
    const instance = bySlot.get(mark.slot);
    const original = originals.get(mark.process ?? '');
    const copy = imports.get(mark.process ?? '');
    // Without the copy, the drain would end if the host moved back now.
    if (instance !== undefined && original !== undefined && (copy === undefined || !covers(mark, copy)))
      return undefined;
    if (instance === undefined ? pending.size > 0 : pending.has(placeOf(instance))) return undefined;
    // Another id or node does not make it another process.
    const alias = instance?.port ? serving.get(placeOf(instance)) : undefined;
    const listed = [original ?? renamed(mark.process ?? ''), alias].find((it) => it && healthOf(it) !== 'critical');
    return { revision: mark.modRevision, listing: listed && listingOf(listed) };
  };
}

function placeOf({ address, port }: Pick<Instance, 'address' | 'port'>): string {
  return `${address.toLowerCase()} ${port}`;
}

function placeOfEntry({ Node, Service }: ConsulEntry): string {
  return placeOf({ address: Service.Address || Node.Address, port: Service.Port ?? 0 });
}

function listingOf({ Checks, Node, Service }: ConsulEntry): ConsulListing {
  const hasAgent = Checks.some(({ CheckID }) => CheckID === agentCheck);
  const by = isExported(Service.Meta) ? 'bridge' : hasAgent ? 'agent' : 'catalog';
  return { service: Service.Service, node: Node.Node, id: Service.ID, by };
}
