// Adapter: sends a client's request to the Consul of --consul-forward, once. Each request has a
// connection of its own. Consul, or a balancer before it, may close an idle one just as we use it
// again, and nobody could tell whether a write on it was applied.

import { Agent, type ClientRequest, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { createSecureContext } from 'node:tls';
import type { ConsulTls } from '../../common/consul/consul-options.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageError } from '../../common/runtime/role.ts';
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
  readonly signal: AbortSignal;
}

export interface UpstreamOptions {
  readonly url: URL;
  readonly tls: ConsulTls;
  readonly clock: Clock;
  readonly log: Logger;
}

export class ConsulUpstream {
  readonly url: URL;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #agent: Agent;
  readonly #open = { blocking: 0, current: 0, other: 0 };
  #isFailing = false;

  /** Throws a UsageError. */
  constructor({ clock, log, tls, url }: UpstreamOptions) {
    this.url = url;
    this.#clock = clock;
    this.#log = log;
    this.#agent = url.protocol === 'https:' ? tlsAgent(tls) : new Agent({ keepAlive: false });
  }

  /** Resolves when the answer begins, whatever its status. Rejects with a Refusal. */
  async send({ body, headers, kind, method, signal, target }: UpstreamRequest): Promise<IncomingMessage> {
    if (this.#open[kind] >= forwardedMax[kind]) {
      throw new Refusal(429, `${forwardedMax[kind]} requests are already waiting for Consul at ${this.url.origin}`);
    }
    const length = body.length === 0 ? {} : { 'content-length': body.length };
    const agent = this.#agent;
    const sent = request(this.url, { agent, method, signal, path: target, headers: { ...headers, ...length } });
    this.#open[kind]++;
    sent.once('close', () => this.#open[kind]--);
    const progress = this.#limitTime(sent, kind);
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      sent.on('response', resolve).on('error', reject).end(body);
    }).catch((error: unknown) => {
      const outcome = progress.isConnected && method !== 'GET' ? '; it may have applied the request' : '';
      // For a name with several addresses, the error has only a code.
      const reason = messageOf(error) || (error as NodeJS.ErrnoException).code;
      const text = `Consul at ${this.url.origin} does not answer: ${reason}`;
      if (!signal.aborted) this.#failed(text);
      // After a 500, and no other status, Consul's Go client asks again before it gives up a lock.
      throw new Refusal(500, text + outcome);
    });
    if (answer.statusCode === loopStatus) {
      sent.destroy();
      const text = `--consul-forward ${this.url.origin} leads to a host of Rollcall, not to Consul`;
      this.#failed(text);
      throw new Refusal(502, text);
    }
    if (this.#isFailing) this.#log.info('Consul answers forwarded requests again');
    this.#isFailing = false;
    return answer;
  }

  #limitTime(sent: ClientRequest, kind: UpstreamRequest['kind']): { readonly isConnected: boolean } {
    const progress = { isConnected: false };
    const limit = (what: string, ms: number): Timer =>
      this.#clock.after(ms, () => sent.destroy(new Error(`no ${what} within ${ms / 1000}s`)));
    let timer = limit('connection', connectTimeoutMs);
    sent.once('socket', (socket) => {
      socket.once(this.url.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
        progress.isConnected = true;
        timer.cancel();
        if (kind === 'blocking') socket.setKeepAlive(true, probeAfterMs);
        else timer = limit('answer', answerTimeoutMs);
      });
    });
    sent.once('response', () => {
      timer.cancel();
      timer = limit('end of the answer', transferTimeoutMs);
    });
    sent.once('close', () => timer.cancel());
    return progress;
  }

  #failed(error: string): void {
    if (!this.#isFailing) this.#log.warn('requests for keys, sessions and events fail', { error });
    this.#isFailing = true;
  }
}

function tlsAgent(tls: ConsulTls): Agent {
  try {
    return new TlsAgent({ keepAlive: false, secureContext: createSecureContext(tls) });
  } catch (error) {
    throw new UsageError(`--consul-cert and --consul-key: expected a certificate and its key: ${messageOf(error)}`);
  }
}
