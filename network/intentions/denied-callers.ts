// The refused callers that one host has seen within a day. A flood fills only the room of its own
// service, and is then counted as one entry.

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
  readonly #byService = new Map<string, Map<string, DeniedCaller>>();
  /** By address, the latest container that has had it. */
  readonly #arrivals = new Map<string, { readonly callers: readonly string[]; readonly atMs: number }>();
  #containers: ReadonlySet<string> = new Set();
  #total = 0;

  constructor({ clock, log }: TaskEnvironment) {
    this.#log = new ThrottledLog(log, clock, { burst: 10, perSecond: 0.1 });
  }

  get all(): DeniedCaller[] {
    return [...this.#byService.values()].flatMap((seen) => [...seen.values()]);
  }

  /** With times that rarely change, for the disk. */
  get coarse(): DeniedCaller[] {
    return this.all.map((sighting) => ({ ...sighting, lastMs: sighting.lastMs - (sighting.lastMs % coarseMs) }));
  }

  /** A container is often faster than the plan that names it, and a job may be gone before anybody looks. */
  setContainers(containers: readonly GuardedContainer[], nowMs: number): void {
    const textOf = ({ addresses, callers }: GuardedContainer): string => `${addresses} ${callers}`;
    const arrived = containers.filter((container) => !this.#containers.has(textOf(container)));
    this.#containers = new Set(containers.map(textOf));
    if (this.#arrivals.size > arrivalsMax) this.#arrivals.clear();
    for (const { addresses, callers } of arrived) {
      for (const address of addresses) this.#arrivals.set(address, { callers, atMs: nowMs });
    }
    if (arrived.length > 0) for (const sighting of this.all) this.recall(sighting);
  }

  /** Logs it if it is news, and returns whether it is. */
  add(sighting: DeniedCaller): boolean {
    if (!this.recall(sighting)) return false;
    const { kind, name, service, wasRefused, who } = sighting;
    const message = `an intention ${wasRefused ? 'refuses' : 'would refuse'} a caller`;
    this.#log.warn(message, { service, kind, caller: name || who || undefined });
    return true;
  }

  /** Like `add`, without a line in the log. */
  recall(given: DeniedCaller): boolean {
    const seen = this.#byService.get(given.service) ?? new Map<string, DeniedCaller>();
    this.#byService.set(given.service, seen);
    const hasRoom = seen.has(idOf(given)) || seen.size < (this.#total < totalMax ? perServiceMax : perServiceMin);
    const sighting: DeniedCaller = hasRoom
      ? this.#attributed(given)
      : { ...given, kind: 'overflow', who: '', name: '', callers: [] };
    const known = seen.get(idOf(sighting));
    if (known !== undefined && known.lastMs > sighting.lastMs) return false;
    seen.set(idOf(sighting), sighting);
    if (known === undefined) this.#total++;
    return known?.wasRefused !== sighting.wasRefused;
  }

  /** Forgets old entries, and those that no longer count. */
  sweep(nowMs: number, counts: (service: string, sighting: DeniedCaller) => boolean): void {
    for (const [service, seen] of this.#byService) {
      for (const [id, sighting] of seen) {
        if (counts(service, sighting) && nowMs - sighting.lastMs < deniedKeptMs) continue;
        seen.delete(id);
        this.#total--;
      }
      if (seen.size === 0) this.#byService.delete(service);
    }
  }

  #attributed(sighting: DeniedCaller): DeniedCaller {
    const arrival = sighting.callers.length === 0 ? this.#arrivals.get(sighting.who) : undefined;
    return arrival && Math.abs(sighting.lastMs - arrival.atMs) <= arrivalMs
      ? { ...sighting, callers: arrival.callers }
      : sighting;
  }
}

function idOf({ kind, who }: DeniedCaller): string {
  return `${kind} ${who}`;
}
