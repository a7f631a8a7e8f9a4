// Reads the registry: the instances of one service or of all, page by page at one revision, and the
// entries that cannot be parsed. registry defines the format of keys and values.

import { type KeyValue, RangeRequest } from '../../common/api/generated/messages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { isUnchecked } from '../../dashboard/instance-state.ts';
import { drained, drainedPrefix, keyOfDrained } from '../../registry/model/drained-instances.ts';
import { heldPrefix, keyOfHeld, parseHeldRecord } from '../../registry/model/held-record.ts';
import type { Instance } from '../../registry/model/instance.ts';
import {
  instanceKey,
  parseInstance,
  parseKey,
  servicePrefix,
  servicesPrefix,
} from '../../registry/model/key-layout.ts';
import { orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

const pageKeys = 1_000;
const namePageKeys = 10_000;

export interface ListedInstance {
  /** If its lease has expired, but it is still returned: the key of the hold. */
  readonly key: string;
  readonly instance: Instance;
  /** 0 if the key has no lease: it then stays until it is deleted. */
  readonly lease: bigint;
  /** Just registered, and its checks have no result yet. */
  readonly isUnchecked: boolean;
}

export interface UnreadableInstance {
  readonly key: string;
  readonly problem: string;
}

export interface RegistryContent {
  readonly instances: readonly ListedInstance[];
  readonly unreadable: readonly UnreadableInstance[];
}

/** Reads all services, or one, in key order; held instances come last. */
export async function readRegistry(session: Session, service?: string): Promise<RegistryContent> {
  const instances: ListedInstance[] = [];
  const unreadable: UnreadableInstance[] = [];
  const stored = await readRows(session, service === undefined ? servicesPrefix() : servicePrefix(service));
  for (const { key, value, lease, createRevision, modRevision } of stored.rows) {
    const text = key.toString();
    const parsed = parseInstance(text, value);
    if ('problem' in parsed) unreadable.push({ key: text, problem: parsed.problem });
    else {
      const { instance } = parsed;
      const isNew = isUnchecked({ instance, createRevision, modRevision });
      instances.push({ key: text, instance, lease, isUnchecked: isNew });
    }
  }
  const present = new Set(instances.map(({ key }) => key));
  const held = await readRows(session, heldPrefix(service), stored.revision);
  for (const { key, value } of held.rows) {
    const instanceKey = keyOfHeld(key.toString());
    const record = parseHeldRecord(value);
    if (instanceKey === undefined || record === undefined || present.has(instanceKey)) continue;
    const { value: text, ...hold } = record;
    const parsed = parseInstance(instanceKey, text);
    if ('problem' in parsed) continue;
    instances.push({ key: key.toString(), instance: { ...parsed.instance, hold }, lease: 0n, isUnchecked: false });
  }
  const marks = await readRows(session, drainedPrefix(service), stored.revision);
  const drains = new Map(marks.rows.map(({ key, value }) => [keyOfDrained(key.toString()), value]));
  const marked = instances.map((listed) => {
    const mark = drains.get(instanceKey(listed.instance.service, listed.instance.slot));
    return mark === undefined ? listed : { ...listed, instance: drained(listed.instance, mark) };
  });
  return { instances: marked, unreadable };
}

/** Reads everything below a prefix, at one revision; default: the present one. */
export async function readRows(
  session: Session,
  prefix: string,
  atRevision = 0,
): Promise<{ readonly rows: readonly KeyValue[]; readonly revision: number }> {
  const rows: KeyValue[] = [];
  let { key, rangeEnd } = prefixRange(prefix);
  let revision = atRevision;
  for (;;) {
    const request = RangeRequest.create({ key, rangeEnd, limit: pageKeys, revision });
    const page = await orExit(session.client.range(request, session.call()));
    for (const kv of page.kvs) rows.push(kv);
    revision ||= page.header?.revision ?? 0;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return { rows, revision };
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}

/** The names of all services. Reads only keys. */
export async function readServiceNames(session: Session): Promise<string[]> {
  const names = new Set<string>();
  let { key, rangeEnd } = prefixRange(servicesPrefix());
  for (;;) {
    const request = RangeRequest.create({ key, rangeEnd, limit: namePageKeys, keysOnly: true });
    const page = await orExit(session.client.range(request, session.call()));
    for (const kv of page.kvs) {
      const parsed = parseKey(kv.key.toString());
      if (parsed.kind === 'instance') names.add(parsed.service);
    }
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return [...names];
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}
