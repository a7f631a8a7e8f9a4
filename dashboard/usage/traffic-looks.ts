// The live traffic that pages ask for. A look starts with the first request for a service that some
// host proxies, and ends when the requests cease. Clients with different rights share no look.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { subscribedServicesMax } from '../../registry/records/reports/proxy-reports.ts';
import { TrafficLook } from '../../registry/usage/traffic-look.ts';
import type { TrafficRow } from '../../registry/usage/traffic-sum.ts';
import type { InstanceLoad, ServiceTraffic } from './usage-messages.ts';

/** A page asks every two seconds. */
export const lookIdleMs = 7_000;
const instancesMax = 200;

/** The cluster with the rights of one client. It stays usable after the client's request. */
export interface ClientRights {
  /** Equal only for clients with the same rights. */
  readonly id: string;
  readonly service: Service;
}

export interface TrafficLooksOptions {
  readonly clock: Clock;
  readonly random: Random;
}

export interface TrafficQuestion {
  readonly label: string;
  /** How many hosts proxy the service. */
  readonly hosts: number;
  readonly rights: ClientRights;
}

interface OpenLook {
  readonly look: TrafficLook;
  end?: Timer;
  /** Summing the reports of many hosts takes a while, so a sum serves for a part of their period. */
  sum?: Pick<ServiceTraffic, 'instances' | 'reportingHosts'> & { readonly untilMs: number };
}

export class TrafficLooks {
  readonly #options: TrafficLooksOptions;
  readonly #looks = new Map<string, OpenLook>();

  constructor(options: TrafficLooksOptions) {
    this.#options = options;
  }

  /** Returns what is known so far, and keeps the look open. */
  ask({ hosts, label, rights }: TrafficQuestion): ServiceTraffic {
    const { clock, random } = this.#options;
    const key = `${label}\n${rights.id}`;
    const nothing = { proxyingHosts: hosts, reportingHosts: 0, spanMs: 0, instances: { first: [], total: 0 } };
    if (hosts === 0) return nothing;
    if (!this.#looks.has(key) && this.#looks.size >= subscribedServicesMax) {
      return { ...nothing, problem: `other pages already show the traffic of ${subscribedServicesMax} services` };
    }
    const open = this.#looks.getOrInsertComputed(key, () => ({
      look: new TrafficLook({ clock, random, hosts, label, service: rights.service }),
    }));
    open.end?.cancel();
    open.end = clock.after(lookIdleMs, () => this.#end(key));
    const { look } = open;
    if (look.problem !== undefined) return { ...nothing, problem: look.problem.text };
    if (open.sum === undefined || open.sum.untilMs <= clock.monotonicMs()) {
      const { hosts: reportingHosts, instances } = look.recent;
      const untilMs = clock.monotonicMs() + look.periodMs / 4;
      open.sum = { reportingHosts, instances: { first: shownOf(instances), total: instances.length }, untilMs };
    }
    const { instances, reportingHosts } = open.sum;
    return { proxyingHosts: hosts, reportingHosts, spanMs: look.recentMs, instances };
  }

  close(): void {
    for (const key of this.#looks.keys()) this.#end(key);
  }

  #end(key: string): void {
    const open = this.#looks.get(key);
    this.#looks.delete(key);
    open?.end?.cancel();
    void open?.look.close();
  }
}

/** In the given order, so that rows keep their places. */
function shownOf(rows: readonly TrafficRow[]): InstanceLoad[] {
  const worst = new Set(rows.toSorted((a, b) => b.failed - a.failed).slice(0, instancesMax));
  return rows.filter((row) => worst.has(row));
}
