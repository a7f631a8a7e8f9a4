// `sync consul --copy-keys`: makes Rollcall's keys equal to Consul's, for the final switch. This file has
// the order of the checks and the messages; key-plan.ts decides what may be written.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { ConsulAnswer } from '../../common/consul/consul-api.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isOlder, put } from '../../common/wire/api/txn.ts';
import { treeOctetsMax } from '../../registry/kv/kv-reads.ts';
import { copiedQueries } from '../../registry/queries/consul-queries.ts';
import { dataKey } from '../../registry/records/kv/kv-records.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { askCluster } from '../cluster-call.ts';
import { orExit } from '../exit-error.ts';
import { readRouting } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import { flag } from '../verb.ts';
import { type ConsulKeys, readConsulKeys, sessionNodes } from './consul-keys.ts';
import { changedBetween, isUntouched, type KeyChange, keyChanges, riskyChanges, type StoredKeys } from './key-plan.ts';
import { type Bridge, defineMode, fromConsul } from './mode.ts';
import { counted, keyText, listLines } from './name-list.ts';
import { refusal } from './refusal.ts';
import { markCopied, readStoredKeys, type SessionLock, storedLocks, writeChanges } from './stored-keys.ts';
import { doubtAboutLists } from './whole-lists.ts';

export const copyKeys = defineMode({
  flag: 'copy-keys',
  usage: '--consul-addr URL [--overwrite] [flags]',
  summary: "copies Consul's keys and prepared queries into Rollcall, and compares the keys",
  details:
    'Stop all programs that write keys or hold locks first. It refuses while a key is locked on either side, and\n' +
    'unless it is certain that the token reads all keys. It exits with 1 if a key changes meanwhile.\n' +
    'A second run writes what differs. It needs --overwrite to delete a key, and to change anything once a client\n' +
    "has written Rollcall's keys.",
  options: {
    'copy-keys': flag('selects this mode'),
    overwrite: flag("makes Rollcall's keys equal to Consul's even if that deletes keys, or replaces newer values"),
  },
  async run(bridge, values) {
    if (!values.copyKeys) throw usageError('--copy-keys takes no value');
    const { consul, session } = bridge;
    const doubt = await fromConsul(doubtAboutLists(consul));
    if (doubt !== undefined) throw refusal(session, `cannot be sure that the token reads all keys: ${doubt}`);
    const source = await fromConsul(readConsulKeys(consul));
    const stored = await orExit(readStoredKeys(bridge));
    refuseTooMuch(bridge, source);
    await refuseLocks(bridge, source, stored);
    const changes = keyChanges(source.keys, stored.entries);
    if (!values.overwrite) refuseLosses(bridge, changes, stored);
    const tooLarge = new Set(await orExit(writeChanges(bridge, stored, changes)));
    report(
      bridge,
      changes.filter(({ key }) => !tooLarge.has(key)),
    );
    const queries = await fromConsul(consul.request({ path: 'query?consistent' }));
    await compare(bridge, source, tooLarge, queries.index);
    await copyQueries(bridge, queries, values.overwrite);
    return 0;
  },
});

function refuseTooMuch({ session }: Bridge, { keys }: ConsulKeys): void {
  if (keys.reduce((sum, { key, value }) => sum + dataKey(key).length + value.length, 0) <= treeOctetsMax) return;
  const advice = 'copy one prefix at a time with "consul kv export" and "consul kv import"';
  throw refusal(session, `Consul's keys have more than ${treeOctetsMax / 1024 / 1024} MiB; ${advice}`);
}

/** Holders of a semaphore, and those that wait for it, each lock a key of their own. */
async function refuseLocks(bridge: Bridge, { keys, misnamed }: ConsulKeys, stored: StoredKeys): Promise<void> {
  const locked = [...keys, ...misnamed].flatMap(({ key, session }) => (session === undefined ? [] : { key, session }));
  const nodes = locked.length === 0 ? undefined : await fromConsul(sessionNodes(bridge.consul));
  const line = (side: string, { key, node, session }: SessionLock): string =>
    `${keyText(key)} in ${side}, by session ${session} ${node === undefined ? '(the token may not read its node)' : `of node ${node}`}`;
  const lines = [
    ...locked.map((lock) => line('Consul', { ...lock, node: nodes?.get(lock.session) })),
    ...(await orExit(storedLocks(bridge, stored))).map((lock) => line('Rollcall', lock)),
  ];
  if (lines.length === 0) return;
  const message = `nothing was copied, because of ${counted(lines.length, 'lock')}; stop the programs that hold them`;
  throw refusal(bridge.session, message, lines);
}

