// Consul's key-value store: /v1/kv/KEY.

import type { Context } from 'koa';
import type { Access } from '../../access/acl/access.ts';
import { type Need, toRead, toWrite } from '../../access/acl/rights.ts';
import { keyLabel, reads, writes } from '../../access/acl/route-needs.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { jsonBytes } from '../../common/runtime/json-out.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import type { KvOperation, KvVerb } from '../../registry/kv/run-operations.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { dataKey } from '../../registry/records/kv/kv-records.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import { consulEntry } from '../kv/kv-shapes.ts';
import type { KvEntries, KvTree } from '../kv/kv-store.ts';
import type { TreeReader } from '../kv/tree-listing.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { cleanPathOrRedirect } from '../requests/clean-path.ts';
import { readBody } from '../requests/json-body.ts';
import { answerJson, askedKv, clientSignal, type KvRoutesOptions, setIndex } from '../requests/kv-answers.ts';
import { type Indexed, KvWaits, ofEntries, ofTree } from '../requests/kv-waits.ts';
import { first, readQuery } from '../requests/read-query.ts';

const root = '/v1/kv/';

export function addKvRoutes(router: Routes, { kv, polls, bodies }: KvRoutesOptions): void {
  const waits = new KvWaits(kv, polls);
  router.get('/v1/kv{/*key}', reads(readNeeds), async (context, next) => {
    // Consul refuses it, and a body would be read for nothing.
    if (context.method === 'HEAD') return next();
    const key = keyIn(context);
    if (key === undefined) return;
    const isTree = context.query.keys !== undefined || context.query.recurse !== undefined;
    return (isTree ? answerTree : answerKey)(context, key, { kv, waits });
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

interface Sources {
  readonly kv: ConsulKv;
  readonly waits: KvWaits;
}

/** A single key is shown or refused. Its index stays its `ModifyIndex`, because clients pass it to `?cas`. */
async function answerKey(context: Context, key: string, { kv, waits }: Sources): Promise<void> {
  requireKey(key);
  const read = (reading: ReadOptions): Promise<KvEntries> => kv.store.key(key, reading);
  const asked = { key: dataKey(key), isTree: false, isFiltered: false, read, ...ofEntries };
  const { ageMs, answer, index } = await askedKv(kv.node, () => waits.answer(context, asked));
  await callerOf(context).whenKnown();
  const [entry] = callerOf(context).visible(context, answer.entries, () => toRead('key', keyLabel(key)));
  setIndex(context, index, ageMs);
  if (entry === undefined) {
    answerNothing(context);
  } else if (context.query.raw !== undefined) {
    // A browser must never run what somebody has stored.
    context.set({ 'Content-Security-Policy': 'sandbox', 'X-Content-Type-Options': 'nosniff' });
    context.type = 'text/plain';
    context.body = entry.value;
  } else if (context.query.pretty === undefined) {
    context.type = 'application/json';
    context.body = texts.getOrInsertComputed(entry, () => jsonBytes([consulEntry(entry)]));
  } else {
    answerJson(context, [consulEntry(entry)]);
  }
}

/** Clients that wake together get the same entry. Thousands of copies would not fit into memory. */
const texts = new WeakMap<KvEntry, Buffer>();

async function answerTree(context: Context, prefix: string, { kv, waits }: Sources): Promise<void> {
  const caller = callerOf(context);
  const separator = context.query.keys === undefined ? undefined : separatorIn(context);
  const question = { prefix, separator, isPretty: context.query.pretty !== undefined };
  const read = (reading: ReadOptions): Promise<KvTree> =>
    kv.store.tree({ ...question, reader: readerOf(caller.access, prefix) }, reading);
  const asked = { key: dataKey(prefix), isTree: true, isFiltered: true, read, ...ofTree };
  let result: Indexed<KvTree>;
  // The rights may change while the tree is read.
  do {
    await caller.whenKnown();
    result = await askedKv(kv.node, () => waits.answer(context, asked));
  } while (result.answer.reader !== readerOf(caller.view(), prefix)?.name);
  const { ageMs, answer, index } = result;
  if (answer.hasHidden) caller.markFiltered(context);
  setIndex(context, index, ageMs);
  // As in Consul, only the names of the root may be an empty list.
  if (answer.isEmpty && (separator === undefined || prefix !== '')) return answerNothing(context);
  context.type = 'application/json';
  context.body = answer.json;
}

/** Undefined for a client that sees the whole tree. */
function readerOf(access: Access, prefix: string): TreeReader | undefined {
  if (access.mode === 'off' || access.has({ ...toRead('key', keyLabel(prefix)), isTree: true })) return undefined;
  return { name: `${access.mode} ${access.rules?.digest}`, sees: (key) => access.sees(toRead('key', keyLabel(key))) };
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
