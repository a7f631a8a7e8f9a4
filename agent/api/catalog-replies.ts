// From a read of the catalog to its reply: waits as the client asks, and builds only what nobody has built yet.

import type { Context } from 'koa';
import type { Access } from '../../access/acl/access.ts';
import { tokenIn } from '../../access/acl/operations-sight.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { jsonBytes } from '../../common/runtime/json-out.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { zeroSharesText } from '../../registry/records/routing/split.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import { answerTo, serviceNamesIn, unchangedTest } from '../requests/catalog-reads.ts';
import { type CatalogPolls, unsureWaitMs } from '../requests/long-polls.ts';
import { datacenterIn, otherDatacenter } from '../requests/other-datacenters.ts';
import { ageHeaders, ReadAge } from '../requests/read-age.ts';
import { readOption } from '../requests/read-query.ts';
import {
  type Asked,
  type ReadSource,
  type ReadState,
  type RegistrySource,
  sourceOf,
} from '../requests/read-sources.ts';
import type { ReadUse, ReadUses } from '../requests/read-uses.ts';
import { RowTexts } from '../requests/row-texts.ts';
import { AnswerCache, type CachedAnswer } from './answer-cache.ts';

import { AnswerRests, WaitingReads } from './catalog-waits.ts';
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

export interface Reply {
  readonly answer: CachedAnswer;
  readonly headers: Readonly<Record<string, string>>;
  /** ACLs have left something out. */
  readonly isFiltered: boolean;
}

/** One request. */
interface Question extends Asked {
  readonly context: Context;
  readonly source: ReadSource;
  /** The datacenter that the client names, unless it is ours. */
  readonly other: string | undefined;
  readonly use: ReadUse | undefined;
  /** What the index is about. */
  readonly subject: string;
  /** The index of the answer from this state. */
  indexOf(state: ReadState): number;
}

export class CatalogReplies {
  readonly #options: CatalogRoutesOptions;
  readonly #waiting: WaitingReads;
  readonly #rests: AnswerRests;
  /** A large answer takes a tenth of a second. Heartbeats and checks go on between two of them. */
  readonly #turns: SharedTurns;
  readonly #texts = new RowTexts();
  readonly #caches = new WeakMap<Catalog, AnswerCache>();
  readonly #filtered = new WeakSet<CachedAnswer>();
  /** By token and URL: the replies that are being made for clients that have woken. */
  readonly #woken = new Map<string, Promise<Reply>>();

  constructor(options: CatalogRoutesOptions) {
    this.#options = options;
    this.#waiting = new WaitingReads(options.polls);
    this.#rests = new AnswerRests(options.clock);
    this.#turns = new SharedTurns(options.clock);
  }

  /** Undefined if the client has left. Rejects with a Refusal. */
  async to(context: Context, asked: Asked): Promise<Reply | undefined> {
    const { datacenter, hasForeignIndexes, registry, uses } = this.#options;
    const { name, query, read } = asked;
    const other = otherDatacenter(datacenterIn(context.query), datacenter);
    const source = sourceOf(registry, asked, usesPolicy(asked, other) ? undefined : (other ?? datacenter));
    await source.prepare();
    const use = uses && useOf(asked, source, { resolver: registry.resolver, uses });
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
    const indexOf = (state: ReadState): number => Math.max(indexNow(), keepsIndex ? credible(state) : 0);
    const question = { name, query, read, context, source, other, use, subject, indexOf };
    if (query.index > 0) {
      if (keepsIndex) indexNow(credible(source.state()));
      const waitMs = isUnsure ? Math.min(query.waitMs, unsureWaitMs) : query.waitMs;
      await this.#waiting.whileKnown({ ...source, index: indexNow }, { ...query, waitMs }, context);
      if (!context.writable) return undefined;
      // A confirmation serves only the requests that came before it.
      if (keepsIndex && !Number.isFinite(query.ageMsMax)) return this.#sharedReply(question);
    }
    return this.#whenReady(question, (age) => (context.writable ? this.#reply(question, age) : undefined));
  }

