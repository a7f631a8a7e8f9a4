// Clients that keep asking while processes are replaced, and the rule for which of their requests may fail
// (docs/reference/upgrading.md, "What clients notice of a restart"). rolling-site.ts says what they ask.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../common/runtime/error-text.ts';
import { eventually, Hopeless } from '../harness/eventually.ts';
import type { Scope } from '../harness/rollcall.ts';

const pauseMs = 200;
/** A step counts as served when each client has had this many answers. */
const answersMin = 3;

/** No restart excuses it: a process that is away says nothing, and one that runs says the truth. */
export class WrongAnswer extends Error {}

export interface Client {
  readonly name: string;
  /** The host that it asks. Without systemd, nothing listens there during a restart. */
  readonly host?: string;
  /** A write that is under way when a core node ends cannot be repeated, because it may have happened. */
  readonly writes?: boolean;
  /** Rejects unless request number `n` gets the right answer. */
  ask(n: number): Promise<void>;
}

export interface Restart {
  readonly name: string;
  readonly isCore: boolean;
}

export class SteadyClients {
  /** For each client, the numbers of its requests that succeeded. */
  readonly answered = new Map<Client, number[]>();
  /** The failures that no restart excuses. */
  readonly gaps: string[] = [];
  /** Each restart of a core node excuses one write of each client. */
  readonly #lostWrites = new Set<string>();
  readonly #loops: readonly Promise<void>[];
  readonly #restarts: Restart[] = [];
  #current: Restart | undefined;
  #isOver = false;

  constructor(t: Scope, clients: readonly Client[]) {
    this.#loops = clients.map((client) => this.#keepAsking(client));
    t.teardown(() => this.stop());
  }

  /** All clients but those of that host must be served between `stop` and `start`, and all of them afterwards. */
  async during(restart: Restart, steps: { stop(): Promise<void>; start(): Promise<void> }): Promise<void> {
    this.#restarts.push(restart);
    this.#current = restart;
    await steps.stop();
    await this.served(`without ${restart.name}`, restart.name);
    await steps.start();
    this.#current = undefined;
    await this.served(`with the new ${restart.name}`);
  }

  /** Waits for further answers to each client, except for those of `absentHost`. Rejects if there has been a gap. */
  async served(when: string, absentHost = ''): Promise<void> {
    const present = [...this.answered].filter(([{ host }]) => host !== absentHost);
    const goals = present.map(([{ name }, numbers]) => ({ name, numbers, goal: numbers.length + answersMin }));
    const waiting = (): string[] => goals.filter(({ numbers, goal }) => numbers.length < goal).map(({ name }) => name);
    await eventually(
      () => `${when}, answers for ${waiting().join(', ')}`,
      () => {
        if (this.gaps.length > 0) throw new Hopeless(`${when}, there are gaps:\n${this.gaps.slice(0, 10).join('\n')}`);
        return waiting().length === 0;
      },
    );
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  async #keepAsking(client: Client): Promise<void> {
    const numbers: number[] = [];
    this.answered.set(client, numbers);
    for (let n = 0; !this.#isOver; n++) {
      const first = this.#restarts.length - (this.#current === undefined ? 0 : 1);
      try {
        await client.ask(n);
        numbers.push(n);
      } catch (error) {
        const overlapping = this.#restarts.slice(first);
        const isExcused = !(error instanceof WrongAnswer) && overlapping.some((each) => this.#excuses(each, client));
        if (!isExcused) this.gaps.push(`${client.name}: ${messageOf(error)}`);
      }
      await sleep(pauseMs);
    }
  }

  #excuses({ name, isCore }: Restart, client: Client): boolean {
    if (!isCore) return client.host === name;
    const loss = `${client.name} at the restart of ${name}`;
    if (!client.writes || this.#lostWrites.has(loss)) return false;
    this.#lostWrites.add(loss);
    return true;
  }
}
