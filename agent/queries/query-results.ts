// Executes a prepared query for a client of the API, and gives the result Consul's form.

import { isIP } from 'node:net';
import type { Context } from 'koa';
import { toSee } from '../../access/acl/sight.ts';
import { unmappedAddress } from '../../common/host/address-octets.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import type { Source } from '../../registry/catalog/source.ts';
import { type Execution, executionOf } from '../../registry/queries/execution.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { tagShareOf } from '../../registry/records/routing/split.ts';
import type { SelectedTier } from '../../registry/resolve/choice.ts';
import { type Known, settled, type Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { narrowed } from '../../registry/resolve/selector.ts';
import { sharesOf } from '../../registry/resolve/shares.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { callerOf } from '../requests/caller.ts';
import { answerTo, catalogReads } from '../requests/catalog-reads.ts';
import { datacenterIn, refusalFor } from '../requests/other-datacenters.ts';
import { type Basis, basesOf, type DatedRead } from '../requests/read-age.ts';
import { first, readOption, readQuery } from '../requests/read-query.ts';
import { readNodes } from '../requests/read-sources.ts';
import type { ReadUses } from '../requests/read-uses.ts';
import { queryNotFound } from './query-changes.ts';
import type { Watched } from './query-waits.ts';

const healthRead = catalogReads.find(({ path }) => path === 'health/service')!;

interface Row {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: { readonly Tags: readonly string[] | null };
}

/** One request that names a query. */
export class AskedQuery implements Watched, DatedRead {
  readonly subject: string;
  readonly #registry: RegistryReader;
  readonly #resolver: Resolver;
  readonly #name: string;
  readonly #datacenter: string;
  readonly #context: Context;

  constructor(registry: RegistryReader, name: string, context: Context) {
    this.#registry = registry;
    this.#resolver = registry.resolver;
    this.#name = name;
    this.#datacenter = datacenterIn(context.query) || registry.resolver.home.datacenter;
    this.#context = context;
    this.subject = JSON.stringify([this.#datacenter, name, callerOf(context).stamp?.reader]);
  }

  /** Resolves when the definitions have been read, if they can be. */
  async readDefinitions(): Promise<void> {
    await this.#registry.ownChanges('routing');
    await settled((mayWait) => this.#resolver.list('routing', this.#datacenter, mayWait));
  }

  /** The same for the instances, and their nodes. */
  async prepare(): Promise<void> {
    await this.readDefinitions();
    const question = this.#found()?.question;
    if (question === undefined) return;
    const service = this.#resolver.serviceOf(question.service);
    await this.#registry.ownChanges({ service });
    const resolution = await this.#resolver.settle(question);
    if (resolution.kind === 'found') await readNodes(this.#resolver, resolution.tier.place.source, service);
  }

  /** The datacenter that has the definitions. Throws a Refusal. */
  origin(): Source {
    const listing = this.#resolver.list('routing', this.#datacenter, false);
    if (listing.kind === 'unavailable') throw refusalFor(listing.obstacle, this.#resolver);
    return listing.source;
  }

  bases(): readonly Basis[] {
    const origin = { source: this.origin() };
    const question = this.#found()?.question;
    if (question === undefined) return [origin];
    const resolution = this.#resolver.resolve(question, false);
    const tier = resolution.kind === 'found' ? resolution.tier : lastTried(resolution, this.#resolver);
    return [origin, ...basesOf(tier, resolution.tiers, this.#resolver.serviceOf(question.service))];
  }

  /** Throws a Refusal. */
  execution(): Execution {
    this.origin();
    const execution = this.#found();
    if (execution === undefined) throw queryNotFound();
    return execution;
  }

  /** Counts this request as a use of the query's service. */
  countIn(uses: ReadUses): void {
    const query = this.#found()?.question;
    if (query === undefined) return;
    uses.ofService({ query, resolution: this.#resolver.resolve(query, false) }, 'query').count(this.#context.req);
  }

  /** Differs whenever the explanation of the query may. */
  definitionState(): string {
    return JSON.stringify([this.#found()?.query, callerOf(this.#context).stamp?.rights]);
  }

  state(): string {
    const execution = this.#found();
    if (execution === undefined) return '';
    const { tiers } = this.#resolver.resolve(execution.question, false);
    const places = tiers.map(({ datacenter, isStale, label, place, selection }) => [
      datacenter,
      isStale,
      place.source.catalog.serviceRevision(label),
      selection.split,
    ]);
    return JSON.stringify([
      execution.query,
      places,
      callerOf(this.#context).executing(execution.query.Token).stamp?.rights,
    ]);
  }

  subscribe(listener: () => void): readonly (() => void)[] {
    const question = this.#found()?.question;
    if (question === undefined) return [];
    const { datacenter: own, failover = [], service } = question;
    return [own, ...failover].map((datacenter) => this.#resolver.subscribe({ service, datacenter }, listener));
  }

  /** Throws a Refusal. */
  result(random: Random): { readonly body: unknown; readonly lostForMs: number } {
    const context = this.#context;
    const limit = readLimit(first(context.query.limit));
    const isForMesh = readOption('connect', first(context.query.connect));
    const { query, question, targets } = this.execution();
    const caller = callerOf(context).executing(query.Token);
    const view = caller.view();
    const isSeen = (instance: Instance, place?: string): boolean =>
      !isForMesh && toSee(instance, place).every(view.sees);
    const resolution = this.#resolver.resolve(
      { ...question, selector: narrowed(question.selector, '', isSeen) },
      false,
    );
    const isFound = resolution.kind === 'found';
    const tier = isFound ? resolution.tier : lastTried(resolution, this.#resolver);
    const shuffled = rowsOf(tier, this.#resolver.serviceOf(question.service), random);
    const rows = tier.datacenter === this.#datacenter ? this.#nearestFirst(shuffled, query.Service.Near) : shuffled;
    if (view.hasHidden) caller.markFiltered(context);
    const body = {
      Service: query.Service.Service,
      Nodes: rows.slice(0, limit),
      DNS: query.DNS,
      Datacenter: tier.datacenter,
      Failovers: isFound ? targets.indexOf(tier.datacenter) + 1 : targets.length,
    };
    return { body, lostForMs: tier.place.source.lostForMs };
  }

  #found(): Execution | undefined {
    const [datacenter, name] = [this.#datacenter, this.#name];
    const listing = this.#resolver.list('routing', datacenter, false);
    return listing.kind === 'found' ? executionOf(this.#resolver, { ...listing, datacenter, name }) : undefined;
  }

  /** Nobody measures distances, so only the instances on that node move. */
  #nearestFirst(rows: readonly Row[], ofQuery: string): readonly Row[] {
    const { query, req } = this.#context;
    const near = first(query.near) || ofQuery;
    const named = near === '_agent' ? this.#resolver.node : near;
    const forwarded = String(req.headers['x-forwarded-for'] ?? '')
      .split(',')[0]!
      .trim();
    const client = unmappedAddress(isIP(forwarded) === 0 ? (req.socket.remoteAddress ?? '') : forwarded);
    const isNear = ({ Node }: Row): boolean =>
      near === '_ip' ? Node.Address === client : Node.Node.toLowerCase() === named.toLowerCase();
    return [...rows.filter(isNear), ...rows.filter((row) => !isNear(row))];
  }
}

/** As in Consul, it is an error only if the query's own datacenter cannot be read. Throws a Refusal. */
function lastTried(resolution: Known | Unavailable, resolver: Resolver): SelectedTier {
  const readable = resolution.tiers.filter((tier) => tier.obstacle() === undefined);
  const hasOwn = readable.length > 0 && readable[0] === resolution.tiers[0];
  if (resolution.kind === 'unavailable' && !hasOwn) throw refusalFor(resolution.obstacle, resolver);
  return readable.at(-1)!;
}

/** Those of `health/service`, shuffled. */
function rowsOf({ datacenter, place, selection }: SelectedTier, service: string, random: Random): readonly Row[] {
  const asked = { ...readQuery({}), datacenter, chosen: selection };
  const rows = [...(answerTo(healthRead, place.source.catalog, service, asked) as readonly Row[])];
  for (let at = rows.length - 1; at > 0; at--) {
    const other = random.below(at + 1);
    [rows[at], rows[other]] = [rows[other]!, rows[at]!];
  }
  return selection.split === undefined ? rows : drawnFirst(rows, selection, random);
}

/** Clients take the first row, so a tag of the split comes first as often as its share says. */
function drawnFirst(rows: readonly Row[], { serving, split = [] }: Selection, random: Random): readonly Row[] {
  let left = random.next();
  const drawn = sharesOf(serving, split).find(({ share }) => {
    left -= share;
    return left < 0;
  });
  const isDrawn = ({ Service }: Row): boolean =>
    (tagShareOf({ tags: Service.Tags ?? [] }, split)?.tag ?? '') === drawn?.tag;
  return [...rows.filter(isDrawn), ...rows.filter((row) => !isDrawn(row))];
}

/** Undefined for no limit. */
function readLimit(text: string | undefined): number | undefined {
  if (text && !/^-?\d{1,15}$/.test(text)) throw new Refusal(400, 'Bad limit: expected a whole number');
  return Number(text) > 0 ? Number(text) : undefined;
}
