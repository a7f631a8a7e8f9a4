// How earlier values are stored, and which of them must go. Pure; DESIGN.md has the rules. The key is in
// hex, which keeps prefixes and has no slash. Time, revision, version, size, end and part follow it.
//
//     /rollcall-kv/versions/6462/1767225600000-41-3-5-replaced-0   hello
//     /rollcall-kv/versions/6462/1767225500000-purged

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { entryVersionRecords, keptAgeMaxMs, plainVersionRecords } from '../records/kv/history-records.ts';
import { kvRecords } from '../records/kv/kv-records.ts';

const mebibyte = 1024 * 1024;

export const keptLimits = {
  ageMs: keptAgeMaxMs,
  valuesOfKey: 100,
  bytesOfKey: 8 * mebibyte,
  /** For each of `keptAreas`. */
  bytes: 64 * mebibyte,
  /** A smaller value counts as this, which bounds the number of keys that a sweep reads. */
  leastBytes: 1024,
  partBytes: mebibyte / 4,
} as const;

export const keptAreas: readonly string[] = [entryVersionRecords.prefix, plainVersionRecords.prefix];

export interface KeptValue {
  /** The prefix of its parts. */
  readonly name: string;
  /** When it was replaced or deleted. No other value of the key has the same. */
  readonly atMs: number;
  /** `modRevision`, `version` and the stored size that the key had. */
  readonly revision: number;
  readonly version: number;
  readonly bytes: number;
  readonly isDeleted: boolean;
  /** How many of its parts exist. */
  parts: number;
}

export interface PurgeMark {
  readonly name: string;
  readonly atMs: number;
  readonly revision: number;
}

/** What is stored about one key. Both lists have the newest first. */
export interface KeptHistory {
  readonly values: KeptValue[];
  readonly purges: PurgeMark[];
}

export function areaOf(key: Buffer): string {
  return key.toString('latin1').startsWith(kvRecords.prefix) ? entryVersionRecords.prefix : plainVersionRecords.prefix;
}

/** The prefix of the records of all keys that begin with `key`. */
export function treeOf(key: Buffer): string {
  const area = areaOf(key);
  return area + key.toString('hex', area === entryVersionRecords.prefix ? kvRecords.prefix.length : 0);
}

export function folderOf(key: Buffer): string {
  return `${treeOf(key)}/`;
}

export function keyOfFolder(folder: string): Buffer {
  const root = folder.startsWith(entryVersionRecords.prefix) ? kvRecords.prefix : '';
  return Buffer.concat([Buffer.from(root), Buffer.from(folder.split('/').at(-2)!, 'hex')]);
}

/** By folder. Rows of an unknown form are left out. */
export function historiesIn(
  rows: readonly { readonly key: Buffer | string; readonly modRevision: number }[],
): Map<string, KeptHistory> {
  const histories = new Map<string, KeptHistory>();
  for (const { key, modRevision } of rows) {
    const [, name, folder, at, revision, version, bytes, end] =
      /^((.*\/)(\d{1,14})-(?:purged|(\d+)-(\d+)-(\d+)-(replaced|deleted)-))\d*$/.exec(key.toString()) ?? [];
    if (name === undefined || folder === undefined) continue;
    const { purges, values } = histories.get(folder) ?? histories.set(folder, { values: [], purges: [] }).get(folder)!;
    const facts = { revision: Number(revision), version: Number(version), bytes: Number(bytes) };
    if (end === undefined) purges.push({ name, atMs: Number(at), revision: modRevision });
    else if (values.at(-1)?.name === name) values.at(-1)!.parts++;
    else values.push({ name, atMs: Number(at), ...facts, isDeleted: end === 'deleted', parts: 1 });
  }
  for (const { purges, values } of histories.values()) {
    for (const list of [purges, values]) list.sort((a, b) => b.atMs - a.atMs);
  }
  return histories;
}

/** Clocks may differ by this much, and the values of a key still keep their order. */
const skewMs = 3_600_000;

/** The record for a value that is about to go. */
export function nextValue({ purges, values }: KeptHistory, kv: KeyValue, isDeleted: boolean, nowMs: number): KeptValue {
  const last = values.find(({ atMs }) => Math.abs(atMs - nowMs) < skewMs);
  const purgedMs = purges[0]?.atMs ?? 0;
  const atMs = Math.max(Math.floor(nowMs), (last?.atMs ?? 0) + 1, purgedMs + 1);
  const { modRevision: revision, version } = kv;
  const bytes = kv.value.length;
  const name = `${folderOf(kv.key)}${[atMs, revision, version, bytes, isDeleted ? 'deleted' : 'replaced'].join('-')}-`;
  return { name, atMs, revision, version, bytes, isDeleted, parts: 0 };
}

/** The name of a mark that covers all of `history`. */
export function nextPurge(key: Buffer, { purges, values }: KeptHistory, nowMs: number): string {
  return `${folderOf(key)}${Math.max(Math.floor(nowMs), values[0]?.atMs ?? 0, (purges[0]?.atMs ?? 0) + 1)}-purged`;
}

export function partsOf({ bytes }: KeptValue): number {
  return Math.max(1, Math.ceil(bytes / keptLimits.partBytes));
}

export function chargeOf(value: KeptValue): number {
  return Math.max(keptLimits.leastBytes, value.bytes + partsOf(value) * value.name.length);
}

function isOver({ atMs }: KeptValue, { purges }: KeptHistory, nowMs: number): boolean {
  return atMs <= Math.max(nowMs - keptLimits.ageMs, purges[0]?.atMs ?? 0);
}

/** Those of the `restored` keys that a purge among the `present` keys has deleted. */
export function purgedAmong({ present, restored }: Record<'present' | 'restored', readonly string[]>): string[] {
  const historiesOf = (keys: readonly string[]): Map<string, KeptHistory> =>
    historiesIn(keys.map((key) => ({ key, modRevision: 0 })));
  const known = historiesOf(present);
  return restored.filter((key) =>
    [...historiesOf([key])].some(
      ([folder, { purges, values }]) => (values[0] ?? purges[0])!.atMs <= (known.get(folder)?.purges[0]?.atMs ?? 0),
    ),
  );
}

export function isKeptRecord(key: string): boolean {
  return keptAreas.some((area) => key.startsWith(area));
}

/** Those that a reader may get. */
export function validValues(history: KeptHistory, nowMs: number): KeptValue[] {
  return history.values.filter((value) => value.parts === partsOf(value) && !isOver(value, history, nowMs));
}

/** The values of one area that are purged, too old, or beyond a limit. */
export function excessIn(histories: Iterable<KeptHistory>, nowMs: number): KeptValue[] {
  const excess: KeptValue[] = [];
  const ranked: { readonly value: KeptValue; readonly newerBytes: number }[] = [];
  for (const history of histories) {
    let newerBytes = 0;
    for (const [at, value] of history.values.entries()) {
      const fits = at === 0 || (at < keptLimits.valuesOfKey && newerBytes + chargeOf(value) <= keptLimits.bytesOfKey);
      if (fits && !isOver(value, history, nowMs)) ranked.push({ value, newerBytes });
      else excess.push(value);
      newerBytes += chargeOf(value);
    }
  }
  let bytes = 0;
  for (const { value } of ranked.sort((a, b) => a.newerBytes - b.newerBytes || b.value.atMs - a.value.atMs)) {
    bytes += chargeOf(value);
    if (bytes > keptLimits.bytes) excess.push(value);
  }
  return excess;
}
