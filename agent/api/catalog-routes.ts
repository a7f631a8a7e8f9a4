// The routes that read the registry of the whole cluster: Consul's catalog, health and status
// endpoints, with blocking queries.

import type { Context } from 'koa';
import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { Filter } from '../../common/consul/filter-expression.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { jsonBytes } from '../../common/runtime/json-out.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { instanceKey, nodeKey, rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { zeroSharesText } from '../../registry/records/routing/split.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { answerTo, type CatalogRead, catalogReads, serviceNamesIn, unchangedTest } from '../requests/catalog-reads.ts';
import { agentMember } from '../requests/consul-shapes.ts';
import { type CatalogPolls, unsureWaitMs } from '../requests/long-polls.ts';
import { datacenterIn, otherDatacenter } from '../requests/other-datacenters.ts';
import { ageHeaders, cacheHeaders, ReadAge } from '../requests/read-age.ts';
import { first, type ReadQuery, readFilter, readOption, readQuery } from '../requests/read-query.ts';
import {
  type Asked,
  type ReadSource,
  type ReadState,
  type RegistrySource,
  sourceOf,
} from '../requests/read-sources.ts';
import type { ReadUse, ReadUses } from '../requests/read-uses.ts';
import { holdRequest } from '../requests/request-holder.ts';
import { RowTexts } from '../requests/row-texts.ts';
import { AnswerCache, type CachedAnswer, compressedOctetsMin } from './answer-cache.ts';
import type { HotAnswers } from './hot-answers.ts';

/**
 * How long a hot answer outlives changes of other services. The next request then goes the usual
 * way, which tells a host that follows only some services that this one is still in use.
 */
const hotMsMax = 60_000;
const countedTagsMax = 3;

export interface CatalogRoutesOptions {
  /** The node of this agent. */
  readonly ownNode: () => string;
  readonly datacenter: string;
  readonly registry: RegistrySource;
  readonly polls: CatalogPolls;
  readonly hot: HotAnswers;
  readonly uses?: ReadUses | undefined;
  /** The host is moving from Consul, so clients may bring an index of that. */
  readonly hasForeignIndexes?: boolean;
  readonly clock: Clock;
}

export function addCatalogRoutes(
  router: Routes,
  { clock, hasForeignIndexes, hot, ownNode, datacenter, registry, polls, uses }: CatalogRoutesOptions,
): void {
  const waiting = new WaitingReads(polls);
  const rests = new AnswerRests(clock);
  const texts = new RowTexts();
  const caches = new WeakMap<Catalog, AnswerCache>();
  const filtered = new WeakSet<CachedAnswer>();
  const cacheOf = (catalog: Catalog): AnswerCache => {
    if (!caches.has(catalog)) caches.set(catalog, new AnswerCache());
    return caches.get(catalog)!;
  };
  // A large answer takes a tenth of a second. Heartbeats and checks go on between two of them.
  const turns = new SharedTurns(clock);
  for (const read of catalogReads) {
    const handle = async (context: Context, name: string): Promise<void> => {
      const isNearAgent = context.query.near === '_agent';
      const query = readQuery(isNearAgent ? { ...context.query, near: ownNode() } : context.query);
      checkFilter(read, query.filter);
      const other = otherDatacenter(datacenterIn(context.query), datacenter);
      const source = sourceOf(
        registry,
        { read, name, query },
        usesPolicy({ read, query }, other) ? undefined : (other ?? datacenter),
      );
      await source.prepare();
      const use = uses && useOf({ read, name, query }, source, { resolver: registry.resolver, uses });
      use?.count(context.req);
      const caller = callerOf(context);
      const isForeign = other !== undefined || !source.hasRevisions;
      const subject = JSON.stringify([read.path, name, other, source.hasRevisions || query.tags]);
      const indexNow = (known = 0): number => caller.indexOf({ subject, isForeign, index: source.index(), known });
      // An agent that has read the registry later may have given the client a greater index.
      const credible = ({ catalog }: ReadState): number =>
        Math.min(query.index, Math.max(catalog.revision, caller.stamp?.revision ?? 0));
      const isUnsure = hasForeignIndexes === true && query.index > indexNow();
      const keepsIndex = source.hasRevisions && !isUnsure;
      if (query.index > 0) {
        if (keepsIndex) indexNow(credible(source.state()));
        const waitMs = isUnsure ? Math.min(query.waitMs, unsureWaitMs) : query.waitMs;
        await waiting.whileKnown({ ...source, index: indexNow }, { ...query, waitMs }, context);
        await rests.of(subject);
        // The answer may now need something else.
        await source.prepare();
      }
      const age = new ReadAge(source);
      await age.limit(query);
      const { near, nodeMeta, passing, peer, pretty, tags } = query;
      const asked = JSON.stringify([
        read.path,
        name,
        passing,
        tags,
        nodeMeta,
        near,
        peer,
        context.query.filter,
        pretty,
      ]);
      let view = caller.view();
      const keyOf = ({ chosen, datacenter: place, name: meant, split = [] }: ReadState): string => {
        const reader = view.mode === 'off' || view.rules?.showsAll(place) ? '' : `${view.mode} ${view.rules?.digest}`;
        return `${reader} ${chosen?.key ?? ''} ${zeroSharesText(split)} ${asked} ${meant}`;
      };
      const isCached = (state: ReadState): boolean => cacheOf(state.catalog).has(state.catalog.version, keyOf(state));
      if (!isCached(source.state()) && !turns.hasRoom()) {
        await turns.next();
        view = caller.view();
      }
      if (!context.writable) return;
      const state = source.state();
      const { catalog, chosen, lostForMs, split } = state;
      const index = Math.max(indexNow(), keepsIndex ? credible(state) : 0);
      const headers = {
        'X-Consul-Index': String(index),
        ...ageHeaders(context, query, { ageMs: age.ageMs, lostForMs }),
      };
      context.set(headers);
      const build = (): Buffer => {
        const whole = { ...query, datacenter: state.datacenter, chosen: chosen?.selection, split, sees: view.sees };
        const text = !pretty && query.filter === undefined ? read.text?.(catalog, state.name, whole, texts) : undefined;
        return text === undefined ? jsonBytes(answerTo(read, catalog, state.name, whole), pretty) : Buffer.from(text);
      };
      const answer = cacheOf(catalog).get(catalog.version, keyOf(state), () =>
        query.index > 0 ? rests.build(subject, build) : build(),
      );
      if (view.hasHidden) filtered.add(answer);
      if (filtered.has(answer)) caller.markFiltered(context);
      // The test of a hot answer looks at one name, so that of an alias has none.
      const services = state.name === name ? serviceNamesIn(catalog, read, name) : [];
      const isShared = other === undefined && source.hasRevisions && lostForMs === 0 && !filtered.has(answer);
      const common = { 'Content-Type': 'application/json; charset=utf-8', Vary: 'Accept-Encoding' };
      // A host that follows only some services learns that an absent one has come only when it is asked again.
      if (isShared && services?.length !== 0 && source.isWatched() && !Number.isFinite(query.ageMsMax)) {
        const service = source.question?.service;
        hot.add(context.req.url ?? '', catalog, {
          answer,
          services,
          use,
          ageMs: () => registry.resolver.status.ageMs(service),
          read: { subject, index: source.index() },
          headers: { ...headers, 'X-Consul-Index': String(source.index()), ...common },
          unchangedTest() {
            const [test, untilMs] = [unchangedTest(catalog, read, name), clock.monotonicMs() + hotMsMax];
            return test && (() => clock.monotonicMs() < untilMs && test());
          },
        });
      }
      context.type = 'application/json';
      context.vary('Accept-Encoding');
      if (answer.plain.length >= compressedOctetsMin && context.acceptsEncodings('gzip', 'identity') === 'gzip') {
        context.set('Content-Encoding', 'gzip');
        context.body = await answer.compressed();
      } else {
        context.body = answer.plain;
      }
    };
    if (read.named === undefined) {
      router.get(`/v1/${read.path}`, reads('per row'), (context) => handle(context, ''));
      continue;
    }
    router.get(`/v1/${read.path}`, reads('per row'), () => {
      throw new Refusal(400, `Missing ${read.named}`);
    });
    router.get(`/v1/${read.path}/*name`, reads('per row'), (context) => handle(context, context.params.name ?? ''));
  }
  router.get('/v1/catalog/datacenters', reads('nothing'), async (context) => {
    context.set(cacheHeaders(context, 0, true));
    setJsonBody(context, [datacenter, ...(await registry.otherDatacenters())]);
  });
  router.get('/v1/agent/members', reads('per row'), async (context) => {
    const accepts = readFilter(context.query.filter) ?? (() => true);
    // Refuses a filter that does not fit, even if there is no member.
    accepts(agentMember({ name: '', address: '' }, datacenter));
    const catalog = await registry.current('nodes');
    const withAgents = [...catalog.nodes()].filter(({ external }) => external === undefined);
    const all = [...withAgents, ...catalog.failed.nodes().map((node) => ({ ...node, isFailed: true as const }))];
    const visible = callerOf(context).visible(context, all, ({ name }) => toRead('node', name));
    // As in Consul, only servers are in the WAN pool.
    const members = first(context.query.wan) ? [] : visible.map((node) => agentMember(node, datacenter));
    setJsonBody(
      context,
      members.filter((member) => accepts(member)),
    );
  });
}

/** Undefined for a read of nodes. */
function useOf(
  { query, read }: Asked,
  source: ReadSource,
  { resolver, uses }: { readonly resolver: RegistrySource['resolver']; readonly uses: ReadUses },
): ReadUse | undefined {
  const { question } = source;
  if (question === undefined) {
    const isList = read.path === 'catalog/services' || read.path === 'health/state';
    return isList ? uses.ofList([...source.state().catalog.services()].length) : undefined;
  }
  const tag = [...new Set(query.tags)].sort().slice(0, countedTagsMax).join();
  const shape = JSON.stringify([read.path, query.passing, query.consistency, tag]);
  return uses.ofService({ query: question, resolution: resolver.resolve(question, false), tag }, shape);
}

/** `other`: the datacenter that the client names, unless it is ours. */
function usesPolicy(asked: Omit<Asked, 'name'>, other: string | undefined): boolean {
  if (!readOption('policy', asked.query.policy)) return false;
  if (asked.read.path !== 'health/service') throw new Refusal(400, '?policy is only for /v1/health/service');
  if (other !== undefined) throw new Refusal(400, 'Cannot specify ?policy with ?dc of another datacenter');
  return true;
}

class WaitingReads {
  readonly #polls: CatalogPolls;
  #count = 0;

  constructor(polls: CatalogPolls) {
    this.#polls = polls;
  }

  /** Waits until the answer is newer than the client's, or the wait is over. Rejects with a Refusal. */
  async whileKnown(source: ReadSource, query: ReadQuery, context: Context): Promise<void> {
    const before = source.index();
    // The client may have a greater index from another process. Every change from now on is news.
    const isKnown = (): boolean =>
      source.index() === before && (source.hasRevisions ? before <= query.index : before === query.index);
    if (!isKnown()) return;
    // Each has a key of its own, so a change costs one call for each client that it concerns.
    const key = `:catalog:${this.#count++}`;
    const unsubscribe = source.subscribe(() => this.#polls.changed(key));
    try {
      await holdRequest(this.#polls, context, { key, waitMs: query.waitMs, isKnown });
    } finally {
      unsubscribe();
    }
  }
}

/** A quicker answer costs little more than its request. */
const costlyMs = 2;
const restPerWork = 4;
const restMsMax = 250;

/**
 * When a blocking query may have its answer built again. In a deploy, a large service changes faster than its answer
 * can be built. A rest after each costly one lets the next contain many changes, and leaves time for DNS and the
 * proxy. Queries that do not block never wait here.
 */
export class AnswerRests {
  readonly #clock: Clock;
  /** By question. Each took `costlyMs` within the last `restMsMax`, so they are few. */
  readonly #rests = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Undefined if the answer may be built at once. */
  of(question: string): Promise<unknown> | undefined {
    return this.#rests.get(question);
  }

  build<T>(question: string, build: () => T): T {
    const begunMs = this.#clock.monotonicMs();
    const answer = build();
    const tookMs = this.#clock.monotonicMs() - begunMs;
    if (tookMs < costlyMs || this.#rests.has(question)) return answer;
    const rest = sleep(this.#clock, Math.min(restMsMax, tookMs * restPerWork)).then(() => this.#rests.delete(question));
    this.#rests.set(question, rest);
    return answer;
  }
}

/** The node, the service and the instance have this name. As a state, it stands for all checks. */
const name = 'any';

function sampleCatalog(): Catalog {
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  const check = { id: name, status: 'passing', output: '' };
  const listening = { address: '127.0.0.1', port: 1, ports: [{ name, port: 1, isDefault: true }] };
  const entries = {
    [nodeKey(name)]: { name, address: '127.0.0.1', zone: name },
    [instanceKey(name, name)]: { ...listening, node: name, zone: name, tags: [name], checks: [check] },
  };
  const stored = Object.entries(entries).map(([key, value]) =>
    KeyValue.create({ key: Buffer.from(key), value: Buffer.from(JSON.stringify(value)), modRevision: 1 }),
  );
  catalog.load(layout, stored, 1);
  return catalog;
}

let catalog: Catalog | undefined;

/**
 * A catalog with one of everything. A filter that names a field which does not exist is refused with its help, because
 * an empty answer would hide the mistake until there is something to find. Throws a FilterProblem if the filter does
 * not fit the rows of this endpoint.
 */
function checkFilter(read: CatalogRead, filter: Filter | undefined): void {
  if (filter === undefined) return;
  catalog ??= sampleCatalog();
  answerTo(read, catalog, name, { ...readQuery({}), filter, datacenter: '' });
}
