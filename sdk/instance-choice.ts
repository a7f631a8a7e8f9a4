// Chooses an instance of one name for each call, by the priorities and shares that the agent has decided. Pure, except
// for the time.

/** As in the agent's answer. */
export interface ListedInstance {
  /** Names it in reports. The addresses of one host name have the same. */
  readonly key: string;
  readonly hostPort: string;
  readonly priority: number;
  readonly share: number;
}

export interface Target {
  readonly key: string;
  readonly hostPort: string;
  /** The calls that are open. */
  calls: number;
  /** On the monotonic clock. Until then, the others are preferred. */
  pausedUntilMs: number;
  /** The length of that pause; 0 if the instance has answered since its last failure. */
  pauseMs: number;
}

/** The instances of one priority. */
interface Level {
  readonly targets: readonly Target[];
  /** The running sums of their shares. */
  readonly ends: readonly number[];
}

/** After a connection has failed. One call then tries the instance, and the pause doubles until it answers. */
const pausesMs = { first: 2_000, max: 30_000 } as const;
/** Steps of the golden ratio spread the calls evenly over any shares, without a random number. */
const step = (Math.sqrt(5) - 1) / 2;

export class InstanceChoice {
  #levels: readonly Level[] = [];
  /** Those of the list, and former ones with open calls. */
  #targets = new Map<string, Target>();
  #listed: ReadonlySet<string> = new Set();
  #position = Math.random();

  get isBusy(): boolean {
    return this.#targets.values().some(({ calls }) => calls > 0);
  }

  /** `instances` are in the order of their priorities. */
  replace(instances: readonly ListedInstance[]): void {
    const [before, targets] = [this.#targets, new Map(this.#targets.entries().filter(([, { calls }]) => calls > 0))];
    this.#levels = Array.from(Map.groupBy(instances, ({ priority }) => priority).values(), (level) => {
      let sum = 0;
      const targetOf = ({ hostPort, key }: ListedInstance): Target =>
        targets.getOrInsertComputed(
          `${key} ${hostPort}`,
          (id) => before.get(id) ?? { key, hostPort, calls: 0, pausedUntilMs: 0, pauseMs: 0 },
        );
      return { targets: level.map(targetOf), ends: level.map(({ share }) => (sum += share)) };
    });
    this.#targets = targets;
    this.#listed = new Set(instances.map(({ key }) => key));
  }

  /** One that has not been tried. A paused one is still better than none. */
  next(tried: readonly Target[]): Target | undefined {
    const nowMs = performance.now();
    const due = this.#among((target) => target.pausedUntilMs <= nowMs && !tried.includes(target));
    if (due?.pauseMs) this.pause(due, Math.min(2 * due.pauseMs, pausesMs.max));
    return due ?? this.#among((target) => !tried.includes(target));
  }

  pause(target: Target, ms: number = target.pauseMs || pausesMs.first): void {
    [target.pauseMs, target.pausedUntilMs] = [ms, performance.now() + ms];
  }

  resume(target: Target): void {
    target.pauseMs = target.pausedUntilMs = 0;
  }

  /** The open calls at the instances that have left the list, by key. */
  leftOpen(): [key: string, calls: number][] {
    const left = new Map<string, number>();
    for (const { calls, key } of this.#targets.values())
      if (calls > 0 && !this.#listed.has(key)) left.set(key, calls + (left.get(key) ?? 0));
    return [...left];
  }

  #among(isUsable: (target: Target) => boolean): Target | undefined {
    this.#position = (this.#position + step) % 1;
    for (const { ends, targets } of this.#levels) {
      const due = targets[indexAt(ends, this.#position)]!;
      if (isUsable(due)) return due;
      let sum = 0;
      const usable = ends.map((end, at) => (sum += isUsable(targets[at]!) ? end - (ends[at - 1] ?? 0) : 0));
      if (sum > 0) return targets[indexAt(usable, Math.random())];
    }
    return undefined;
  }
}

/** The first sum that exceeds this fraction of the last one. */
function indexAt(ends: readonly number[], fraction: number): number {
  const wanted = fraction * ends.at(-1)!;
  let [low, high] = [0, ends.length - 1];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ends[middle]! > wanted) high = middle;
    else low = middle + 1;
  }
  return low;
}
