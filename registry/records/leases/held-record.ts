// The record of an instance that is held: its lease has expired, but it still answers. The keeper
// writes it (hold-instances.ts), every reader returns the instance in it. The record belongs to a
// lease that nobody renews, so a hold ends by itself, also if no keeper is left.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord, defaultPrefix } from '../declaration.ts';
import { instanceRecords } from '../instances/instance-value.ts';
import { instanceKeyBelow } from '../layouts/key-layout.ts';
import { withLease } from '../lifetimes.ts';

/** The hold of an instance. */
export const holdRecords = declareRecord({
  key: 'registry/held/SERVICE/SLOT',
  description: 'a held instance, with the revision of its expiry and its agent',
  writers: ['keeper'],
  lifetime: withLease,
  schema: v.object({
    sinceMs: v.number(),
    untilMs: v.number(),
    reason: field.string,
    /** The value that the instance had when its lease expired. */
    value: v.string(),
    /** The holder of its lease, because an agent takes back only what was its own. Absent in older records. */
    holder: field.optionalString,
    /** The store revision at which the lease expired. Absent in older records. */
    expiredRevision: field.optionalNumber,
    /** The agent whose lease has expired, as the record of that lease describes it. */
    agent: field.optional(
      v.object({
        node: v.string(),
        address: v.string(),
        /** Unknown for agents of version 0.2. */
        hostName: field.optionalString,
        /** The store revision at which the record of the lease was created. */
        leaseRevision: v.number(),
      }),
    ),
  }),
  unreadable: 'absent',
});
export type HeldRecord = RecordOf<typeof holdRecords>;

export type SilentAgent = NonNullable<HeldRecord['agent']>;

/** The prefix of all held instances, or of those of one service. */
export function heldPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = holdRecords.under(prefix).prefix;
  return service === undefined ? all : `${all}${service}/`;
}

/** `/rollcall/registry/held/web/host-a~web-1~…` for `/rollcall/services/web/host-a~web-1~…`. */
export function heldKey(service: string, slot: string, prefix: string = defaultPrefix): string {
  return `${heldPrefix(service, prefix)}${slot}`;
}

/** The key of the held record for the key of an instance. */
export function heldKeyOf(key: string, prefix: string = defaultPrefix): string {
  return heldPrefix(undefined, prefix) + instanceRecords.under(prefix).nameOf(key);
}

/** The key that the instance had. */
export function keyOfHeld(key: string, prefix: string = defaultPrefix): string | undefined {
  return instanceKeyBelow(heldPrefix(undefined, prefix), key, prefix);
}
