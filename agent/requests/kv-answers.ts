// What the routes of keys, transactions and sessions share: waiting for a change, Consul's headers,
// and what clients get when the cluster refuses something or does not answer.

import type { Context } from 'koa';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { type Reading, TreeTooLargeError } from '../../registry/kv/kv-reads.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import type { KvChanges, Topic } from '../kv/kv-changes.ts';
import { KvLimitError } from '../kv/kv-store.ts';
import { TooManySessionsError } from '../kv/session-store.ts';
import type { AcceptedAge, Aged, StaleReads } from '../kv/stale-reads.ts';
import { asRefusal, Refusal } from '../refusal.ts';
import { callerOf } from './caller.ts';
import { formatExactJson } from './kv-shapes.ts';
import { type CatalogPolls, unsureWaitMs } from './long-polls.ts';
import { first, readQuery } from './read-query.ts';

export interface KvRoutesOptions {
  readonly kv: ConsulKv;
  readonly polls: CatalogPolls;
  readonly bodies: BodyReader;
}

export interface Indexed<T> extends Aged<T> {
  readonly index: number;
}

export class KvWaits {
  readonly #changes: KvChanges;
  readonly #staleReads: StaleReads;
  readonly #polls: CatalogPolls;
  #count = 0;

  constructor({ changes, staleReads }: Pick<ConsulKv, 'changes' | 'staleReads'>, polls: CatalogPolls) {
    this.#changes = changes;
    this.#staleReads = staleReads;
    this.#polls = polls;
  }

  /**
   * Reads, and if the client knows the answer already, waits for a change and reads again.
   * `modified` are the revisions at which the parts of the answer were written. `isFiltered`: ACLs may leave
   * parts out, so the answer changes with the caller's rights.
   */
  async answer<T extends { readonly revision: number }>(
    context: Context,
    { isFiltered, ...topic }: Topic & { readonly isFiltered: boolean },
    read: (reading: Reading) => Promise<T>,
    modified: (answer: T) => readonly number[],
  ): Promise<Indexed<T>> {
    const { index: known, waitMs } = readQuery(context.query);
    const changes = this.#changes;
    const accepted = acceptedAge(context);
    const subject = `kv ${topic.isTree} ${topic.key}`;
    const withRights = (index: number, credible: number): number =>
      isFiltered ? callerOf(context).indexOf({ subject, index, known: credible }) : index;
    const rights = (): string | undefined => (isFiltered ? callerOf(context).stamp?.rights : undefined);
    const look = async (): Promise<Indexed<T> & { readonly isFollowed: boolean }> => {
      const heard = changes.revision;
      const aged = await this.#staleReads.read(read, accepted);
      const { revision } = aged.answer;
      // Only a cluster that has lost history answers with less than it has announced.
      if (aged.ageMs === 0 && revision < Math.min(heard, changes.revision)) changes.restart();
      const isFollowed = changes.follow(revision) && revision >= heard;
      const index = changes.indexOf(topic, revision, modified(aged.answer));
      return { ...aged, isFollowed, index: withRights(index, known <= revision ? known : 0) };
    };
    if (known === 0) return look();
    let changedAt = 0;
    const key = `:kv:${this.#count++}`;
    const changed = (revision: number): void => {
      changedAt = Math.max(changedAt, revision);
      this.#polls.changed(key);
    };
    const ends = [changes.subscribe(topic, changed)];
    try {
      const knownRights = rights();
      let before: Awaited<ReturnType<typeof look>> | undefined = await look();
      if (before.index > known) return before;
      const { revision } = before.answer;
      if (changes.isEmptyTree(topic, modified(before.answer))) {
        ends.push(changes.pulse.subscribe(() => changed(Number.POSITIVE_INFINITY)));
      }
      // An index beyond the store's is from another system, such as the Consul that had the keys before.
      const isOurs = before.index === known || (known <= revision && !changes.isDoubtful(known));
      const isSure = before.isFollowed && isOurs;
      // Thousands of clients may wait, and values are large.
      before = undefined;
      await this.#polls.wait({
        key,
        waitMs: isSure ? waitMs : Math.min(waitMs, unsureWaitMs),
        isKnown: () => changedAt <= revision && rights() === knownRights,
        signal: accepted.signal,
      });
    } finally {
      for (const end of ends) end();
    }
    const last = await look();
    // After a restore, only another index tells the client that the answer is another one.
    const isExact = !topic.isTree && modified(last.answer).length > 0;
    if (isExact || changes.isDoubtful(known)) return last;
    // Another agent may know of a later deletion. A greater index than the store's is a mistake.
    return { ...last, index: Math.max(last.index, Math.min(known, last.answer.revision)) };
  }
}

/** Aborted when the client has left. */
export function clientSignal({ res }: Context): AbortSignal {
  const client = new AbortController();
  if (res.closed) client.abort();
  else res.once('close', () => res.writableEnded || client.abort());
  return client.signal;
}

/** What `?stale` and `?max_stale` allow. */
export function acceptedAge(context: Context): AcceptedAge {
  const { query } = context;
  const isStale = readQuery(query).consistency === 'stale';
  const limitMs = query.stale === undefined ? parseDuration(first(query.max_stale) ?? '') : undefined;
  return { ageMsMax: isStale ? (limitMs ?? Number.POSITIVE_INFINITY) : 0, signal: clientSignal(context) };
}

export function setIndex(context: Context, index: number, ageMs = 0): void {
  context.set('X-Consul-Index', String(index));
  setContact(context, ageMs);
}

/** `ageMs` is 0 for an answer that is as new as the leader's. */
export function setContact(context: Context, ageMs = 0): void {
  context.set({ 'X-Consul-KnownLeader': String(ageMs === 0), 'X-Consul-LastContact': String(Math.ceil(ageMs)) });
}

export function answerJson(context: Context, value: unknown): void {
  context.type = 'application/json';
  context.body = formatExactJson(value, context.query.pretty === undefined ? 0 : 4);
}

/** Asks the cluster; its errors become refusals. */
export async function asked<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    throw refusalFor(asRefusal(error));
  }
}

/** The same for keys and sessions. `node` is the name of this host, for the advice. */
export function askedKv<T>(node: string, ask: () => Promise<T>): Promise<T> {
  return asked(() =>
    ask().catch((error: unknown) => {
      if (!isApiError(error, 'permissionDenied')) throw error;
      throw new Refusal(403, withoutKvRight(node));
    }),
  );
}

export function withoutKvRight(node: string): string {
  const advice = `to allow it: rollcall auth setup --agent ${node} --kv`;
  return `Permission denied: the agent's user may not use the key-value store; ${advice}`;
}

function refusalFor(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  if (error instanceof KvLimitError || error instanceof TreeTooLargeError) return new Refusal(413, error.message);
  if (error instanceof TooManySessionsError) return new Refusal(429, error.message);
  return new Refusal(500, `the cluster did not carry out the request: ${messageOf(error)}`);
}
