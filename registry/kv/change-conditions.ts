// Decides what must still be as it was read when a change is written. Pure.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Compare } from '../../common/wire/api/generated/messages.ts';
import { isOlder, isUnchanged } from '../../common/wire/api/txn.ts';
import { dataKey, keyBytes } from '../model/kv-layout.ts';
import type { Rows } from './kv-reads.ts';
import { isTree, type KvOperation, type KvOutcome, type KvState, type KvVerb } from './run-operations.ts';
import { hasSameHead } from './same-head.ts';

/** Neither their success nor their result depends on the value or the index that they replace. */
const overwritingVerbs: ReadonlySet<KvVerb> = new Set(['set', 'delete', 'lock', 'unlock']);

/** The existing keys that the operations change whatever their value is. */
export function overwrittenKeys(
  state: KvState,
  operations: readonly KvOperation[],
  changes: KvOutcome['changes'],
): ReadonlySet<string> {
  const others = operations.filter(({ verb }) => !overwritingVerbs.has(verb));
  const isUsed = (key: string): boolean =>
    others.some((other) => (isTree(other.verb) ? key.startsWith(other.key) : key === other.key));
  return new Set([...changes.keys()].filter((key) => state.entries.has(key) && !isUsed(key)));
}

/** Nothing that the operations depend on has changed. A deleted tree depends on nothing, and a listed one may shrink. */
export function* conditionsOf(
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
