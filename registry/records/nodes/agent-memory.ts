// What an agent must remember and cannot keep on its disk. agent/publish/agent-memory.ts decides when it is written.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { declareRecord } from '../declaration.ts';
import { aged, dayMs, orWithHost } from '../lifetimes.ts';

/** The changes that the data directory has refused. */
const unsavedChanges = v.object({
  /** `DurableMap.version` of the file that lacks them; empty if it could not be read. */
  version: v.string(),
  /** Identifies the data directory (data-home.ts). */
  home: v.string(),
  /** By the key of the entry. `recovered`: this agent took it from the registry, so the file may have something better. */
  entries: field.dictionary(v.picklist(['removed', 'changed', 'recovered'])),
});
export type UnsavedChanges = field.Value<typeof unsavedChanges>;
export type UnsavedState = UnsavedChanges['entries'][string];

/** The memory of an agent. It has no lease, because a host may be away for longer than that. Most agents have none. */
export const agentMemoryRecords = declareRecord({
  key: 'registry/agents/NODE',
  description: 'what the agent could not save on its disk',
  writers: ['agent'],
  lifetime: orWithHost(
    aged(90 * dayMs, 'the key was last written, once its host no longer runs', { owners: ['nodes/NODE'] }),
  ),
  schema: v.object({
    unsaved: field.optional(unsavedChanges),
    /** The id of the agent's lease in hex, which a journal on the same disk does not have. */
    lease: field.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{1,16}$/))),
    /** By the id of a service that several files define: the definition file that keeps it. */
    owners: field.optional(field.dictionary(v.string())),
  }),
  unreadable: 'empty',
});
