// One program that gets lists of instances from this host, and connects to them by itself. This file decides
// whether it may still use an instance, from what it has accepted and reported. DESIGN.md has the rules. Pure.

import type { Instance } from '../records/instances/instance.ts';
import type { DirectState } from '../records/reports/reader-record.ts';
import type { FormerInstance, Holding } from './holding.ts';

/** How often a client that can report its calls does so. */
export const reportPeriodMs = 1_000;
/** Some clients send no report while nothing changes. After this time, their last one counts. */
const silenceMs = 2.5 * reportPeriodMs;
/** The time that a client without reports gets to apply a list, and to finish its requests. */
const graceMs = 5_000;

export interface ClientFacts {
  /** The client gives the same one to the next process of this host. */
  readonly id: string;
  /** For operators: `gRPC Go at 127.0.0.1:41234`. */
  readonly name: string;
  /** For how long it may go on starting calls at an instance after it has accepted a list without it. */
  readonly lagMs?: number;
}

/** What one stream of load reports has said so far. */
export interface LoadReports {
  /** When the stream began, and when its last report arrived, on the monotonic clock. */
  readonly sinceMs: number;
  lastMs: number;
  /** The open calls by `reportedKey`. An absent instance has none, unless `isPartial` is set. */
  open: Map<string, number>;
  /** The same for connections on which no call is open. */
  idle?: ReadonlyMap<string, number>;
  /** Calls may have begun that its reports will mention only when they end. */
  isPartial: boolean;
}

/** One reason for which a drain of the instance has to wait, or to warn. */
export interface Doubt {
  readonly instance: Instance;
  readonly state: DirectState;
  /** Only with the state `calling`. */
  readonly calls?: number;
  /** Only with that state too: the connections that a drain mentions, and does not wait for. */
  readonly connections?: number;
}

export class DirectClient {
  readonly facts: ClientFacts;
  readonly holdings = new Set<Holding>();
  readonly reports = new Set<LoadReports>();
  /** It has missed its polls, and nobody knows whether it has ended. Drains warn of it, and do not wait for it. */
  isSilent = false;

  constructor(facts: ClientFacts) {
    this.facts = facts;
  }

  /** The instance with this `reportedKey`, if the client may have calls there. */
  instanceOf(key: string): Instance | undefined {
    for (const { current, former } of this.holdings) {
      const instance = current.get(key) ?? former.get(key)?.instance;
      if (instance !== undefined) return instance;
    }
    return undefined;
  }

  /** By `reportedKey`: all instances that it may still use. It forgets those that it is done with. */
  doubts(nowMs: number, isRegistered: (instance: Instance) => boolean = () => true): Map<string, Doubt> {
    const doubts = new Map<string, Doubt>();
    for (const holding of this.holdings) {
      for (const [key, former] of holding.former) {
        const doubt = this.#doubtAbout(key, former, nowMs);
        const isMoot = doubt?.state === 'unreported' && (holding.isReleased || !isRegistered(former.instance));
        if (doubt === undefined || isMoot) holding.former.delete(key);
        else if ((doubts.get(key)?.state ?? 'unreported') === 'unreported') doubts.set(key, doubt);
      }
      if (holding.isReleased && holding.former.size === 0) this.holdings.delete(holding);
    }
    const state = this.isSilent ? 'unreported' : 'unconfirmed';
    for (const { current } of this.holdings) {
      for (const [key, instance] of current) doubts.set(key, { instance, state });
    }
    return doubts;
  }

  #doubtAbout(key: string, { acceptedMs, instance, isUnseen }: FormerInstance, nowMs: number): Doubt | undefined {
    if (acceptedMs === undefined) return { instance, state: this.isSilent ? 'unreported' : 'unconfirmed' };
    const reports = [...this.reports];
    const calls = reports.reduce((sum, { open }) => sum + (open.get(key) ?? 0), 0);
    const connections = reports.reduce((sum, { idle }) => sum + (idle?.get(key) ?? 0), 0);
    if (calls + connections > 0) return { instance, state: 'calling', calls, ...(connections > 0 && { connections }) };
    if (reports.length === 0 || isUnseen || reports.some(({ isPartial, open }) => isPartial && !open.has(key))) {
      return { instance, state: nowMs < acceptedMs + graceMs ? 'settling' : 'unreported' };
    }
    const appliedMs = acceptedMs + (this.facts.lagMs ?? 0);
    const isCurrent = ({ lastMs, sinceMs }: LoadReports): boolean =>
      lastMs > appliedMs || nowMs > Math.max(appliedMs, sinceMs) + silenceMs;
    return reports.every(isCurrent) ? undefined : { instance, state: 'settling' };
  }
}
