// What the routes of keys, transactions and sessions share: waiting for a change, Consul's headers,
// and what clients get when the cluster refuses something or does not answer.

import type { Context } from 'koa';
import { isApiError } from '../../common/api/errors.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { KvChanges, Topic } from '../kv/kv-changes.ts';
import { TreeTooLargeError } from '../kv/kv-reads.ts';
import { KvLimitError } from '../kv/kv-store.ts';
import { TooManySessionsError } from '../kv/session-store.ts';
import type { CatalogPolls } from './catalog-routes.ts';
import { formatExactJson } from './kv-shapes.ts';
import { readQuery } from './read-query.ts';
import { Refusal } from './refusal.ts';

export interface Indexed<T> {
  readonly answer: T;
  readonly index: number;
}

export class KvWaits {
  readonly #changes: KvChanges;
  readonly #polls: CatalogPolls;
  #count = 0;

  constructor(changes: KvChanges, polls: CatalogPolls) {
    this.#changes = changes;
    this.#polls = polls;
  }

  /**
   * Reads, and if the client knows the answer already, waits for a change and reads again.
   * `modified` are the revisions at which the parts of the answer were written.
   */
  async answer<T extends { readonly revision: number }>(
    context: Context,
    topic: Topic,
    read: () => Promise<T>,
    modified: (answer: T) => readonly number[],
  ): Promise<Indexed<T>> {
    const { index: known, waitMs } = readQuery(context.query);
    let changedAt = 0;
    const key = `:kv:${this.#count++}`;
    const changed = (revision: number): void => {
      changedAt = revision;
      this.#polls.changed(key);
    };
    const ends = known === 0 ? [] : [this.#changes.subscribe(topic, changed)];
    try {
      let answer: T | undefined = await read();
      while (!this.#changes.follow(answer.revision)) answer = await read();
      const { revision } = answer;
      const index = this.#changes.indexOf(topic, revision, modified(answer));
      if (known === 0 || index > known) return { answer, index };
      let hasPulse = false;
      if (this.#changes.isEmptyTree(topic, modified(answer))) {
        const pulse = (): void => {
          hasPulse = true;
          this.#polls.changed(key);
        };
        ends.push(this.#changes.pulse.subscribe(pulse));
      }
      // Thousands of clients may wait, and values are large.
      answer = undefined;
      const client = new AbortController();
      context.res.once('close', () => client.abort());
      const isKnown = (): boolean => !hasPulse && changedAt <= revision;
      await this.#polls.wait({ key, waitMs, isKnown, signal: client.signal });
    } finally {
      for (const end of ends) end();
    }
    const answer = await read();
    const index = this.#changes.indexOf(topic, answer.revision, modified(answer));
    // Another agent may know of a later deletion. A greater index than the store's is a mistake.
    return { answer, index: Math.max(index, Math.min(known, answer.revision)) };
  }
}

export function setIndex(context: Context, index: number): void {
  context.set('X-Consul-Index', String(index));
  setContact(context);
}

/** Every answer is as new as the leader's. */
export function setContact(context: Context): void {
  context.set({ 'X-Consul-KnownLeader': 'true', 'X-Consul-LastContact': '0' });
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
    throw refusalFor(error);
  }
}

/** The same for keys and sessions. `node` is the name of this host, for the advice. */
export function askedKv<T>(node: string, ask: () => Promise<T>): Promise<T> {
  return asked(() =>
    ask().catch((error: unknown) => {
      if (!isApiError(error, 'permissionDenied')) throw error;
      const advice = `to allow it: rollcall auth setup --agent ${node} --kv`;
      throw new Refusal(403, `Permission denied: the agent's user may not use the key-value store; ${advice}`);
    }),
  );
}

function refusalFor(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  if (error instanceof KvLimitError || error instanceof TreeTooLargeError) return new Refusal(413, error.message);
  if (error instanceof TooManySessionsError) return new Refusal(429, error.message);
  return new Refusal(500, `the cluster did not carry out the request: ${messageOf(error)}`);
}
