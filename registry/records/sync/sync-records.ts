// What a sync keeps in the cluster besides its instances. The sync `prod` registers as the node
// `prod.sync`, so its keys and its rights are separate from those of every host and every other sync.
// The key `leader` is under a short lease of the copy that writes, and `status` under that of the instances.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareKey } from '../declaration.ts';
import { ownedBy } from '../lifetimes.ts';
import { labelProblem } from '../names/dns-label.ts';

/** The `holder` of a sync's lease. */
export const syncHolder = 'sync';
/** Each service is a permission, and each grant rewrites the whole role on every member. */
export const syncServicesMax = 3_000;
const problemsMax = 10;
const textCharsMax = 400;

export const syncPrefix = (node: string): string => `${syncRecords.prefix}${node}/`;
export const syncListPrefix = (node: string, list: string): string => `${syncPrefix(node)}${list}/`;
/** The name of a list. */
export const copiedNodes = 'nodes';

/** Why a sync cannot have this name, or undefined. `what` begins the text. */
export function syncNameProblem(what: string, name: string): string | undefined {
  // Readers take node names that differ only in case for the same.
  return labelProblem(what, name) ?? (name === name.toLowerCase() ? undefined : `${what} must be in lower case`);
}

/** The keys of a sync. Each name has a schema of its own. */
export const syncRecords = declareKey({
  key: 'registry/syncs/NODE/NAME',
  description:
    '`leader` is the elected copy of a sync, and `status` has its source and problems; a bridge also has its `identity`, the `nodes/` that it has copied, the `drains/` that it has seen, and the steps of a move',
  writers: ['sync', 'operator'],
  lifetime: ownedBy('the sync that the key describes'),
  encoding: 'JSON',
});

/** The election key of a sync. */
export const syncLeaderRecords = syncRecords.part('NODE/leader', {
  /** The name of the elected replica, the time of its election, and its random id. */
  schema: v.object({ name: field.optionalString, since: field.optionalNumber, copy: field.optionalString }),
  unreadable: 'empty',
});

/** What the elected replica of a sync reports. */
export const syncStatusRecords = syncRecords.part('NODE/status', {
  schema: v.object({
    /** The revision at which the replica that has written this was elected. */
    term: v.number(),
    /** Identifies the system that the instances come from; absent if that cannot be told. */
    source: field.optionalString,
    /** Why the source cannot be read. */
    trouble: field.optional(field.provided(v.string(), field.textUpTo(textCharsMax))),
    /** The first of those things that are not synced as their owners have asked. */
    problems: field.list(field.textUpTo(textCharsMax), problemsMax),
    problemCount: field.number,
    /** It also writes our instances into that system. */
    exports: field.optionalFlag,
    /** It is a bridge that says whether Consul still returns a drained instance. Those of 0.3.0 do not. */
    reportsDrains: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type SyncStatus = RecordOf<typeof syncStatusRecords>;
