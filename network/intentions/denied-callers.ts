// The refused callers that one host has seen within a day. A flood fills only the room of its own
// service, and is then counted as one entry.

import { assert } from '../../common/runtime/assert.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { type DeniedCaller, deniedKeptMs } from '../../registry/records/intentions/guard-records.ts';
import type { GuardedContainer } from './callers.ts';

const perServiceMax = 100;
/** Beyond this total, each service still gets a few. */
const totalMax = 400;
const perServiceMin = 5;
/** A container may call this much before or after the host has learned of it. */
const arrivalMs = 5_000;
const arrivalsMax = 2_000;
const coarseMs = 10 * 60_000;

export class DeniedCallers {
  readonly #log: ThrottledLog;
  /** By service, and then by `idOf`. */
  readonly #byService = new Map<string, Map<string, DeniedCaller>>();
  readonly #containers = new NewContainers();
  /** The entries of all services. */
  #total = 0;

  constructor({ clock, log }: TaskEnvironment) {
    this.#log = new ThrottledLog(log, clock, { burst: 10, perSecond: 0.1 });
  }

  get all(): DeniedCaller[] {
    return [...this.#byService.values()].flatMap((seen) => [...seen.values()]);
  }

  /** With times that rarely change, for the disk. */
  get coarse(): DeniedCaller[] {
    return this.all.map((denial) => ({ ...denial, lastMs: denial.lastMs - (denial.lastMs % coarseMs) }));
  }

  setContainers(containers: readonly GuardedContainer[], nowMs: number): void {
    if (this.#containers.update(containers, nowMs)) this.restore(this.all);
  }

  /** Takes over what an earlier process has saved or reported. */
  restore(denials: readonly DeniedCaller[]): void {
    for (const denial of denials) this.#store(denial);
  }

  /** Stores a denial that has just happened. Returns whether it is news, which is also logged. */
  record(denial: DeniedCaller): boolean {
    if (!this.#store(denial)) return false;
    const { kind, name, service, wasRefused, who } = denial;
    const message = `an intention ${wasRefused ? 'refuses' : 'would refuse'} a caller`;
    this.#log.warn(message, { service, kind, caller: name || who || undefined });
    return true;
  }

  /** Forgets old entries, and those that no longer count. */
  sweep(nowMs: number, counts: (service: string, denial: DeniedCaller) => boolean): void {
    for (const [service, seen] of this.#byService) {
      for (const [id, denial] of seen) {
        if (counts(service, denial) && nowMs - denial.lastMs < deniedKeptMs) continue;
        seen.delete(id);
        this.#total--;
      }
      if (seen.size === 0) this.#byService.delete(service);
    }
    assert(this.#total === this.all.length, 'the total counts every entry');
  }

  /** Returns whether the caller is new, or its verdict has changed. */
  #store(given: DeniedCaller): boolean {
    const seen = this.#byService.getOrInsert(given.service, new Map());
    const hasRoom = seen.has(idOf(given)) || seen.size < (this.#total < totalMax ? perServiceMax : perServiceMin);
    const denial: DeniedCaller = hasRoom
      ? this.#containers.named(given)
      : { ...given, kind: 'overflow', who: '', name: '', callers: [] };
    const known = seen.get(idOf(denial));
    if (known !== undefined && known.lastMs > denial.lastMs) return false;
    seen.set(idOf(denial), denial);
    if (known === undefined) this.#total++;
    return known?.wasRefused !== denial.wasRefused;
  }
}

/** A container is often faster than the plan that names it, and a job may be gone before anybody looks. */
class NewContainers {
  /** The addresses and callers of each container at the last `update`. */
  #known: ReadonlySet<string> = new Set();
  /** By address, the latest container that has had it. */
  readonly #arrivals = new Map<string, { readonly callers: readonly string[]; readonly atMs: number }>();

  /** Returns whether one has arrived. */
  update(containers: readonly GuardedContainer[], nowMs: number): boolean {
    const textOf = ({ addresses, callers }: GuardedContainer): string => `${addresses} ${callers}`;
    const arrived = containers.filter((container) => !this.#known.has(textOf(container)));
    this.#known = new Set(containers.map(textOf));
    if (this.#arrivals.size > arrivalsMax) this.#arrivals.clear();
    for (const { addresses, callers } of arrived) {
      for (const address of addresses) this.#arrivals.set(address, { callers, atMs: nowMs });
    }
    return arrived.length > 0;
  }

  /** The denial with the callers of the container that has arrived at its address at about that time. */
  named(denial: DeniedCaller): DeniedCaller {
    const arrival = denial.callers.length === 0 ? this.#arrivals.get(denial.who) : undefined;
    return arrival && Math.abs(denial.lastMs - arrival.atMs) <= arrivalMs
      ? { ...denial, callers: arrival.callers }
      : denial;
  }
}

function idOf({ kind, who }: DeniedCaller): string {
  return `${kind} ${who}`;
}
