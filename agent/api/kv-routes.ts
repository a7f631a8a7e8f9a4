// Consul's key-value store: /v1/kv/KEY.

import type { Context } from 'koa';
import { type Need, toRead, toWrite } from '../../access/acl/rights.ts';
import { keyLabel, reads, writes } from '../../access/acl/route-needs.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { jsonList } from '../../common/runtime/json-list.ts';
import { levelOf, type ReadOptions } from '../../registry/kv/kv-reads.ts';
import type { KvOperation, KvVerb } from '../../registry/kv/run-operations.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { dataKey } from '../../registry/records/kv/kv-records.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import type { KvEntries } from '../kv/kv-store.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { cleanPathOrRedirect } from '../requests/clean-path.ts';
import { readBody } from '../requests/json-body.ts';
import { answerJson, askedKv, clientSignal, type KvRoutesOptions, setIndex } from '../requests/kv-answers.ts';
import { consulEntry, keyText } from '../requests/kv-shapes.ts';
import { KvWaits, ofEntries } from '../requests/kv-waits.ts';
import { first, readQuery } from '../requests/read-query.ts';

const root = '/v1/kv/';

export function addKvRoutes(router: Routes, { kv, polls, bodies }: KvRoutesOptions): void {
  const waits = new KvWaits(kv, polls);
  router.get('/v1/kv{/*key}', reads(readNeeds), async (context, next) => {
    // Consul refuses it, and a body would be read for nothing.
    if (context.method === 'HEAD') return next();
    const key = keyIn(context);
    if (key === undefined) return;
    const { keys, recurse } = context.query;
    const isTree = keys !== undefined || recurse !== undefined;
    if (!isTree) requireKey(key);
    const read = (reading: ReadOptions): Promise<KvEntries> => {
      if (keys === undefined) return isTree ? kv.store.tree(key, reading) : kv.store.key(key, reading);
      return readNames(context, kv, key, reading);
    };
    // A single key is shown or refused. Its index stays its `ModifyIndex`, because clients pass it to `?cas`.
    const asked = { key: dataKey(key), isTree, isFiltered: isTree, read, ...ofEntries };
    const { ageMs, answer, index } = await askedKv(kv.node, () => waits.answer(context, asked));
    await callerOf(context).whenKnown();
    const entries = callerOf(context).visible(context, answer.entries, (entry) => toRead('key', keyLabel(entry.key)));
    setIndex(context, index, ageMs);
    if (keys !== undefined) answerNames(context, key, { ...answer, entries });
    else answerEntries(context, { ...answer, entries }, !isTree);
  });
  router.put('/v1/kv{/*key}', writes('per change'), async (context) => {
    const key = keyIn(context);
    if (key === undefined) return;
    requireKey(key);
    const condition = oneOf(context, ['cas', 'acquire', 'release']);
    const verbs: Readonly<Record<string, KvVerb>> = { cas: 'cas', acquire: 'lock', release: 'unlock' };
    const value = await readBody(bodies, context.req);
    const done = await change(context, kv, { verb: verbs[condition] ?? 'set', key, value });
    answerJson(context, done);
  });
  router.delete('/v1/kv{/*key}', writes('per change'), async (context) => {
    const key = keyIn(context);
    if (key === undefined) return;
    const condition = oneOf(context, ['recurse', 'cas']);
    if (condition !== 'recurse') requireKey(key);
    const verbs: Readonly<Record<string, KvVerb>> = { recurse: 'delete-tree', cas: 'delete-cas' };
    const done = await change(context, kv, { verb: verbs[condition] ?? 'delete', key, value: Buffer.alloc(0) });
    answerJson(context, done);
  });
}

/** A folder is listed if the client may see any of its keys, so folders are skipped only while it sees all. */
async function readNames(context: Context, kv: ConsulKv, prefix: string, reading: ReadOptions): Promise<KvEntries> {
  const seesAll = (): boolean => {
    const { access } = callerOf(context);
    return access.mode === 'off' || access.has({ ...toRead('key', keyLabel(prefix)), isTree: true });
  };
  const folded = seesAll() ? await kv.store.names(prefix, reading, separatorIn(context)) : undefined;
  return folded !== undefined && seesAll() ? folded : kv.store.names(prefix, reading);
}

