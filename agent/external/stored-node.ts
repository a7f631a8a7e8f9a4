// A node with its instances as the cluster has them, and the transaction that changes them. The
// catalog only says which keys there are: it has no leases, and shows drains and holds in place of
// the stored records.

import type { RequestOp } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, put, putWith, remove, type TxnParts } from '../../common/wire/api/txn.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { InstanceEntry, Revisions } from '../../registry/catalog/selection.ts';
import { readKeys, type StoredKey } from '../../registry/publish/record-calls.ts';
import { type Instance, instanceBytesMax } from '../../registry/records/instances/instance.ts';
import { instanceKey, nodeKey, parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { heldKey } from '../../registry/records/leases/held-record.ts';
import { tagOverrideKey, tagOverrideRecords } from '../../registry/records/leases/tag-override.ts';
import { parseNodeValue } from '../../registry/records/nodes/node.ts';
import { Refusal } from '../refusal.ts';
import { type ExternalNode, externalRecords, hasAgent } from './external-node.ts';

export interface StoredNode extends ExternalNode {
  readonly keys: ReadonlyMap<string, StoredKey>;
  /** By key, as clients see them. */
  readonly revisions: ReadonlyMap<string, Revisions>;
}

/** For reads, which need no cluster: the node as the catalog shows it. It cannot be changed. */
export function listedNode(catalog: Catalog, name: string, members = membersOn(catalog, name)): StoredNode {
  const node = catalog.node(name);
  const instances = new Map([...members.values()].map(({ instance }) => [instance.id, instance]));
  const revisions = new Map<string, Revisions>(node === undefined ? members : [...members, [nodeKey(node.name), node]]);
  return { node, instances, held: [], keys: new Map(), revisions };
}

/** With `ids`, it has only these of the node's instances. Rejects with the error of the cluster. */
export async function readStoredNode(
  service: Service,
  catalog: Catalog,
  name: string,
  ids?: ReadonlySet<string>,
): Promise<StoredNode> {
  const members = membersOn(catalog, name, ids);
  const { node: known, revisions: listed } = listedNode(catalog, name, members);
  const keys = await readKeys(service, [...listed.keys()]);
  const instances = new Map<string, Instance>();
  const held: Instance[] = [];
  for (const [key, { instance }] of members) {
    const stored = keys.get(key);
    const parsed = stored && parseInstance(key, stored.value);
    if (parsed !== undefined && 'instance' in parsed) instances.set(instance.id, parsed.instance);
    else if (instance.hold !== undefined) held.push(instance);
  }
  const ofNode = known && keys.get(nodeKey(known.name));
  const parsed = ofNode && parseNodeValue(ofNode.value, known.name);
  const revisions = [...listed].map(([key, { createRevision, modRevision }]): [string, Revisions] => [
    key,
    { createRevision, modRevision: Math.max(modRevision, keys.get(key)?.modRevision ?? 0) },
  ]);
  const node = parsed !== undefined && 'node' in parsed ? parsed.node : undefined;
  return { node, instances, held, failed: failedNode(catalog, name, held), keys, revisions: new Map(revisions) };
}

function failedNode(catalog: Catalog, name: string, held: readonly Instance[]): ExternalNode | undefined {
  const node = catalog.failed.node(name);
  if (node === undefined) return undefined;
  const dropped = catalog.failed
    .instancesOn(name)
    .flatMap(({ instance }) => (instance.node === node.name ? instance : []));
  return { node, instances: new Map([...dropped, ...held].map((instance) => [instance.id, instance])), held: [] };
}

/** By key. */
function membersOn(catalog: Catalog, name: string, ids?: ReadonlySet<string>): ReadonlyMap<string, InstanceEntry> {
  const members = catalog
    .membersOn(name)
    .filter(({ instance }) => ids?.has(instance.id) !== false && instance.node.toLowerCase() === name.toLowerCase());
  return new Map(members.map((member) => [instanceKey(member.instance.service, member.instance.slot), member]));
}

export interface NodeChange extends TxnParts {
  /**
   * Keep new tags beyond the lease of a running agent. A failover must not fail because the store has no room
   * or no permission for them, so they are written like notes.
   */
  readonly overrides: readonly RequestOp[];
}

/** One condition and one operation for each key that changes. Throws a Refusal. */
export function changeOf(before: StoredNode, after: ExternalNode): NodeChange {
  const [old, wanted] = [externalRecords(before), externalRecords(after)];
  for (const value of wanted.values()) {
    if (Buffer.byteLength(value) <= instanceBytesMax) continue;
    throw new Refusal(413, `the node or one of its services has more than ${instanceBytesMax / 1024} KiB`);
  }
  const changed = [...new Set([...old.keys(), ...wanted.keys()])].filter((key) => old.get(key) !== wanted.get(key));
  const released = before.held.filter((instance) => !after.held.includes(instance));
  const { retagged = [] } = after;
  const [ofRunning, ofFailed] = hasAgent(after) ? [retagged, []] : [[], retagged];
  const compared = [...changed, ...[...released, ...ofFailed].map(({ service, slot }) => instanceKey(service, slot))];
  // The record of an agent stays under its lease.
  const keepsLease = (key: string): boolean => hasAgent(after) && before.keys.has(key);
  return {
    compare: compared.map((key) => isUnchanged(key, before.keys.get(key)?.modRevision ?? 0)),
    success: [
      ...changed.map((key) => operation(key, wanted.get(key), keepsLease(key))),
      ...released.map(({ service, slot }) => remove(heldKey(service, slot))),
      ...ofFailed.map(overrideOf),
    ],
    overrides: ofRunning.map(overrideOf),
  };
}

function overrideOf({ id, replacedTags, service, slot, tags }: Instance): RequestOp {
  const record = { id, tags: [...tags], replaced: replacedTags };
  return put(tagOverrideKey(instanceKey(service, slot)), tagOverrideRecords.format(record));
}

function operation(key: string, value: string | undefined, ignoreLease: boolean): RequestOp {
  if (value === undefined) return remove(key);
  return putWith({ key: Buffer.from(key), value: Buffer.from(value), ignoreLease });
}