function refuseLosses({ session }: Bridge, changes: readonly KeyChange[], stored: StoredKeys): void {
  const risky = riskyChanges(changes, stored);
  if (risky.length === 0) return;
  const reason = isUntouched(stored)
    ? 'Consul no longer has these keys, so Rollcall has the last copy'
    : "clients have written or deleted keys in Rollcall, so these may be newer than Consul's";
  const advice = "--overwrite makes Rollcall's keys equal to Consul's";
  throw refusal(session, `nothing was copied: ${reason}; ${advice}`, differences(risky));
}

/** What would be lost comes first, because a long list is shortened. */
function differences(changes: readonly KeyChange[]): readonly string[] {
  const words = { delete: 'is only in Rollcall', replace: 'differs', add: 'is only in Consul' };
  return Object.entries(words).flatMap(([kind, text]) =>
    changes.filter((change) => change.kind === kind).map(({ key }) => `${keyText(key)} ${text}`),
  );
}

function report({ session }: Bridge, changes: readonly KeyChange[]): void {
  const of = (kind: KeyChange['kind']): readonly string[] =>
    changes.filter((change) => change.kind === kind).map(({ key }) => `${kind}d ${keyText(key)}`);
  const [replaced, deleted] = [of('replace'), of('delete')];
  const added = changes.length - replaced.length - deleted.length;
  const sum = `added ${counted(added, 'key')}, replaced ${replaced.length}, deleted ${deleted.length}`;
  session.out.write(`${[sum, ...listLines([...deleted, ...replaced])].join('\n')}\n`);
}

async function compare(
  bridge: Bridge,
  source: ConsulKeys,
  tooLarge: ReadonlySet<string>,
  queriesIndex: number,
): Promise<void> {
  const { consul, session } = bridge;
  const stored = await orExit(readStoredKeys(bridge));
  const { index, keys, misnamed } = await fromConsul(readConsulKeys(consul));
  const changed = changedBetween({ before: source.keys, after: keys });
  if (changed.length > 0) {
    const message = "Consul's keys have changed during the copy; stop the programs that write them, and run this again";
    throw refusal(session, message, changed.map(keyText));
  }
  const left = [
    ...misnamed.map(({ key }) => `${keyText(key)}: its name is not UTF-8, so Consul cannot tell it`),
    ...[...tooLarge].map((key) => `${keyText(key)}: it is larger than the cluster's --max-request-bytes`),
  ];
  if (left.length > 0) throw refusal(session, `${counted(left.length, 'key')} could not be copied`, left);
  const differing = differences(keyChanges(keys, stored.entries));
  if (differing.length > 0) throw refusal(session, "a client has changed Rollcall's keys during the copy", differing);
  await orExit(markCopied(bridge, stored, { index, queriesIndex }));
  session.out.write(`Consul and Rollcall have the same ${counted(keys.length, 'key')}\n`);
}

/** etcd's default --max-txn-ops is 128. */
const queriesPerCall = 100;

/**
 * The part of `sync consul --copy-keys` that makes Consul's prepared queries our own, so that they outlast the bridge.
 * Those that are bound to a session stay behind, as sessions do.
 */
async function copyQueries({ session }: Bridge, answer: ConsulAnswer, overwrites: boolean): Promise<void> {
  const { problems: unfit, queries } = copiedQueries(answer.value);
  const problems = [...(answer.isFiltered ? ['the token may not read all of them'] : []), ...unfit];
  const table = (await readRouting(session)).table.queries;
  const puts = [...queries].flatMap(([id, { query, value }]) => {
    if (query.Session !== '') return [];
    const [same, namesake] = [table.withId(id), table.named(query.Name)].map((it) => (it?.copiedBy ? undefined : it));
    const subject = `prepared query ${quoted(query.Name)}`;
    if (same?.value === value) return [];
    if (namesake !== undefined && namesake !== same) problems.push(`${subject}: Rollcall has another with this name`);
    else if (same !== undefined && !overwrites) problems.push(`${subject} differs; --overwrite replaces ours`);
    else return put(table.prefix + id, Buffer.from(value));
    return [];
  });
  let revision = table.newestRevision;
  for (let start = 0; start < puts.length; start += queriesPerCall) {
    const compare = [isOlder(prefixRange(table.prefix), revision + 1)];
    const request = TxnRequest.create({ compare, success: puts.slice(start, start + queriesPerCall) });
    const { header, succeeded } = await askCluster(session, 'txn', request);
    if (!succeeded) throw refusal(session, 'a prepared query has changed during the copy; run this again');
    revision = header!.revision;
  }
  if (puts.length > 0) session.out.write(`prepared queries that are now Rollcall's own: ${puts.length}\n`);
  if (problems.length > 0)
    throw refusal(session, "the keys are copied, but not all of Consul's prepared queries", problems);
}
