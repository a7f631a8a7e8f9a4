// What a client's `?consistent` and `?max_stale` ask of the host's copy of the registry, and the
// headers that say how old an answer is. Each datacenter knows its own age (common/client/watch/view-age.ts).

import type { Context } from 'koa';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Source } from '../../registry/catalog/source.ts';
import type { SelectedTier } from '../../registry/resolve/choice.ts';
import { Refusal } from '../refusal.ts';
import type { ReadQuery } from './read-query.ts';

/** The longest time that Consul's Go client can hold. It stands for an age that is not known. */
const lastContactMsMax = 9_223_372_036_854;

/** A datacenter from which an answer is made. */
export interface Basis {
  readonly source: Pick<Source, 'name' | 'ageMs' | 'confirm'>;
  /** The service whose instances the answer has, if it is about one. */
  readonly service?: string | undefined;
}

export interface DatedRead {
  /** May change with what a confirmation brings. */
  bases(): readonly Basis[];
  /** Reads what the answer needs and the host lacks. */
  prepare(): Promise<void>;
}

/** The age of the answer to one request. */
export class ReadAge {
  readonly #read: DatedRead;
  readonly #confirmed = new Set<string>();

  constructor(read: DatedRead) {
    this.#read = read;
  }

  /** 0 if the answer has everything that was acknowledged before the request. */
  get ageMs(): number {
    return Math.max(0, ...this.#unconfirmed().map(({ service, source }) => source.ageMs(service)));
  }

  /** Asks the cluster only if the answer may be older than the client accepts. Rejects with a Refusal. */
  async limit({ ageMsMax }: Pick<ReadQuery, 'ageMsMax'>): Promise<void> {
    while (Number.isFinite(ageMsMax)) {
      const old = this.#unconfirmed().filter(({ service, source }) => source.ageMs(service) >= ageMsMax);
      if (old.length === 0) return;
      await Promise.all(old.map(({ service, source }) => source.confirm(service))).catch(refuseUnconfirmed);
      for (const basis of old) this.#confirmed.add(keyOf(basis));
      await this.#read.prepare();
    }
  }

  #unconfirmed(): readonly Basis[] {
    return this.#read.bases().filter((basis) => !this.#confirmed.has(keyOf(basis)));
  }
}

/** The chosen tier, and those that it was preferred to. One whose cluster is away was left for that reason. */
export function basesOf(chosen: SelectedTier, tiers: readonly SelectedTier[], service: string): readonly Basis[] {
  const nearer = tiers.slice(0, tiers.indexOf(chosen)).filter(({ place }) => place.source.freshness === 'live');
  return [...nearer, chosen].map(({ place: { source } }) => ({ source, service }));
}

/** Clients of Consul recognize its words. */
export function refuseUnconfirmed(error: unknown): never {
  throw new Refusal(500, `No cluster leader has confirmed that this host is up to date: ${messageOf(error)}`);
}

export function lastContactText(ageMs: number): string {
  return String(Math.min(Math.ceil(ageMs), lastContactMsMax));
}

export function contactHeaders(ageMs: number, hasLeader: boolean): Record<string, string> {
  return { 'X-Consul-KnownLeader': String(hasLeader), 'X-Consul-LastContact': lastContactText(ageMs) };
}

/** For clients that allow cached answers (`?cached`). As in Consul, `Age` is 0 while the cluster is in contact. */
export function cacheHeaders({ query }: Context, ageMs: number, hasLeader: boolean): Record<string, string> {
  if (query.cached === undefined) return {};
  return { 'X-Cache': 'HIT', Age: String(hasLeader ? 0 : Math.floor(Math.min(ageMs, lastContactMsMax) / 1000)) };
}

/** All that an answer from the registry says about its age. */
export function ageHeaders(
  context: Context,
  { consistency }: Pick<ReadQuery, 'consistency'>,
  { ageMs, lostForMs }: { readonly ageMs: number; readonly lostForMs: number },
): Record<string, string> {
  return {
    ...contactHeaders(ageMs, lostForMs === 0),
    'X-Consul-Effective-Consistency': consistency,
    ...cacheHeaders(context, ageMs, lostForMs === 0),
  };
}

function keyOf({ service, source }: Basis): string {
  return JSON.stringify([source.name, service]);
}
