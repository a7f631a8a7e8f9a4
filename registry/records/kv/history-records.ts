// The history of keys: their earlier values (../../kv/kept-records.ts), and who has changed them on a dashboard.
// The entries of Consul's KV and the plain keys of etcd's clients have separate records, for their permissions.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { actorCharsMax } from '../journal/journal-entry.ts';
import { aged, dayMs, latest, overwritten, untilDeleted } from '../lifetimes.ts';

export const keptAgeMaxMs: number = 30 * dayMs;
/** Below each of the two prefixes. */
export const editsMax = 1_000;

const earlierValue = aged(keptAgeMaxMs, 'the stored value was replaced or deleted');

const edit = v.object({
  /** The changed key, in base64url. */
  key: v.string(),
  /** Wall-clock ms. */
  at: v.number(),
  by: field.provided(v.string(), field.textUpTo(actorCharsMax)),
  verb: v.picklist(['created', 'changed', 'deleted', 'put back']),
});

/** An edit of an entry. */
export const entryEditRecords = declareRecord({
  key: '/rollcall-kv/edits/HASH/ID',
  description: 'who changed an entry on the dashboard, in the same revision',
  writers: ['kv'],
  lifetime: latest(editsMax),
  schema: edit,
  unreadable: 'absent',
});

/** An edit of a plain key. */
export const plainEditRecords = declareRecord({
  key: '/rollcall-edits/HASH/ID',
  description: "who changed a key outside Consul's KV on the dashboard",
  writers: ['operator'],
  lifetime: latest(editsMax),
  schema: edit,
  unreadable: 'absent',
});

/** An earlier value of an entry. */
export const entryVersionRecords = declareKey({
  key: '/rollcall-kv/versions/HEX/ID',
  description:
    "a chunk of an [earlier value](earlier-values.md) of a Consul KV entry, or a marker that the entry's earlier values were purged",
  writers: ['kv'],
  lifetime: earlierValue,
  restore: 'registration',
  encoding: 'bytes',
});

/** An earlier value of a plain key. */
export const plainVersionRecords = declareKey({
  key: '/rollcall-versions/HEX/ID',
  description:
    "a chunk of an earlier value of a key outside Consul's KV, or a marker that the key's earlier values were purged",
  writers: ['operator'],
  lifetime: earlierValue,
  restore: 'registration',
  encoding: 'bytes',
});

/** The prefixes whose earlier values hosts keep, in latin1. */
export const keptPrefixesRecord = declareRecord({
  key: '/rollcall-kv/versions-for',
  description:
    "the KV `prefixes` with version history: below them, a change through Consul's API keeps the earlier value",
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'registration',
  schema: v.object({ prefixes: field.list(v.string()) }),
  unreadable: 'empty',
});

/** The time of the last sweep, so that only one host sweeps. */
export const kvSweepRecord = declareKey({
  key: '/rollcall-kv/versions-swept',
  description: 'when the keys of the KV were last swept',
  writers: ['kv', 'core'],
  lifetime: overwritten,
  encoding: 'text',
});

/** Hosts read `keptPrefixesRecord` with every change. */
export const keptPrefixesBytesMax = 4_096;
