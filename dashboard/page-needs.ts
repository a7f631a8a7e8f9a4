// What the client of a page needs for each thing that it can see or do. Each need is stated for Consul's ACLs and
// for etcd's permissions, so hosts and core nodes ask the same question. Pure.

import { type Need, toRead, toReadAll, toWrite, wholeCatalog } from '../access/acl/rights.ts';
import { keyLabel } from '../access/acl/route-needs.ts';
import { denialRecords, labelledKinds } from '../registry/records/access/acl-records.ts';
import { nodeDrainRecords } from '../registry/records/drains/drained-instances.ts';
import { entryName } from '../registry/records/key-owner.ts';
import { eventRecords } from '../registry/records/kv/kv-records.ts';
import { kindOf, ownPrefixes } from '../registry/records/record-kinds.ts';
import { subscriptionRecords } from '../registry/records/reports/proxy-reports.ts';
import { queryRecords } from '../registry/records/routing/prepared-query.ts';

/** Raw records that have other names than those of services and nodes. */
const otherNames: ReadonlyMap<string | undefined, readonly Need[]> = new Map([
  [eventRecords.prefix, [toReadAll('event')]],
  // The id of a query is enough to execute it.
  [queryRecords.prefix, [toWrite('acl')]],
  [denialRecords.prefix, labelledKinds.map(toReadAll)],
]);

/** Rollcall's own records name other keys and services, so they are only for readers of their whole tree. */
export function toSeeKey(key: Buffer): readonly Need[] {
  const [text, entry] = [key.toString('latin1'), entryName(key)];
  const own = entry === undefined ? ownPrefixes.find((prefix) => text.startsWith(prefix)) : undefined;
  if (own === undefined) return [{ ...toRead('key', keyLabel(entry ?? text)), stored: { level: 'read', key: text } }];
  const needs = [...wholeCatalog, toRead('acl'), ...(otherNames.get(kindOf(text)?.prefix) ?? [])];
  return needs.map((need) => ({ ...need, stored: { level: 'read', key: own, below: 'all' } }));
}

/** The outcome of a change tells whether the key had that value. */
export function toChangeKey(key: Buffer): readonly Need[] {
  const entry = entryName(key);
  const need = entry === undefined ? toWrite('acl') : toWrite('key', keyLabel(entry));
  return [{ ...need, stored: { level: 'write', key: key.toString('latin1') } }, ...toSeeKey(key)];
}

export function toSeeAnyBelow(prefix: Buffer): Need {
  return { ...toRead('key'), isAny: true, stored: { level: 'read', key: prefix.toString('latin1'), below: 'any' } };
}

/** `service` is the name with which the instance was registered. `key` is that of its record or of its mark. */
export function toChangeInstance(service: string, key: string | Buffer, below?: 'any'): Need {
  const stored = { level: 'write', key: Buffer.from(key).toString('latin1'), ...(below && { below }) } as const;
  return { ...toWrite('service', service), stored };
}

/** Without a name: to drain some node. */
export function toDrainNode(node?: string): Need {
  const stored = { level: 'write', key: nodeDrainRecords.key(node) } as const;
  return node === undefined
    ? { ...toWrite('node'), isAny: true, stored: { ...stored, below: 'any' } }
    : { ...toWrite('node', node), stored };
}

/** Proxies report their traffic only while a key asks them to. */
export const toSeeTraffic: Need = {
  ...toRead('service'),
  isAny: true,
  stored: { level: 'write', key: subscriptionRecords.prefix, below: 'all' },
};
