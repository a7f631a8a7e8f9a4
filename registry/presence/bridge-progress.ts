// Whether Consul still returns instances that were drained here, by the reports of the bridges.

import { isDenied } from '../../common/client/is-denied.ts';
import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type KeyValue, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import type { StoreAccess } from '../kv/kept-store.ts';
import { callsOf } from '../records/call-limits.ts';
import { drainedKey, drainedPrefix, parseMark, processOfSlot } from '../records/drains/drained-instances.ts';
import {
  type ConsulListing,
  drainReportRecords,
  identityRecords,
  isBridgeSource,
} from '../records/sync/consul-bridge.ts';
import {
  copiedNodes,
  syncLeaderRecords,
  syncListPrefix,
  syncRecords,
  syncStatusRecords,
} from '../records/sync/sync-records.ts';
import type { Drain } from './drain-progress.ts';

export interface BridgeProgress {
  /** The bridges that have not reported on every instance. */
  readonly missing: readonly string[];
  readonly listings: readonly ConsulListing[];
}

/** A bridge that does not run counts if Consul may have one of the instances. */
export async function concernedBridges(access: StoreAccess, instances: Drain['instances']): Promise<readonly string[]> {
  const keys = new Set<string>();
  try {
    const range = { ...syncRecords.range, keysOnly: true };
    await eachKey(
      (request) => access.service.range(request, access.call()),
      range,
      ({ key }) => keys.add(String(key).toLowerCase()),
    );
  } catch (error) {
    if (!isDenied(error)) throw error;
  }
  const nodes = [...new Set(Array.from(keys, (key) => syncRecords.nameOf(key).split('/')[0]!))];
  const rows = await read(
    access,
    nodes.flatMap((node) => [syncStatusRecords.key(node), identityRecords.key(node)]),
  );
  const hosts = instances.flatMap(({ slot }) => processOfSlot(slot)?.split('/')[0] ?? []);
  return nodes.flatMap((node) => {
    const status = syncStatusRecords.parse(rows.get(syncStatusRecords.key(node))?.value);
    const identity = identityRecords.parse(rows.get(identityRecords.key(node))?.value);
    const hasExports = status?.exports === true || (identity !== undefined && !identity.isRetired);
    const isWorking =
      isBridgeSource(status?.source) && keys.has(syncLeaderRecords.key(node)) && status?.trouble === undefined;
    const hasHost = hosts.some((host) => keys.has(syncListPrefix(node, copiedNodes) + host));
    return hasExports || isWorking || hasHost ? node : [];
  });
}

export async function bridgeProgress(
  access: StoreAccess,
  nodes: readonly string[],
  instances: Drain['instances'],
): Promise<BridgeProgress> {
  const marked = nodes.length === 0 ? [] : await markedNow(access, instances);
  const questions = nodes.flatMap((node) =>
    marked.map(({ service, slot }) => ({
      node,
      mark: drainedKey(service, slot),
      report: `${drainReportRecords.key(node)}${service}/${slot}`,
    })),
  );
  const rows = await read(
    access,
    questions.flatMap(({ mark, report }) => [mark, report]),
  );
  const missing = new Set<string>();
  const listings = questions.flatMap(({ mark, node, report }) => {
    const { listing, revision } = drainReportRecords.parse(rows.get(report)?.value);
    if (revision >= (rows.get(mark)?.modRevision ?? Number.POSITIVE_INFINITY)) return listing ?? [];
    missing.add(node);
    return [];
  });
  return { missing: [...missing], listings };
}

/** If a mark is gone, the process may have taken its drain to another key. */
async function markedNow(access: StoreAccess, instances: Drain['instances']): Promise<Drain['instances']> {
  const keyOf = ({ service, slot }: Drain['instances'][number]): string => drainedKey(service, slot);
  const rows = await read(access, instances.map(keyOf));
  const marked = new Map(instances.filter((it) => rows.has(keyOf(it))).map((it) => [keyOf(it), it]));
  const moved = new Set(instances.flatMap((it) => (rows.has(keyOf(it)) ? [] : (processOfSlot(it.slot) ?? []))));
  if (moved.size === 0) return [...marked.values()];
  await eachKey(
    (request) => access.service.range(request, access.call()),
    prefixRange(drainedPrefix()),
    (kv) => {
      const mark = parseMark(kv);
      if (mark !== undefined && moved.has(processOfSlot(mark.slot) ?? '')) marked.set(keyOf(mark), mark);
    },
  );
  return [...marked.values()];
}

async function read({ call, service }: StoreAccess, keys: readonly string[]): Promise<ReadonlyMap<string, KeyValue>> {
  const rows = new Map<string, KeyValue>();
  for (const part of callsOf(keys)) {
    const { responses } = await service.txn(TxnRequest.create({ success: part.map((key) => get(key)) }), call());
    for (const kv of responses.flatMap(({ responseRange }) => responseRange?.kvs ?? [])) rows.set(String(kv.key), kv);
  }
  return rows;
}
