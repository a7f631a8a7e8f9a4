// Adapter: requests to the HTTP API of a Consul. Each has a deadline and a limit on its size. Nothing is
// retried here.

import { type IncomingMessage, Agent as PlainAgent, request as plainRequest } from 'node:http';
import { Agent as TlsAgent, request as tlsRequest } from 'node:https';
import type { Clock } from '../runtime/clock.ts';
import { productVersion } from '../version.ts';
import { parseExactJson } from '../wire/api/json-scanner.ts';
import { type ConsulAnswer, type ConsulApi, ConsulError, type ConsulRequest, rollcallHeader } from './consul-api.ts';
import type { ConsulAccess } from './consul-options.ts';

const answerTimeoutMs = 30_000;
const answerCharsMax = 256 * 1024 * 1024;
/** Consul refuses more than 200 from one address. */
const connectionsMax = 32;
/** Consul adds up to a sixteenth to a wait. */
const waitSlack = 17 / 16;

export class ConsulClient implements ConsulApi {
  readonly #access: ConsulAccess;
  readonly #clock: Clock;
  readonly #agent: PlainAgent;

  constructor(access: ConsulAccess, clock: Clock) {
    const pool = { keepAlive: true, maxSockets: connectionsMax };
    this.#access = access;
    this.#clock = clock;
    this.#agent = access.url.protocol === 'https:' ? new TlsAgent({ ...pool, ...access.tls }) : new PlainAgent(pool);
  }

  async request({ after, body, isExact = false, method = 'GET', path, signal }: ConsulRequest): Promise<ConsulAnswer> {
    const { url } = this.#access;
    const token = this.#access.token();
    const wait = after && `${path.includes('?') ? '&' : '?'}index=${after.index}&wait=${after.waitMs}ms`;
    const request = (url.protocol === 'https:' ? tlsRequest : plainRequest)(url, {
      method,
      signal,
      path: `/v1/${path}${wait ?? ''}`,
      agent: this.#agent,
      headers: { 'user-agent': `rollcall/${productVersion}`, ...(token && { 'x-consul-token': token }) },
    });
    const timeoutMs = answerTimeoutMs + (after?.waitMs ?? 0) * waitSlack;
    let silence: Error | undefined;
    const timer = this.#clock.after(timeoutMs, () => {
      silence = new Error(`${url.host} has not answered within ${Math.round(timeoutMs / 1000)}s`);
      request.destroy(silence);
    });
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request.on('response', resolve).on('error', reject).end(JSON.stringify(body));
      });
      return answerOf(response, await textOf(response), isExact);
    } catch (error) {
      throw silence ?? error;
    } finally {
      timer.cancel();
    }
  }

  close(): void {
    this.#agent.destroy();
  }
}

function answerOf({ headers, statusCode = 0 }: IncomingMessage, text: string, isExact: boolean): ConsulAnswer {
  if (headers[rollcallHeader.toLowerCase()] !== undefined) throw new Error('this is a host of Rollcall, not Consul');
  const isFiltered = headers['x-consul-results-filtered-by-acls'] === 'true';
  if (statusCode !== 200) throw new ConsulError(statusCode, text, isFiltered);
  const value = parsed(text, isExact ? parseExactJson : JSON.parse);
  return { value, chars: text.length, index: Number(headers['x-consul-index']) || 0, isFiltered };
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk;
    if (text.length > answerCharsMax) throw new Error(`an answer has more than ${answerCharsMax} characters`);
  }
  return text;
}

function parsed(text: string, parse: (text: string) => unknown): unknown {
  try {
    return text === '' ? undefined : parse(text);
  } catch {
    throw new Error('the answer is not JSON, so it is not that of Consul');
  }
}
