// Decides which keys of one kind are old enough to end, and which other keys would keep them. Pure.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { RecordKind } from '../records/declaration.ts';
import type { SweepRule } from '../records/lifetimes.ts';
import { ageOf, type Calendar } from './calendar.ts';
import { type Terms, termsReaderOf } from './key-terms.ts';

export interface SweptKey extends Terms, Pick<KeyValue, 'key' | 'lease' | 'modRevision'> {
  /** The key stays while one of these ranges has a key. */
  readonly owners: readonly KeyRange[];
}

/**
 * Decides which keys of a kind are old enough to end, and which other keys would keep them. Its result is undefined
 * for a key that the sweep must leave alone. `root` is the prefix of the registry.
 */
export function keyReader(kind: RecordKind, below: string, root: string): (kv: KeyValue) => SweptKey | undefined {
  const form = new RegExp(`^${kind.rest.replace(/[A-Z]+/g, '(?<$&>[^/~]*)')}$`);
  const { read } = termsReaderOf(kind);
  return (kv) => {
    const words = form.exec(kv.key.toString().slice(below.length))?.groups;
    // A lease that its kind does not have is somebody else's decision.
    const terms = words !== undefined && (kv.lease !== 0n) === (kind.lifetime.by === 'lease') ? read(kv) : undefined;
    if (terms === undefined) return undefined;
    const owners = (kind.lifetime.sweep?.owners ?? []).map((pattern) => {
      const key = root + pattern.replace(/[A-Z]+/g, (word) => words![word]!);
      return pattern.endsWith('~') ? prefixRange(key) : { key: Buffer.from(key), rangeEnd: Buffer.alloc(0) };
    });
    return { ...terms, key: Buffer.from(kv.key), lease: kv.lease, modRevision: kv.modRevision, owners };
  };
}

/** `keys` are all of one kind, in their order. The owners of the result have yet to be looked for. */
export function dueKeys(keys: readonly SweptKey[], rule: SweepRule, calendar: Calendar, wallMs: number): SweptKey[] {
  const { ageMs = 0, countMax = keys.length, keepsLast } = rule;
  const surplus = new Set(keys.length > countMax ? outdatedKeys(keys).slice(0, keys.length - countMax) : []);
  const isOld = ({ extraMs = 0, modRevision, sinceRevision = modRevision, writtenMs }: SweptKey): boolean =>
    ageOf(calendar, sinceRevision, writtenMs && wallMs - writtenMs) >= ageMs + extraMs;
  return (keepsLast ? keys.slice(0, -1) : keys).filter((key) => isOld(key) || surplus.has(key));
}

/** Those that are not the latest evidence of anything, the oldest first. */
function outdatedKeys(keys: readonly SweptKey[]): SweptKey[] {
  const latest = new Map<string, { readonly key: SweptKey; readonly atMs: number }>();
  for (const key of keys) {
    for (const [subject, atMs] of key.evidence ?? [])
      if (atMs >= (latest.get(subject)?.atMs ?? 0)) latest.set(subject, { key, atMs });
  }
  const needed = new Set(Array.from(latest.values(), ({ key }) => key));
  return keys.filter((key) => !needed.has(key)).sort((a, b) => a.modRevision - b.modRevision);
}
