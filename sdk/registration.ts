// Keeps one instance registered while its program lives. It repeats one complete report, as `rollcall run` does, so
// an agent that restarts needs no steps of its own, and the instance of a killed program leaves by itself.

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AgentLink, type AgentOptions, AgentRefusal, awaited, patienceMs, retryMs } from './agent-link.ts';

/** The keys of a definition file. */
export interface ServiceDefinition {
  readonly service: string;
  readonly port?: number;
  readonly id?: string;
  /** Default: that of the agent's host, or that of this program if it runs on another machine. */
  readonly address?: string;
  readonly protocol?: string;
  readonly tags?: readonly string[];
  readonly meta?: Readonly<Record<string, string>>;
  readonly weight?: number;
  readonly priority?: number;
  readonly zone?: string;
  /** The agent runs them. Default: a check of the port. */
  readonly checks?: readonly CheckDefinition[];
}

export type CheckDefinition = ({ readonly http: string } | { readonly tcp: string } | { readonly grpc: string }) & {
  /** A duration, such as `5s`. */
  readonly interval?: string;
  readonly timeout?: string;
  readonly rise?: number;
  readonly fall?: number;
};

export interface RegisterOptions extends AgentOptions {
  /** For how long the instance goes on serving after it has left the answers. Default: 5000, the TTL of DNS answers. */
  readonly drainMs?: number;
}

export interface Registration extends AsyncDisposable {
  readonly id: string;
  /** Drains the instance, and then deregisters it. Close the server afterwards. Never rejects. */
  close(): Promise<void>;
}

interface Answer {
  readonly id: string;
  readonly standing: { readonly kind: 'pending' | 'refused' | 'registered'; readonly problem?: string };
}

const ttl = '15s';
const reportEveryMs = 3_000;
const timeoutMs = 5_000;

/** The service that this program has registered first. */
export let ownService: string | undefined;

/** Resolves when the agent has the instance. Rejects if it refuses the instance, or does not answer for 15 s. */
export async function register(definition: ServiceDefinition, options: RegisterOptions = {}): Promise<Registration> {
  const reporter = new Reporter(definition, new AgentLink(options));
  const id = await awaited(reporter.start());
  ownService ??= definition.service;
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= awaited(reporter.end(options.drainMs ?? 5_000)));
  return { id, close, [Symbol.asyncDispose]: close };
}

class Reporter {
  readonly #definition: ServiceDefinition;
  readonly #link: AgentLink;
  readonly #path = `/run/${randomBytes(8).toString('hex')}`;
  #state: 'first' | 'registered' | 'draining' = 'first';
  #timer: NodeJS.Timeout | undefined;
  /** One report is sent at a time, so that none overtakes the drain or the removal. */
  #sending: Promise<unknown> = Promise.resolve();
  #problem: string | undefined;

  constructor(definition: ServiceDefinition, link: AgentLink) {
    const { checks, port, protocol } = definition;
    const ofPort = port === undefined || protocol === 'udp' ? [] : [{ tcp: `:${port}`, interval: '5s' }];
    this.#definition = { ...definition, checks: checks ?? ofPort };
    this.#link = link;
  }

  /** Resolves with the id of the instance. */
  async start(): Promise<string> {
    const { id } = await this.#insist().catch(async (error: unknown) => {
      if (error instanceof AgentRefusal) await this.#remove();
      throw this.#link.explain(`cannot register ${this.#definition.service}`, error);
    });
    this.#state = 'registered';
    this.#repeat(reportEveryMs);
    return id;
  }

  async end(drainMs: number): Promise<void> {
    this.#state = 'draining';
    // While the agent restarts, clients still get the instance. So the wait begins when the agent knows.
    await this.#insist().catch((error: unknown) => this.#complain(error));
    await sleep(drainMs);
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#sending;
    await this.#remove();
  }

  /** Reports until the agent answers. */
  async #insist(): Promise<Answer> {
    for (const endMs = performance.now() + patienceMs; ; await sleep(retryMs)) {
      try {
        return await this.#report();
      } catch (error) {
        if (error instanceof AgentRefusal || performance.now() >= endMs) throw error;
      }
    }
  }

  #repeat(ms: number): void {
    const again = (next: number): void => void (this.#timer && this.#repeat(next));
    const onFailure = (error: unknown): void => {
      this.#complain(error);
      again(error instanceof AgentRefusal ? reportEveryMs : retryMs);
    };
    this.#timer = setTimeout(() => this.#report().then(() => again(reportEveryMs), onFailure), ms).unref();
  }

  #report(): Promise<Answer> {
    const sent = this.#sending.then(async () => {
      const [isFirst, isDraining] = [this.#state === 'first', this.#state === 'draining'];
      const body = { service: this.#definition, ttl, isFirst, isDraining };
      const answer = (await this.#link.ask('PUT', this.#path, { body, timeoutMs })) as Answer;
      if (answer.standing.kind === 'refused') throw new AgentRefusal(403, answer.standing.problem ?? '');
      this.#problem = undefined;
      return answer;
    });
    this.#sending = sent.catch(() => {}); // The caller gets the error.
    return sent;
  }

  /** If this fails, the agent removes the instance a minute after the last report. */
  async #remove(): Promise<void> {
    await this.#link.ask('DELETE', this.#path, { timeoutMs }).catch((error: unknown) => {
      if (this.#state !== 'first') this.#complain(error);
    });
  }

  #complain(error: unknown): void {
    const kind = error instanceof AgentRefusal ? error.message : 'no answer';
    if (kind !== this.#problem)
      this.#link.complain(this.#link.explain(`cannot report ${this.#definition.service}`, error));
    this.#problem = kind;
  }
}
