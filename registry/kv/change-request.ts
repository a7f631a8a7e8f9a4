// Turns the changes of Consul's operations into one transaction within etcd's limits. Pure.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { Compare, RequestOp, ResponseOp } from '../../common/wire/api/generated/messages.ts';
import { get, isOlder, isUnchanged, onlyIf, put, remove, type TxnParts } from '../../common/wire/api/txn.ts';
import { storedValue } from '../records/kv/kv-entry.ts';
import { dataKey, delayKey, keyBytes, lockKey } from '../records/kv/kv-records.ts';
import type { Rows } from './kv-reads.ts';
import { isTree, type KvOperation, type KvOutcome, type KvState, type KvVerb } from './run-operations.ts';
import { hasSameHead } from './same-head.ts';

/** etcd's default --max-txn-ops. */
export const partsMax = 128;

export interface Change {
  readonly state: KvState & Rows & { readonly leases: ReadonlyMap<string, bigint> };
  readonly operations: readonly KvOperation[];
  readonly changes: KvOutcome['changes'];
  /** The changes of others in the same transaction. */
  readonly more: TxnParts;
}

export interface ChangeRequest extends TxnParts {
  /** The prefixes that are deleted as a whole, except for the keys that are written. */
  readonly trees: readonly string[];
  /** The keys whose values may have changed since the read. */
  readonly overwritten: ReadonlySet<string>;
}

/** Undefined if the change does not fit into a transaction. */
export function changeRequest(change: Change, isContended: boolean): ChangeRequest | undefined {
  const { changes, operations, state } = change;
  const written = [...changes.keys()].filter((key) => changes.get(key) !== undefined).sort();
  const trees = prefixesOf(operations, 'delete-tree');
  const unwritten = trees.filter((prefix) => !written.some((key) => key.startsWith(prefix)));
  const inForm = (form: Pick<ChangeRequest, 'trees' | 'overwritten'>): ChangeRequest | undefined => {
    const parts = packed(partsOf(change, form, written));
    return parts && { ...parts, ...form };
  };
  // The later forms need fewer conditions, and fewer ranges between the written keys.
  return (
    (isContended ? inForm({ trees, overwritten: overwrittenKeys(state, operations, changes) }) : undefined) ??
    inForm({ trees, overwritten: new Set() }) ??
    inForm({ trees: unwritten, overwritten: new Set() })
  );
}

/** The state without the keys that others have deleted from the trees of `get-tree` since the read. */
export function stateAtWrite({ operations, state }: Change, responses: readonly ResponseOp[]): KvState {
  const trees = prefixesOf(operations, 'get-tree');
  const found = unpacked(responses).flatMap(({ responseRange }) => responseRange?.kvs ?? []);
  const names = new Set(found.map(({ key }) => key.toString('latin1')));
  const exists = (key: string): boolean => names.has(dataKey(key)) || !trees.some((prefix) => key.startsWith(prefix));
  return { ...state, entries: new Map([...state.entries].filter(([key]) => exists(key))) };
}

/** The responses to the operations, in their order, however they were packed. */
export function unpacked(responses: readonly ResponseOp[]): readonly ResponseOp[] {
  return responses.flatMap((response) => response.responseTxn?.responses ?? response);
}

function partsOf(
  { changes, more, operations, state }: Change,
  { overwritten, trees }: Pick<ChangeRequest, 'trees' | 'overwritten'>,
  written: readonly string[],
): TxnParts {
  const listed = prefixesOf(operations, 'get-tree').map((prefix) => prefixRange(keyBytes(dataKey(prefix))));
  const success: RequestOp[] = [
    ...listed.map((range) => get({ ...range, keysOnly: true })),
    ...more.success,
    ...trees.flatMap((prefix) => rangesAround(prefix, written)).map(remove),
  ];
  const locked: string[] = [];
  for (const [key, entry] of changes) {
    const before = state.entries.get(key)?.holder?.session;
    const holder = entry?.holder?.session;
    if (entry !== undefined) success.push(put(keyBytes(dataKey(key)), storedValue(entry)));
    else if (!trees.some((prefix) => key.startsWith(prefix))) success.push(remove(keyBytes(dataKey(key))));
    if (before !== undefined && before !== holder) success.push(remove(keyBytes(lockKey(before, key))));
    if (holder === undefined || before === holder) continue;
    // Fails if the session has ended.
    success.push(put(keyBytes(lockKey(holder, key)), Buffer.alloc(0), state.leases.get(holder)));
    locked.push(key);
  }
  const own = [...conditionsOf(state, operations, overwritten), ...noNewDelay(locked, state.revision)];
  return { compare: [...more.compare, ...own], success };
}

