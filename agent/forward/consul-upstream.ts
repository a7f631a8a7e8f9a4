// Sends a client's request to the Consul of --consul-forward, once. Each request has a
// connection of its own. Consul, or a balancer before it, may close an idle one just as we use it
// again, and nobody could tell whether a write on it was applied.

import type { IncomingHttpHeaders } from 'node:http';
import { type HttpResponse, sendRequest } from '../../common/http/send-request.ts';
import type { Logger } from '../../common/log.ts';
import { processDescriptors } from '../../common/port/listener/descriptor-limit.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import type { ClientTls } from '../../common/tls/client-tls.ts';
import { Refusal } from '../refusal.ts';
import { loopStatus } from './forwarded-message.ts';

const connectTimeoutMs = 5_000;
const answerTimeoutMs = 30_000;
const transferTimeoutMs = 120_000;
/** A lock holder learns from its blocking query that the machine of Consul is gone. */
const probeAfterMs = 5_000;
/**
 * Separate limits, so that watches never keep a session from being renewed. `current`: the read that
 * ends a blocking query early, which all of them may need at once.
 */
export const forwardedMax = { blocking: 4096, current: 4096, other: 256 } as const;

export interface UpstreamRequest {
  readonly method: string;
  /** Path and query, encoded. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** For a blocking query, the caller limits the time until the answer begins. */
  readonly kind: keyof typeof forwardedMax;
  readonly holder: Holder;
  readonly signal: AbortSignal;
}

export interface UpstreamOptions {
  readonly url: URL;
  readonly tls: ClientTls;
  readonly clock: Clock;
  readonly log: Logger;
  readonly limitList?: LimitList | undefined;
}

export class ConsulUpstream {
  readonly url: URL;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #tls: ClientTls;
  readonly #open = {
    blocking: new FairShare({ name: 'forwarded waits', max: forwardedMax.blocking }),
    current: new FairShare({ name: 'reads after forwarded waits', max: forwardedMax.current }),
    other: new FairShare({ name: 'forwarded requests', max: forwardedMax.other }),
  };
  readonly #descriptors = processDescriptors.account('requests to Consul');
  #isFailing = false;

  constructor({ clock, limitList, log, tls, url }: UpstreamOptions) {
    this.url = url;
    this.#clock = clock;
    this.#log = log;
    this.#tls = tls;
    for (const share of Object.values(this.#open)) limitList?.add(share);
  }

  /** Resolves when the answer begins, whatever its status. Rejects with a Refusal. */
  async send({ body, headers, holder, kind, method, signal, target }: UpstreamRequest): Promise<HttpResponse> {
    const release = this.#descriptors.take(holder, this.#open[kind]);
    if (release === undefined) {
      throw new Refusal(429, `${this.#open[kind].used} requests are already waiting for Consul at ${this.url.origin}`);
    }
    let isConnected = false;
    const response = await sendRequest({
      url: this.url,
      tls: this.#tls,
      clock: this.#clock,
      method,
      target,
      headers,
      body,
      signal,
      connectMs: connectTimeoutMs,
      timeoutMs: kind === 'blocking' ? Number.POSITIVE_INFINITY : answerTimeoutMs,
      bodyMs: transferTimeoutMs,
      onConnected: (socket) => {
        isConnected = true;
        if (kind === 'blocking') socket.setKeepAlive(true, probeAfterMs);
      },
    }).catch((error: unknown) => {
      release();
      const outcome = isConnected && method !== 'GET' ? '; it may have applied the request' : '';
      const text = `Consul at ${this.url.origin} does not answer: ${messageOf(error)}`;
      if (!signal.aborted) this.#failed(text);
      // After a 500, and no other status, Consul's Go client asks again before it gives up a lock.
      throw new Refusal(500, text + outcome);
    });
    const { body: answer } = response;
    answer.socket.once('close', release);
    if (answer.statusCode === loopStatus) {
      answer.destroy();
      const text = `--consul-forward ${this.url.origin} leads to a host of Rollcall, not to Consul`;
      this.#failed(text);
      throw new Refusal(502, text);
    }
    if (this.#isFailing) this.#log.info('Consul answers forwarded requests again');
    this.#isFailing = false;
    return response;
  }

  #failed(error: string): void {
    if (!this.#isFailing) this.#log.warn('requests for keys, sessions and events fail', { error });
    this.#isFailing = true;
  }
}
