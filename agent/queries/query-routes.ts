// Consul's /v1/query/…

import type { RouterContext } from '@koa/router';
import { toRead, toWrite } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import type { QueryTable, StoredQuery } from '../../registry/catalog/query-table.ts';
import { hiddenToken, isEmptyCollection, isUnnamed } from '../../registry/records/routing/prepared-query.ts';
import { type Caller, callerOf } from '../requests/caller.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { answerJson } from '../requests/kv-answers.ts';
import { ageHeaders, ReadAge } from '../requests/read-age.ts';
import { readQuery } from '../requests/read-query.ts';
import type { ReadUses } from '../requests/read-uses.ts';
import { clientOf } from '../requests/request-holder.ts';
import { answerDone } from '../requests/text-answers.ts';
import { QueryChanges, type QueryChangesOptions, queryNotFound } from './query-changes.ts';
import { queriesInUse } from './query-limit.ts';
import { AskedQuery } from './query-results.ts';
import { QueryStore, type QueryStoreOptions } from './query-store.ts';
import { QueryWaits, type QueryWaitsOptions } from './query-waits.ts';

export interface QueryRoutesOptions
  extends QueryStoreOptions,
    QueryWaitsOptions,
    Omit<QueryChangesOptions, 'store' | 'isManager'> {
  readonly bodies: BodyReader;
  readonly uses?: ReadUses | undefined;
  readonly limitList?: LimitList | undefined;
}

export function addQueryRoutes(router: Routes, options: QueryRoutesOptions): void {
  const { bodies, clock, registry } = options;
  const isManager = ({ access }: Caller): boolean => !access.isEnforced || access.has(toWrite('acl'));
  const [store, waits, turns] = [new QueryStore(options), new QueryWaits(options), new SharedTurns(clock)];
  const changes = new QueryChanges({ ...options, store, isManager });
  options.limitList?.add(queriesInUse(() => registry.catalog.routing.queries));
  const orders = seededRandom(options.random.below(2 ** 31));
  const definitions = async (context: RouterContext): Promise<QueryTable> => {
    const known = await store.known();
    const caller = callerOf(context);
    const watched = { subject: caller.stamp?.reader ?? '', state: () => `${known.version} ${caller.stamp?.rights}` };
    await waits.whileKnown(context, watched);
    const query = readQuery(context.query);
    const age = new ReadAge({ bases: () => [{ source: registry.resolver.status }], prepare: async () => {} });
    // Those who manage queries expect to see the changes of others, for as long as the cluster can be asked.
    await age.limit(query.consistency === 'leader' && registry.lostForMs === 0 ? { ageMsMax: 0 } : query);
    context.set('X-Consul-Index', String(waits.indexOf(watched)));
    context.set(ageHeaders(context, query, { ageMs: age.ageMs, lostForMs: registry.lostForMs }));
    return known;
  };

  router.get('/v1/query', reads('per row'), async (context) => {
    const [all, caller] = [(await definitions(context)).all(), callerOf(context)];
    const named = all.filter((query) => !isUnnamed(query));
    const seen = caller.access.has(toWrite('acl'))
      ? all
      : caller.visible(context, named, (it) => toRead('query', it.Name));
    answerJson(context, (isManager(caller) ? all : seen).map(queryShape));
  });
  router.post('/v1/query', writes('per change'), async (context) => {
    const ID = await changes.put(
      undefined,
      await readJsonBody(bodies, context.req),
      callerOf(context),
      clientOf(context),
    );
    answerJson(context, { ID });
  });
  router.get('/v1/query/*name/execute', reads('per row'), async (context) => {
    const asked = new AskedQuery(registry, context.params.name!, context);
    await asked.prepare();
    if (options.uses !== undefined) asked.countIn(options.uses);
    const [query, age] = [readQuery(context.query), new ReadAge(asked)];
    if (query.index > 0) {
      await waits.whileKnown(context, asked);
      await asked.prepare();
    }
    await age.limit(query);
    if (!turns.hasRoom()) await turns.next();
    // Also for a query that does not exist yet.
    context.set('X-Consul-Index', String(waits.indexOf(asked)));
    const { body, lostForMs } = asked.result(orders);
    context.set(ageHeaders(context, query, { ageMs: age.ageMs, lostForMs }));
    answerJson(context, body);
  });
  router.get('/v1/query/*name/explain', reads('per row'), async (context) => {
    const asked = new AskedQuery(registry, context.params.name!, context);
    await asked.readDefinitions();
    const read = readQuery(context.query);
    const watched = { subject: `explain ${asked.subject}`, state: () => asked.definitionState() };
    await waits.whileKnown(context, watched);
    const age = new ReadAge({ bases: () => [{ source: asked.origin() }], prepare: () => asked.readDefinitions() });
    await age.limit(read);
    context.set('X-Consul-Index', String(waits.indexOf(watched)));
    const [{ query }, caller] = [asked.execution(), callerOf(context)];
    const datacenter = asked.origin().name;
    if (caller.access.isEnforced && isUnnamed(query)) caller.permit({ ...toWrite('acl'), datacenter });
    permitReading(caller, query, datacenter);
    context.set(ageHeaders(context, read, { ageMs: age.ageMs, lostForMs: asked.origin().lostForMs }));
    answerJson(context, { Query: queryShape(query) });
  });
  router.get('/v1/query/:id', reads('per row'), async (context) => {
    const query = (await definitions(context)).withId(context.params.id!);
    if (query === undefined) throw queryNotFound();
    permitReading(callerOf(context), query);
    answerJson(context, [queryShape(query)]);
  });
  router.put('/v1/query/:id', writes('per change'), async (context) => {
    await changes.put(
      context.params.id!,
      await readJsonBody(bodies, context.req),
      callerOf(context),
      clientOf(context),
    );
    answerDone(context);
  });
  router.delete('/v1/query/:id', writes('per change'), async (context) => {
    await changes.remove(context.params.id!, callerOf(context), clientOf(context));
    answerDone(context);
  });
}

/** As in Consul, `acl = "write"` reads all queries. */
function permitReading(caller: Caller, query: StoredQuery, datacenter?: string): void {
  if (!isUnnamed(query)) caller.permit({ ...toRead('query', query.Name, datacenter), orElse: toWrite('acl') });
}

function queryShape(query: StoredQuery): unknown {
  const { DNS, Name, Service, Session, Template } = query;
  const withNulls = (fields: object): object =>
    Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, isEmptyCollection(value) ? null : value]));
  return {
    ID: query.id,
    Name,
    Session,
    Token: query.Token && hiddenToken,
    Template,
    Service: { ...withNulls(Service), Failover: withNulls(Service.Failover) },
    DNS,
    CreateIndex: query.createRevision,
    ModifyIndex: query.modRevision,
  };
}