  /** Clients that wake together with the same request get the same reply. */
  #sharedReply(question: Question): Promise<Reply> {
    const { headers, url } = question.context.req;
    return this.#woken.getOrInsertComputed(JSON.stringify([tokenIn(headers), url]), (key) =>
      this.#whenReady(question, (age) => this.#reply(question, age)).finally(() => this.#woken.delete(key)),
    );
  }

  /** Calls `reply` within the share of a turn that it may take. */
  async #whenReady<T>(question: Question, reply: (age: ReadAge) => T): Promise<T> {
    const { context, query, source, subject } = question;
    if (query.index > 0) {
      await this.#rests.of(subject);
      // The answer may now need something else.
      await source.prepare();
    }
    const age = new ReadAge(source);
    await age.limit(query);
    const [view, state] = [callerOf(context).view(), source.state()];
    const isCached = this.#cacheOf(state.catalog).has(state.catalog.version, cacheKey(question, state, view));
    if (!isCached && !this.#turns.hasRoom()) await this.#turns.next();
    return reply(age);
  }

  #reply(question: Question, { ageMs }: ReadAge): Reply {
    const { context, query, read, source, subject } = question;
    const [view, state] = [callerOf(context).view(), source.state()];
    const { catalog, chosen, datacenter, lostForMs, name, split } = state;
    const headers = {
      'X-Consul-Index': String(question.indexOf(state)),
      ...ageHeaders(context, query, { ageMs, lostForMs }),
      'Content-Type': 'application/json; charset=utf-8',
    };
    const build = (): Buffer => {
      const whole = { ...query, datacenter, chosen: chosen?.selection, split, sees: view.sees };
      const isPlain = !query.pretty && query.filter === undefined;
      const text = isPlain ? read.text?.(catalog, name, whole, this.#texts) : undefined;
      return text === undefined ? jsonBytes(answerTo(read, catalog, name, whole), query.pretty) : Buffer.from(text);
    };
    const answer = this.#cacheOf(catalog).get(catalog.version, cacheKey(question, state, view), () =>
      query.index > 0 ? this.#rests.build(subject, build) : build(),
    );
    if (view.hasHidden) this.#filtered.add(answer);
    const reply = { answer, headers, isFiltered: this.#filtered.has(answer) };
    if (query.index === 0) this.#keepHot(question, state, reply);
    return reply;
  }

  #keepHot(question: Question, { catalog, lostForMs, name: meant }: ReadState, reply: Reply): void {
    const { clock, hot, registry } = this.#options;
    const { context, name, other, query, read, source, subject, use } = question;
    const isShared = other === undefined && source.hasRevisions && lostForMs === 0 && !reply.isFiltered;
    // A host that follows only some services learns that an absent one has come only when it is asked again.
    if (!isShared || !source.isWatched() || Number.isFinite(query.ageMsMax)) return;
    // The test of a hot answer looks at one name, so that of an alias has none.
    const services = meant === name ? serviceNamesIn(catalog, read, name) : [];
    if (services?.length === 0) return;
    const service = source.question?.service;
    hot.add(context.req.url ?? '', catalog, {
      answer: reply.answer,
      services,
      use,
      ageMs: () => registry.resolver.status.ageMs(service),
      read: { subject, index: source.index() },
      headers: { ...reply.headers, 'X-Consul-Index': String(source.index()), Vary: 'Accept-Encoding' },
      unchangedTest() {
        const [test, untilMs] = [unchangedTest(catalog, read, name), clock.monotonicMs() + hotMsMax];
        return test && (() => clock.monotonicMs() < untilMs && test());
      },
    });
  }

  #cacheOf(catalog: Catalog): AnswerCache {
    return this.#caches.getOrInsertComputed(catalog, () => new AnswerCache());
  }
}

/** Everything that the text depends on, except the catalog. */
function cacheKey({ context, name, query, read }: Question, state: ReadState, view: Access): string {
  const { near, nodeMeta, passing, peer, pretty, tags } = query;
  const asked = JSON.stringify([read.path, name, passing, tags, nodeMeta, near, peer, context.query.filter, pretty]);
  const seesAll = view.mode === 'off' || view.rules?.showsAll(state.datacenter);
  const reader = seesAll ? '' : `${view.mode} ${view.rules?.digest}`;
  return `${reader} ${state.chosen?.key ?? ''} ${zeroSharesText(state.split ?? [])} ${asked} ${state.name}`;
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
