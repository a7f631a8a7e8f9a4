// Consul's transactions: /v1/txn.

import type { Context } from 'koa';
import { type Need, toRead, toWrite } from '../../access/acl/rights.ts';
import { keyLabel, writes } from '../../access/acl/route-needs.ts';
import { otherScope } from '../../common/consul/json-fields.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { parseExactJson } from '../../common/wire/api/exact-json.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import { isReadOperation, type KvOperation, kvVerbs } from '../../registry/kv/run-operations.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import { consulEntry } from '../kv/kv-shapes.ts';
import { Refusal } from '../refusal.ts';
import { callerOf, confirmOldAcls } from '../requests/caller.ts';
import { clientText } from '../requests/client-text.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { acceptedAge, answerJson, askedKv, clientSignal } from '../requests/kv-answers.ts';
import { contactHeaders, ReadAge } from '../requests/read-age.ts';
import { readQuery } from '../requests/read-query.ts';
import type { RegistrySource } from '../requests/read-sources.ts';
import { type CatalogOperation, catalogKinds, serviceOfResult } from './catalog-draft.ts';
import type { Transactions, TxnOutcome, TxnResult } from './transactions.ts';

/** As in Consul. */
const operationsMax = 128;

interface TxnError {
  readonly OpIndex: number;
  readonly What: string;
}

export interface TxnRoutesOptions {
  readonly transactions: Pick<Transactions, 'run'>;
  readonly kv: Pick<ConsulKv, 'node' | 'staleReads'>;
  readonly registry: RegistrySource;
  readonly bodies: BodyReader;
}

export function addTxnRoutes(router: Routes, { transactions, kv, registry, bodies }: TxnRoutesOptions): void {
  router.put('/v1/txn', writes('per change'), async (context) => {
    const query = readQuery(context.query);
    const given = await readJsonBody(bodies, context.req, parseExactJson);
    const body = given === null ? [] : given;
    if (!Array.isArray(body)) throw new Refusal(400, 'request body: expected a list of operations');
    if (body.length > operationsMax) {
      throw new Refusal(413, `Transaction contains too many operations (${body.length} > ${operationsMax})`);
    }
    const errors: TxnError[] = [];
    // As in Consul, an empty operation does nothing.
    const operations = body.flatMap((each, index) => readOperation(each, index, errors) ?? []);
    const caller = callerOf(context);
    const onlyReads = operations.every(isRead);
    if (!onlyReads) await confirmOldAcls(context);
    await caller.whenKnown();
    caller.permit();
    for (const [OpIndex, operation] of operations.entries()) {
      const What = caller.denial(...keyNeeds(operation));
      if (What !== undefined) errors.push({ OpIndex, What });
    }
    if (onlyReads) context.set(contactHeaders(0, true));
    if (errors.length > 0) {
      answerErrors(context, errors);
      return;
    }
    const run = (reading: ReadOptions): Promise<TxnOutcome> =>
      transactions.run(operations, { by: clientText(context), caller }, reading);
    const { failures, results } = await askedKv(kv.node, async () => {
      if (!onlyReads) return run({ signal: clientSignal(context) });
      const { status } = registry.resolver;
      const bases = operations.some((operation) => 'kind' in operation) ? [{ source: status }] : [];
      const ofCatalog = new ReadAge({ bases: () => bases, prepare: async () => {} });
      if (bases.length > 0) await registry.current();
      await ofCatalog.limit(query);
      const dated = async (reading: ReadOptions): Promise<TxnOutcome & { readonly revision: number }> => {
        const outcome = await run(reading);
        return { ...outcome, revision: outcome.readAt || Number.POSITIVE_INFINITY };
      };
      const { ageMs, answer } = await kv.staleReads.read(dated, acceptedAge(context));
      const hasLeader = ageMs === 0 && bases.every(({ source }) => source.lostForMs === 0);
      context.set(contactHeaders(Math.max(ageMs, ofCatalog.ageMs), hasLeader));
      return answer;
    });
    if (failures.length > 0) {
      answerErrors(
        context,
        failures.map(({ operation, problem }) => ({ OpIndex: operation, What: problem })),
      );
      return;
    }
    const entries = caller
      .visible(context, results, toSee)
      .map((result) =>
        'kind' in result ? { [result.kind]: result.entry } : { KV: consulEntry(result.entry, result.hasValue) },
      );
    answerJson(context, { Results: entries, Errors: null });
  });
}

