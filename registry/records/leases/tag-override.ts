// Tags that a client has set through the catalog, until the agent of the instance has them. They are in the
// record of the instance too, but that ends with the agent's lease, and an agent that has been away for longer
// would register its old tags again.

import * as v from 'valibot';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { instanceRecords } from '../instances/instance-value.ts';
import { idOfSlot, nodeOfSlot } from '../layouts/instance-slot.ts';
import { aged, dayMs, orWithHost } from '../lifetimes.ts';

/** The client's host writes it, and the agent deletes it when it has registered the tags. */
export const tagOverrideRecords = declareRecord({
  key: 'registry/tags/NODE/NAME/ID',
  description:
    'the `tags` for an instance of the service `NAME` that a client has [set through the catalog](catalog.md#the-catalog-and-nodes-with-an-agent), until the agent has them',
  writers: ['agent'],
  lifetime: orWithHost(aged(90 * dayMs, 'the tags were set, if the agent has not taken them by then')),
  schema: v.object({
    id: v.string(),
    tags: v.array(v.string()),
    /** The `tagsMark` of the tags that they replace. Absent if the cluster did not know those. */
    replaced: v.optional(v.string()),
  }),
  unreadable: 'absent',
});
export type TagOverride = RecordOf<typeof tagOverrideRecords>;

/** The prefix for the instances of a service on one node. */
export function tagOverridePrefix(service: string, node: string): string {
  return tagOverrideRecords.key(`${node}/${service}/`);
}

/** The key for the instance with this key. It stays when the address or the port changes. */
export function tagOverrideKey(instanceKey: string): string {
  const [service = '', slot = ''] = instanceRecords.nameOf(instanceKey).split('/');
  return tagOverridePrefix(service, nodeOfSlot(slot) ?? '') + idOfSlot(slot);
}
