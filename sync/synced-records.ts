// Turns the instances of one origin into records, and stored records back. Pure. An instance that has
// not changed gets the same value as before, whichever process wrote that, so it is not written again.

import type { DesiredRecord } from '../registry/publish/desired-record.ts';
import { processOf } from '../registry/records/drains/drained-instances.ts';
import {
  formatInstance,
  type Instance,
  type InstanceStatus,
  isServing,
} from '../registry/records/instances/instance.ts';
import { parseInstanceValue } from '../registry/records/instances/instance-value.ts';
import { instanceSlot } from '../registry/records/layouts/instance-slot.ts';
import { instanceKey, parseInstance } from '../registry/records/layouts/key-layout.ts';
import type { SourceInstance } from './source.ts';

export interface SyncedRecord extends DesiredRecord {
  readonly service: string;
  readonly status: InstanceStatus;
  readonly since: number | undefined;
  readonly isServing: boolean;
}

/** By key. */
export type SyncedRecords = ReadonlyMap<string, SyncedRecord>;

export interface OriginState {
  readonly node: string;
  readonly origin: string;
  readonly before: SyncedRecords;
  readonly wallMs: number;
}

/** `problems` has the reason for the first instance that was left out, because readers would refuse it. */
export function recordsOf(
  instances: readonly SourceInstance[],
  { before, node, origin, wallMs }: OriginState,
): { readonly records: SyncedRecords; readonly problems: readonly string[] } {
  const records = new Map<string, SyncedRecord>();
  const problems: string[] = [];
  for (const given of instances) {
    // An id is unique only on its node.
    const id = given.sourceNode === undefined ? given.id : `${given.sourceNode}:${given.id}`;
    const slot = instanceSlot({ node, id, address: given.address, port: given.port });
    const key = instanceKey(given.service, slot);
    const last = before.get(key);
    const since = last?.status === given.status ? (last.since ?? wallMs) : wallMs;
    const instance = { slot, node, origin, since, ...given };
    const value = formatInstance(instance);
    if (value === last?.value) {
      records.set(key, last);
      continue;
    }
    const parsed = parseInstanceValue(value, { service: given.service, id: slot });
    if ('instance' in parsed) records.set(key, recordOf(instance, value));
    else if (problems.length === 0) problems.push(`an instance cannot be registered: ${parsed.problem}`);
  }
  return { records, problems };
}

/** Undefined if the key is not that of an instance, or its value cannot be read. */
export function storedInstance(key: string, value: string): Instance | undefined {
  const parsed = parseInstance(key, value);
  return 'instance' in parsed ? parsed.instance : undefined;
}

export function recordOf(instance: Instance, value: string): SyncedRecord {
  const { address, service, since, sourceNode, status } = instance;
  // A pod that returns with its name has another address.
  const subject = sourceNode === undefined ? `${instance.id} ${address}` : processOf(instance);
  return { subject, value, essence: value, service, since, status, isServing: isServing(instance) };
}