/** None of the keys had a delay at `revision`, so one condition covers them all. */
function noNewDelay(keys: readonly string[], revision: number): Compare[] {
  const delays = keys.map(delayKey).sort();
  if (delays.length === 0) return [];
  return [isOlder({ key: keyBytes(delays[0]!), rangeEnd: keyBytes(`${delays.at(-1)}\0`) }, revision + 1)];
}

/** Without those inside another one. */
function prefixesOf(operations: readonly KvOperation[], verb: KvVerb): string[] {
  const all = [...new Set(operations.filter((each) => each.verb === verb).map(({ key }) => key))];
  return all.filter((prefix) => !all.some((other) => other !== prefix && prefix.startsWith(other)));
}

/** The tree without the `written` keys, which are in order. etcd refuses a put into a deleted range. */
function rangesAround(prefix: string, written: readonly string[]): KeyRange[] {
  const holes = written.filter((key) => key.startsWith(prefix)).map(dataKey);
  const starts = [dataKey(prefix), ...holes.map((key) => `${key}\0`)].map(keyBytes);
  const ends = [...holes.map(keyBytes), prefixRange(starts[0]!).rangeEnd];
  return starts.map((key, at) => ({ key, rangeEnd: ends[at]! })).filter(({ key, rangeEnd }) => !key.equals(rangeEnd));
}

/**
 * Each nested transaction may have as many operations as the longest list of the outer one leaves
 * (etcd's checkTxnRequest). So 100 conditions leave room for 100 groups of 28.
 */
function packed({ compare, success }: TxnParts): TxnParts | undefined {
  if (compare.length > partsMax) return undefined;
  if (success.length <= partsMax) return { compare, success };
  const groupsMax = Math.max(compare.length, partsMax / 2);
  const size = partsMax - groupsMax;
  if (success.length > groupsMax * size) return undefined;
  const groups: RequestOp[] = [];
  for (let at = 0; at < success.length; at += size) groups.push(onlyIf([], ...success.slice(at, at + size)));
  return { compare, success: groups };
}

/** Neither their success nor their result depends on the value or the index that they replace. */
const overwritingVerbs: ReadonlySet<KvVerb> = new Set(['set', 'delete', 'lock', 'unlock']);

/** The existing keys that the operations change whatever their value is. */
function overwrittenKeys(
  state: KvState,
  operations: readonly KvOperation[],
  changes: KvOutcome['changes'],
): ReadonlySet<string> {
  const others = operations.filter(({ verb }) => !overwritingVerbs.has(verb));
  const isUsed = (key: string): boolean =>
    others.some((other) => (isTree(other.verb) ? key.startsWith(other.key) : key === other.key));
  return new Set([...changes.keys()].filter((key) => state.entries.has(key) && !isUsed(key)));
}

/**
 * Decides what must still be as it was read when a change is written. Nothing that the operations depend on has
 * changed. A deleted tree depends on nothing, and a listed one may shrink.
 */
function* conditionsOf(
  state: KvState & Rows,
  operations: readonly KvOperation[],
  overwritten: ReadonlySet<string>,
): Iterable<Compare> {
  const keys = new Set(operations.filter(({ verb }) => !isTree(verb)).map(({ key }) => key));
  for (const { verb, key: prefix } of operations) {
    if (verb !== 'get-tree') continue;
    yield isOlder(prefixRange(keyBytes(dataKey(prefix))), state.revision + 1);
  }
  for (const key of keys) {
    const stored = keyBytes(dataKey(key));
    const row = overwritten.has(key) ? state.rows.find((each) => each.key === dataKey(key)) : undefined;
    if (row === undefined) yield isUnchanged(stored, state.entries.get(key)?.modifyIndex ?? 0);
    else yield* hasSameHead({ ...row, key: stored });
  }
}
