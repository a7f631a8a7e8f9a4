// The cost of losing the leader. Three members have a light write load; their leader is killed (the
// others see its connections break), frozen (they see nothing) or stopped gracefully, and then
// restarted. Writers stay with the other two members, like a client that has left a dead endpoint.

import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { Cleanup } from '../cleanup.ts';
import { expectCount, openClient } from '../filling.ts';
import type { Member } from '../member.ts';
import { numberedKey } from '../numbered.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

/**
 * Interval between puts, which are sent to the writers' members in turn, whether or not earlier
 * ones have been answered.
 */
const putEveryMs = 5;
const steadyMs = 1_000;
const answeredWithinMs = 20_000;
/** After a graceful stop: how long an interruption may still begin. */
const aftermathMs = 1_500;
const putTimeoutMs = 15_000;
const counts = { kills: 20, freezes: 10, stops: 10 };
const quickCounts: typeof counts = { kills: 2, freezes: 1, stops: 1 };

interface Acknowledged {
  readonly sentMs: number;
  readonly atMs: number;
}

export const failover: Suite = {
  name: 'failover',
  title: `loss of the leader, three members, a put every ${putEveryMs} ms`,
  ceiling: false,
  roundsMax: 1,
  limitMs: 900_000,
  async run(run: Run): Promise<void> {
    const { kills, freezes, stops } = run.quick ? quickCounts : counts;
    const target = await Target.start(run.product, 3, run.cleanup);
    for (const { what, title, times } of [
      { what: 'kill', title: 'kill -9 to the next acknowledged write', times: kills },
      { what: 'freeze', title: 'SIGSTOP to the next acknowledged write', times: freezes },
      { what: 'stop', title: 'SIGTERM, longest time without an acknowledged write', times: stops },
    ] as const) {
      const outagesMs: number[] = [];
      for (let i = 0; i < times; i++) outagesMs.push(await lose(target, what, `${what}${i}/`));
      run.record(`${title}, ${times} times, median`, units.wholeMs, median(outagesMs));
      run.record(`${title}, ${times} times, worst`, units.wholeMs, Math.max(...outagesMs));
    }
  },
};

type Loss = 'kill' | 'freeze' | 'stop';

/** Removes the leader and brings it back; resolves with the duration of the interruption. */
async function lose(target: Target, loss: Loss, prefix: string): Promise<number> {
  const scope = new Cleanup();
  try {
    const leader = await target.leader();
    const writers = new Writers(target.others(leader), prefix, scope);
    await pause(steadyMs);
    if (writers.acknowledged.length === 0) throw new Error('no write was acknowledged before the leader was lost');
    const outageMs = await outage(leader, loss, writers);
    await writers.stop();
    if (!leader.running) await leader.start();
    await writers.holds(prefix);
    return outageMs;
  } finally {
    await scope.run();
  }
}

async function outage(leader: Member, loss: Loss, writers: Writers): Promise<number> {
  const lostMs = performance.now();
  if (loss === 'freeze') {
    leader.freeze();
    const outageMs = await writers.firstAfter(lostMs);
    leader.thaw();
    return outageMs;
  }
  const ended = leader.end(loss === 'kill' ? 'SIGKILL' : 'SIGTERM');
  // Only a leader that stops gracefully may continue to serve after the signal.
  const outageMs = loss === 'kill' ? await writers.firstAfter(lostMs) : undefined;
  await ended;
  return outageMs ?? writers.longestGap(lostMs, performance.now() + aftermathMs);
}

class Writers {
  readonly acknowledged: Acknowledged[] = [];
  readonly #clients;
  readonly #prefix: string;
  readonly #timer: NodeJS.Timeout;
  readonly #pending = new Set<Promise<void>>();
  #sent = 0;
  #unknown = 0;

  constructor(members: readonly Member[], prefix: string, cleanup: Cleanup) {
    this.#prefix = prefix;
    this.#clients = members.map(({ address }) => openClient(address, cleanup));
    this.#timer = setInterval(() => this.#put(), putEveryMs);
    cleanup.teardown(() => clearInterval(this.#timer));
  }

  #put(): void {
    const client = this.#clients[this.#sent % this.#clients.length]!;
    const sentMs = performance.now();
    const key = numberedKey(this.#prefix, this.#sent++);
    const request = PutRequest.create({ key, value: Buffer.from('v') });
    const pending: Promise<void> = client.unary(methods.put, request, { timeoutMs: putTimeoutMs }).then(
      () => void this.acknowledged.push({ sentMs, atMs: performance.now() }),
      // Writes that fail or time out around an election may or may not have been executed.
      () => void this.#unknown++,
    );
    this.#pending.add(pending);
    void pending.then(() => this.#pending.delete(pending));
  }

  /** The time from `ms` to the first acknowledgement of a write that was sent later. */
  async firstAfter(ms: number): Promise<number> {
    for (;;) {
      const first = this.acknowledged.find(({ sentMs }) => sentMs > ms);
      if (first !== undefined) return first.atMs - ms;
      if (performance.now() > ms + answeredWithinMs) throw new Error(`no write within ${answeredWithinMs} ms`);
      await pause(1);
    }
  }

  /**
   * The longest time between two acknowledgements, of which at least one is within [fromMs, toMs].
   */
  async longestGap(fromMs: number, toMs: number): Promise<number> {
    await pause(toMs - performance.now());
    // Waits for the end of a current interruption.
    await this.firstAfter(toMs);
    const times = this.acknowledged.map(({ atMs }) => atMs).sort((a, b) => a - b);
    let longest = 0;
    for (let i = 1; i < times.length; i++)
      if (times[i]! >= fromMs && times[i - 1]! <= toMs) longest = Math.max(longest, times[i]! - times[i - 1]!);
    return longest;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
  }

  /** Checks that no acknowledged write is lost. Writes with an unknown outcome may exist too. */
  async holds(prefix: string): Promise<void> {
    const least = this.acknowledged.length;
    await expectCount(this.#clients[0]!, prefix, { least, most: least + this.#unknown });
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.max(0, ms)));
}
