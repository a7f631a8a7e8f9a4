// The requests of the SDK to its agent. They never use a proxy, and never keep the program running.

import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';

export interface AgentOptions {
  /** `HOST:PORT`, a URL, or `unix:///path`. Default: CONSUL_HTTP_ADDR, ROLLCALL_RUN_AGENT, or else 127.0.0.1:8500. */
  readonly agent?: string;
  /** A token of the agent's API. Default: CONSUL_HTTP_TOKEN, or the file in CONSUL_HTTP_TOKEN_FILE. */
  readonly token?: string;
  /** Gets each problem that the SDK outlasts, once. Default: `process.emitWarning`. */
  readonly onProblem?: (problem: Error) => void;
}

/** The agent has answered, and will answer the same until somebody acts. */
export class AgentRefusal extends Error {
  override readonly name = 'AgentRefusal';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** For how long a program waits for an agent that is starting. */
export const patienceMs = 15_000;
/** The pause before a request that has failed is repeated. */
export const retryMs = 250;

export class AgentLink {
  readonly address: string;
  readonly #url: URL;
  readonly #socketPath: string | undefined;
  readonly #token: string;
  readonly #pool: http.Agent;
  readonly #onProblem: (problem: Error) => void;

  constructor({ agent, onProblem, token }: AgentOptions) {
    const { env } = process;
    const read = (path: string | undefined): string | undefined => (path ? readFileSync(path, 'utf8') : undefined);
    this.address = agent ?? (env.CONSUL_HTTP_ADDR || env.ROLLCALL_RUN_AGENT || '127.0.0.1:8500');
    this.#socketPath = this.address.startsWith('unix://') ? this.address.slice('unix://'.length) : undefined;
    const withScheme = this.address.includes('://')
      ? this.address
      : `http${env.CONSUL_HTTP_SSL === 'true' ? 's' : ''}://${this.address}`;
    this.#url = new URL(this.#socketPath === undefined ? withScheme : 'http://localhost');
    this.#token = token ?? (env.CONSUL_HTTP_TOKEN || (read(env.CONSUL_HTTP_TOKEN_FILE)?.trim() ?? ''));
    this.#onProblem = onProblem ?? (({ message }) => process.emitWarning(message, 'Rollcall'));
    this.#pool =
      this.#url.protocol === 'http:'
        ? new http.Agent({ keepAlive: true })
        : new https.Agent({
            keepAlive: true,
            ca: read(env.CONSUL_CACERT),
            cert: read(env.CONSUL_CLIENT_CERT),
            key: read(env.CONSUL_CLIENT_KEY),
          });
  }

  /** Resolves with the parsed body. Rejects with an AgentRefusal, or with another error if a repeat may succeed. */
  async ask(method: string, path: string, { body, signal, timeoutMs }: Question): Promise<unknown> {
    const headers = { 'user-agent': 'rollcall-sdk', ...(this.#token && { 'x-consul-token': this.#token }) };
    const signals = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(signal ? [signal] : [])]);
    const options = { method, path, headers, agent: this.#pool, socketPath: this.#socketPath, signal: signals };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = (this.#url.protocol === 'http:' ? http : https).request(this.#url, options, resolve);
      request.on('socket', (socket) => socket.unref()).on('error', reject);
      request.end(JSON.stringify(body));
    });
    const [status, answer] = [response.statusCode ?? 0, (await text(response)).trim()];
    if (status === 200) return answer === '' ? undefined : JSON.parse(answer);
    const reason = status === 404 ? 'it is not an agent of Rollcall' : answer.slice(0, 300);
    const mayPass = (status >= 500 && !answer.startsWith('No path to datacenter')) || status === 408 || status === 429;
    if (mayPass) throw new Error(reason);
    throw new AgentRefusal(status, `the agent at ${this.address} refuses it: ${reason}`);
  }

  /** `subject` is what has failed. */
  explain(subject: string, error: unknown): Error {
    const { message } = error as Error;
    if (error instanceof AgentRefusal) return new AgentRefusal(error.status, `${subject}: ${message}`);
    return new Error(`${subject}: the agent at ${this.address} does not serve: ${message}`, { cause: error });
  }

  complain(problem: Error): void {
    this.#onProblem(problem);
  }
}

interface Question {
  readonly timeoutMs: number;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** Settles like `work`, and keeps the program running until then. */
export async function awaited<T>(work: Promise<T>): Promise<T> {
  using _ = setInterval(() => {}, 60_000);
  return await work;
}