/** What a `get` finds is filtered instead. Changes of the catalog are judged where its state is known. */
function keyNeeds(operation: KvOperation | CatalogOperation): readonly Need[] {
  if (!('verb' in operation) || operation.verb.startsWith('get')) return [];
  const { key, verb } = operation;
  if (verb === 'check-index' || verb === 'check-session') return [toRead('key', keyLabel(key))];
  return [{ ...toWrite('key', keyLabel(key)), isTree: verb === 'delete-tree' }];
}

function toSee(result: TxnResult): Need {
  if (!('kind' in result)) return toRead('key', keyLabel(result.entry.key));
  const service = serviceOfResult(result.entry);
  return service === undefined ? toRead('node', String(result.entry.Node)) : toRead('service', service);
}

function isRead(operation: KvOperation | CatalogOperation): boolean {
  return 'verb' in operation ? isReadOperation(operation) : operation.fields.get('Verb') === 'get';
}

function answerErrors(context: Context, errors: readonly TxnError[]): void {
  context.status = 409;
  answerJson(context, { Results: null, Errors: errors });
}

/**
 * Throws a Refusal if the form is wrong. As in Consul, an unknown verb and a missing key are errors
 * of the transaction.
 */
export function readOperation(
  value: unknown,
  index: number,
  errors: TxnError[],
): KvOperation | CatalogOperation | undefined {
  const fail = (what: string): Refusal => new Refusal(400, `request body: operation ${index}: ${what}`);
  const members = fieldsOf(value);
  const kv = members?.get('kv');
  const kind = catalogKinds.find((each) => members?.has(each.toLowerCase()));
  const unknown = [...(members?.keys() ?? [])].some((name) => !kinds.has(name));
  if (members === undefined || unknown) throw fail('expected an object with KV, Node, Service or Check');
  if (members.size === 0) return undefined;
  if (kv === undefined && kind !== undefined) {
    return { kind, fields: new ConsulFields(members.get(kind.toLowerCase())) };
  }
  const fields = fieldsOf(kv);
  if (fields === undefined) throw fail('KV: expected an object');
  const text = (name: string): string => {
    const given = fields.get(name.toLowerCase()) ?? '';
    if (typeof given !== 'string') throw fail(`KV.${name}: expected text`);
    return given;
  };
  const number = (name: string): bigint => {
    const given = fields.get(name.toLowerCase()) ?? 0;
    const isWhole = typeof given === 'bigint' || Number.isInteger(given);
    const whole = isWhole ? BigInt(given as number | bigint) : -1n;
    if (whole < 0n || whole >= 2n ** 64n) throw fail(`KV.${name}: expected a whole number of 64 bits`);
    return whole;
  };
  for (const name of fields.keys()) if (!known.has(name)) throw fail(`KV: unknown field ${JSON.stringify(name)}`);
  const scope = otherScope((name) => fields.get(name));
  if (scope !== undefined) throw fail(`KV: there is only the ${scope} "default"`);
  const verb = kvVerbs.find((each) => each === text('Verb'));
  const key = Buffer.from(text('Key')).toString('latin1');
  if (verb === undefined) errors.push({ OpIndex: index, What: `unknown KV verb ${JSON.stringify(text('Verb'))}` });
  else if (key === '' && verb !== 'delete-tree') errors.push({ OpIndex: index, What: 'Must provide key' });
  const value64 = text('Value');
  if (value64.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(value64)) throw fail('KV.Value: expected base64');
  return {
    verb: verb ?? 'get',
    key,
    value: Buffer.from(value64, 'base64'),
    flags: number('Flags'),
    index: number('Index'),
    session: text('Session').toLowerCase(),
  };
}

const kinds: ReadonlySet<string> = new Set(['kv', ...catalogKinds.map((each) => each.toLowerCase())]);

const known: ReadonlySet<string> = new Set([
  'verb',
  'key',
  'value',
  'flags',
  'index',
  'session',
  'namespace',
  'partition',
]);

/** By name in lower case, without those that are null. */
function fieldsOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const present = Object.entries(value).filter(([, each]) => each !== null);
  return new Map(present.map(([name, each]) => [name.toLowerCase(), each]));
}