/** A tree is filtered instead. */
function readNeeds(context: Context): readonly Need[] {
  const key = context.query.keys === undefined && context.query.recurse === undefined ? keyIn(context) : undefined;
  return key ? [toRead('key', keyLabel(key))] : [];
}

/** Resolves with whether the condition held. */
async function change(
  context: Context,
  kv: ConsulKv,
  { verb, key, value }: Pick<KvOperation, 'verb' | 'key' | 'value'>,
): Promise<boolean> {
  readQuery(context.query);
  const index = wholeNumber(context, 'cas');
  const flags = context.method === 'DELETE' ? 0n : wholeNumber(context, 'flags');
  const session = (first(context.query.acquire) ?? first(context.query.release) ?? '').toLowerCase();
  const operations = [{ verb, key, value, flags, index, session }];
  const signal = clientSignal(context);
  await callerOf(context).whenKnown();
  callerOf(context).permit({ ...toWrite('key', keyLabel(key)), isTree: verb === 'delete-tree' });
  const [failure] = (await askedKv(kv.node, () => kv.store.run(operations, { signal }))).failures;
  if (failure?.isInvalidSession) throw new Refusal(500, `the lock was not changed: ${failure.problem}`);
  return failure === undefined;
}

function answerEntries(context: Context, { entries }: KvEntries, isSingle: boolean): void {
  const [entry] = entries;
  if (entry === undefined) {
    answerNothing(context);
  } else if (isSingle && context.query.raw !== undefined) {
    // A browser must never run what somebody has stored.
    context.set({ 'Content-Security-Policy': 'sandbox', 'X-Content-Type-Options': 'nosniff' });
    context.type = 'text/plain';
    context.body = entry.value;
  } else if (context.query.pretty === undefined) {
    context.type = 'application/json';
    context.body = sharedText(entries);
  } else {
    answerJson(context, entries.map(toConsul));
  }
}

/**
 * Clients that wake together get the same entries. Thousands of copies would not fit into memory.
 */
const texts = new WeakMap<KvEntries['entries'], Buffer>();

function sharedText(entries: KvEntries['entries']): Buffer {
  return texts.getOrInsertComputed(entries, () => jsonList(entries, toConsul));
}

function toConsul(entry: KvEntry): Record<string, unknown> {
  return consulEntry(entry);
}

/**
 * With a separator, keys are cut after its first occurrence that follows the prefix, and each is
 * listed once.
 */
function answerNames(context: Context, prefix: string, { entries }: KvEntries): void {
  if (entries.length === 0 && prefix !== '') {
    answerNothing(context);
    return;
  }
  answerJson(context, levelOf(entries, prefix, separatorIn(context)).map(keyText));
}

/** In latin1. Consul also accepts the spelling of its first releases. */
function separatorIn({ query }: Context): string {
  return Buffer.from(first(query.separator) ?? first(query.seperator) ?? '').toString('latin1');
}

/** 404 without a body. */
function answerNothing(context: Context): void {
  context.status = 404;
  context.body = '';
  context.remove('Content-Type');
}

/**
 * The key in latin1, because it may have any bytes. Undefined if the client was redirected: as in
 * Consul, paths have no empty parts and no dots.
 */
function keyIn(context: Context): string | undefined {
  const [path = ''] = context.url.split('?', 1);
  return cleanPathOrRedirect(context, path)?.slice(root.length);
}

function requireKey(key: string): void {
  if (key === '') throw new Refusal(400, 'Missing key name');
}

/** Returns the parameter that the client gave, or an empty text. */
function oneOf(context: Context, names: readonly string[]): string {
  const given = names.filter((name) => context.query[name] !== undefined);
  if (given.length > 1) throw new Refusal(400, `Conflicting flags: ${given.join(' and ')}`);
  return given[0] ?? '';
}

function wholeNumber(context: Context, name: string): bigint {
  const text = first(context.query[name]) ?? '0';
  const value = /^\d{1,20}$/.test(text) ? BigInt(text) : -1n;
  if (value >= 0n && value < 2n ** 64n) return value;
  throw new Refusal(
    400,
    `Invalid ${name}: expected a whole number of 64 bits, got ${JSON.stringify(text.slice(0, 100))}`,
  );
}
