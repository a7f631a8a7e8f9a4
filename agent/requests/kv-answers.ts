// What the routes of keys, transactions and sessions share: Consul's headers, and what clients get when
// the cluster refuses something or does not answer. kv-waits.ts has the waiting.

import type { Context } from 'koa';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { jsonText } from '../../common/runtime/json-out.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { TreeTooLargeError } from '../../registry/kv/kv-reads.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import { KvLimitError } from '../kv/kv-store.ts';
import { TooManySessionsError } from '../kv/session-limit.ts';
import type { AcceptedAge } from '../kv/stale-reads.ts';
import { asRefusal, Refusal } from '../refusal.ts';
import type { CatalogPolls } from './long-polls.ts';
import { contactHeaders } from './read-age.ts';
import { readQuery } from './read-query.ts';

export interface KvRoutesOptions {
  readonly kv: ConsulKv;
  readonly polls: CatalogPolls;
  readonly bodies: BodyReader;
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
  const { ageMsMax, consistency } = readQuery(context.query);
  return { ageMsMax: consistency === 'stale' ? ageMsMax : 0, signal: clientSignal(context) };
}

/** `ageMs` is 0 for an answer that is as new as the leader's. */
export function setIndex(context: Context, index: number, ageMs = 0, hasLeader = ageMs === 0): void {
  context.set({ 'X-Consul-Index': String(index), ...contactHeaders(ageMs, hasLeader) });
}

export function answerJson(context: Context, value: unknown): void {
  context.type = 'application/json';
  context.body = jsonText(value, context.query.pretty !== undefined);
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
