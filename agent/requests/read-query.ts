// The query parameters that all of Consul's read endpoints share: blocking, consistency, and what
// narrows the answer. A parameter that we do not know is ignored, as in Consul; one that we know
// but cannot honor is refused, because the answer would be wrong (parameters.ts).

import type { Context } from 'koa';
import { type Filter, parseFilter } from '../../common/consul/filter-expression.ts';
import { parseSwitch } from '../../common/consul/switch-text.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { Refusal } from '../refusal.ts';
import { pollWait } from './long-polls.ts';

export type Consistency = 'leader' | 'stale' | 'consistent';

export interface ReadQuery {
  /** The client has the answer with this index and waits for a greater one; 0 does not wait. */
  readonly index: number;
  readonly waitMs: number;
  readonly consistency: Consistency;
  /** How old an answer may be: 0 with `?consistent`, and infinite unless `?max_stale` limits it. */
  readonly ageMsMax: number;
  /** As the client wrote it, because only one endpoint reads it, with `readOption`. */
  readonly passing: string | undefined;
  /** In lower case. An instance must have all of them, an empty one as well. */
  readonly tags: readonly string[];
  /** A node must have all of these pairs. */
  readonly nodeMeta: readonly (readonly [name: string, value: string])[];
  /** Chooses rows of the answer; undefined for all. */
  readonly filter: Filter | undefined;
  /** The node whose entries come first; `_agent` for that of this agent, and empty for none. */
  readonly near: string;
  /** The name of another cluster whose services are wanted. There are none. */
  readonly peer: string;
  /** As the client wrote it, like `passing`. */
  readonly policy: string | undefined;
  readonly pretty: boolean;
}

/** As Node and Koa parse the part of a URL after `?`. */
export type QueryFields = Readonly<Record<string, string | readonly string[] | undefined>>;

export function readQuery(fields: QueryFields): ReadQuery {
  return {
    index: readIndex(first(fields.index)),
    waitMs: readWait(first(fields.wait)),
    ...readConsistency(fields),
    passing: first(fields.passing),
    tags: all(fields.tag).map((tag) => tag.toLowerCase()),
    nodeMeta: [...new Map(all(fields['node-meta']).map(readPair))],
    filter: readFilter(fields.filter),
    near: first(fields.near) ?? '',
    peer: first(fields.peer) ?? '',
    policy: first(fields.policy),
    pretty: fields.pretty !== undefined,
  };
}

export function readFilter(value: string | readonly string[] | undefined): Filter | undefined {
  const text = first(value);
  return text === undefined || text === '' ? undefined : parseFilter(text);
}

/** The entries that `?filter=` accepts, by id. */
export function chosen(
  { filter }: QueryFields,
  entries: readonly (readonly [string, unknown])[],
): Record<string, unknown> {
  const accepts = readFilter(filter);
  return Object.fromEntries(accepts === undefined ? entries : entries.filter(([, entry]) => accepts(entry)));
}

/** A parameter that must be there and say true or false. */
export function readSwitch(name: string, value: string | readonly string[] | undefined): boolean {
  const text = first(value);
  if (text === undefined || text === '') throw new Refusal(400, `Missing value for ${name}`);
  const isOn = parseSwitch(text);
  if (isOn !== undefined) return isOn;
  throw new Refusal(400, `Invalid value for ${name}: expected true or false, got ${quote(text)}`);
}

/** Consul's Enterprise edition has these, and its clients can ask for them. */
export function refuseNamespaces(fields: QueryFields): void {
  for (const name of ['ns', 'partition']) {
    const value = first(fields[name]) ?? '';
    if (value === '' || value === 'default') continue;
    throw new Refusal(400, `Invalid query parameter: "${name}": there is only "default", not ${quote(value)}`);
  }
}

export function first(value: string | readonly string[] | undefined): string | undefined {
  return typeof value === 'string' ? value : value?.[0];
}

function all(value: string | readonly string[] | undefined): readonly string[] {
  return typeof value === 'string' ? [value] : (value ?? []);
}

function readIndex(text: string | undefined): number {
  if (text === undefined || text === '') return 0;
  if (!/^\d{1,20}$/.test(text)) throw new Refusal(400, `Invalid index: expected a whole number, got ${quote(text)}`);
  return Number(text);
}

function readWait(text: string | undefined): number {
  if (text === undefined || text === '') return pollWait.defaultMs;
  const waitMs = parseDuration(text);
  if (waitMs === undefined) {
    throw new Refusal(400, `Invalid wait time: expected a duration such as 30s or 5m, got ${quote(text)}`);
  }
  return waitMs <= 0 ? pollWait.defaultMs : waitMs;
}

function readConsistency(fields: QueryFields): Pick<ReadQuery, 'consistency' | 'ageMsMax'> {
  const { cached, consistent, max_stale: maxStale, stale } = fields;
  if (stale !== undefined && consistent !== undefined) {
    throw new Refusal(400, 'Cannot specify ?stale with ?consistent, conflicting semantics.');
  }
  if (cached !== undefined && consistent !== undefined) {
    throw new Refusal(400, 'Cannot specify ?cached with ?consistent, conflicting semantics.');
  }
  const text = first(maxStale) ?? '';
  const staleMs = text === '' ? 0 : parseDuration(text);
  if (staleMs === undefined) {
    throw new Refusal(400, `Invalid max_stale value ${quote(text)}: expected a duration such as 30s or 5m`);
  }
  if (consistent !== undefined) return { consistency: 'consistent', ageMsMax: 0 };
  if (staleMs > 0) return { consistency: 'stale', ageMsMax: staleMs };
  return { consistency: stale === undefined ? 'leader' : 'stale', ageMsMax: Number.POSITIVE_INFINITY };
}

export function readOption(name: string, text: string | undefined): boolean {
  if (text === undefined) return false;
  // A name without a value means true.
  const isOn = text === '' || parseSwitch(text);
  if (isOn !== undefined) return isOn;
  throw new Refusal(400, `Invalid value for ?${name}: expected true or false, got ${quote(text)}`);
}

function readPair(text: string): readonly [string, string] {
  const colon = text.indexOf(':');
  return colon === -1 ? [text, ''] : [text.slice(0, colon), text.slice(colon + 1)];
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}

/** The rest of the path, because Consul's clients do not escape slashes in ids. */
export function idIn(context: Context): string {
  return context.params.id ?? '';
}
