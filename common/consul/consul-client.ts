// Requests to the HTTP API of a Consul. Nothing is retried here.

import type { Agent } from 'node:http';
import { connectionPool, fetchText } from '../http/send-request.ts';
import type { Clock } from '../runtime/clock.ts';
import { productVersion } from '../version.ts';
import { parseExactJson } from '../wire/api/exact-json.ts';
import { type ConsulAnswer, type ConsulApi, ConsulError, type ConsulRequest, rollcallHeader } from './consul-api.ts';
import type { ConsulAccess } from './consul-options.ts';

const answerTimeoutMs = 30_000;
const answerBytesMax = 256 * 1024 * 1024;
/** Consul refuses more than 200 from one address. */
const connectionsMax = 32;
/** Consul adds up to a sixteenth to a wait. */
const waitSlack = 17 / 16;

export class ConsulClient implements ConsulApi {
  readonly #access: ConsulAccess;
  readonly #clock: Clock;
  readonly #pool: Agent;

  constructor(access: ConsulAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
    this.#pool = connectionPool(access, connectionsMax);
  }

  async request({ after, body, isExact = false, method = 'GET', path, signal }: ConsulRequest): Promise<ConsulAnswer> {
    const token = this.#access.token();
    const wait = after && `${path.includes('?') ? '&' : '?'}index=${after.index}&wait=${after.waitMs}ms`;
    const { headers, retryAfterMs, status, text } = await fetchText({
      ...this.#access,
      method,
      signal,
      target: `/v1/${path}${wait ?? ''}`,
      headers: { 'user-agent': `rollcall/${productVersion}`, ...(token && { 'x-consul-token': token }) },
      body: JSON.stringify(body),
      timeoutMs: answerTimeoutMs + (after?.waitMs ?? 0) * waitSlack,
      bytesMax: answerBytesMax,
      pool: this.#pool,
      clock: this.#clock,
    });
    if (headers[rollcallHeader.toLowerCase()] !== undefined) throw new Error('this is a host of Rollcall, not Consul');
    const isFiltered = headers['x-consul-results-filtered-by-acls'] === 'true';
    const index = Number(headers['x-consul-index']) || 0;
    if (status !== 200) throw new ConsulError(status, text, isFiltered, retryAfterMs, index);
    const value = parsed(text, isExact ? parseExactJson : JSON.parse);
    return { value, chars: text.length, index, isFiltered };
  }

  close(): void {
    this.#pool.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function parsed(text: string, parse: (text: string) => unknown): unknown {
  try {
    return text === '' ? undefined : parse(text);
  } catch {
    throw new Error('the answer is not JSON, so it is not that of Consul');
  }
}
