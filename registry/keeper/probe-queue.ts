// Probes held instances again and again, a limited number at a time, and reports those that no
// longer accept connections, or that fail their checks. Hundreds of them are reported in groups.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { HoldCheck } from '../records/instances/hold-terms.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { Reach } from './tcp-reach.ts';

/** More wait for their turn. */
const runningMax = 400;
const periodMs = 3_000;
/** How long a finding may wait for others. */
const groupingMs = 20;
/** The end of a hold is final, so a single failure of a check is never enough. */
const fallMin = 2;

export type ProbeTarget = Pick<Instance, 'address' | 'port' | 'holdChecks'>;

/** Both never reject. */
export interface Probes {
  readonly reach: (address: string, port: number) => Promise<Reach>;
  readonly failsCheck: (address: string, check: HoldCheck) => Promise<boolean>;
}

export interface ProbeQueueOptions extends Probes {
  readonly clock: Clock;
  /** `why` is for the journal. */
  readonly onDead: (names: readonly string[], why: string) => void;
}

interface Finding {
  readonly reach: Reach;
  readonly failed: readonly HoldCheck[];
}

interface Followed {
  readonly target: ProbeTarget;
  /** The checks that failed the last time, and how often in a row. */
  failures: ReadonlyMap<HoldCheck, number>;
  timer?: Timer;
}

export class ProbeQueue {
  readonly #options: ProbeQueueOptions;
  readonly #followed = new Map<string, Followed>();
  readonly #waiting: (() => Promise<void>)[] = [];
  #running = 0;
  /** By reason. */
  readonly #dead = new Map<string, string[]>();
  #report: Timer | undefined;

  constructor(options: ProbeQueueOptions) {
    this.#options = options;
  }

  /** Probes it at once, and then every few seconds. */
  add(name: string, target: ProbeTarget): void {
    const followed = { target, failures: new Map() };
    this.#followed.set(name, followed);
    this.#follow(name, followed);
  }

  /** Probes it a single time. */
  isFit(target: ProbeTarget): Promise<boolean> {
    return new Promise((resolve) =>
      this.#inTurn(async () => {
        const { reach, failed } = await this.#probe(target);
        resolve(reach === 'alive' && failed.length === 0);
      }),
    );
  }

  remove(name: string): void {
    this.#followed.get(name)?.timer?.cancel();
    this.#followed.delete(name);
  }

  clear(): void {
    for (const name of [...this.#followed.keys()]) this.remove(name);
    this.#report?.cancel();
    this.#report = undefined;
    this.#dead.clear();
  }

  #inTurn(task: () => Promise<void>): void {
    this.#waiting.push(task);
    if (this.#running < runningMax) void this.#work();
  }

  async #work(): Promise<void> {
    this.#running++;
    while (this.#waiting.length > 0) await this.#waiting.shift()!();
    this.#running--;
  }

  async #probe({ address, port, holdChecks = [] }: ProbeTarget): Promise<Finding> {
    const reach = await this.#options.reach(address, port);
    const failed: HoldCheck[] = [];
    for (const check of reach === 'alive' ? holdChecks : []) {
      if (await this.#options.failsCheck(address, check)) failed.push(check);
    }
    return { reach, failed };
  }

  #follow(name: string, followed: Followed): void {
    this.#inTurn(async () => {
      if (this.#followed.get(name) !== followed) return;
      const { reach, failed } = await this.#probe(followed.target);
      if (this.#followed.get(name) !== followed) return;
      followed.failures = new Map(failed.map((check) => [check, (followed.failures.get(check) ?? 0) + 1]));
      const isFailing = [...followed.failures].some(([{ fall }, count]) => count >= Math.max(fallMin, fall));
      if (reach === 'dead') this.#end(name, 'it accepts no connections');
      else if (isFailing) this.#end(name, 'it fails its check');
      else followed.timer = this.#options.clock.after(periodMs, () => this.#follow(name, followed));
    });
  }

  #end(name: string, why: string): void {
    const { clock, onDead } = this.#options;
    this.remove(name);
    this.#dead.getOrInsert(why, []).push(name);
    this.#report ??= clock.after(groupingMs, () => {
      this.#report = undefined;
      for (const [reason, names] of this.#dead) onDead(names, reason);
      this.#dead.clear();
    });
  }
}
