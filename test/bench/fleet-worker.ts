// A process with some hosts of the fleet. It executes the orders of fleet.ts, and ends with it.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Logger, silentLogger } from '../../common/log.ts';
import { type Arrival, type Change, FleetHost, type HostSettings } from './fleet-host.ts';
import { FleetLayout } from './fleet-layout.ts';

export type Order =
  /** Starts the hosts from `first` to before `end`, in a fleet of `hosts`. */
  | ({ readonly kind: 'start'; readonly hosts: number; readonly first: number; readonly end: number } & HostSettings)
  | ({ readonly kind: 'change'; readonly host: number } & Change)
  /** The only order with a response. `expected`: the right answer for each service, to check. */
  | { readonly kind: 'report'; readonly expected?: Readonly<Record<string, string>> | undefined };

export type Milestone = 'registeredAtMs' | 'answersAtMs' | 'completeAtMs';

export interface WorkerReport {
  /** The times of the hosts that have reached each. */
  readonly milestones: Readonly<Record<Milestone, readonly number[]>>;
  readonly leasesLost: number;
  /** How many hosts lack a lease or a current catalog. */
  readonly away: number;
  /** Since the last report. */
  readonly arrivals: readonly Arrival[];
  /** The hosts' warnings and errors since the last report, each with its count. */
  readonly warnings: readonly (readonly [string, number])[];
  /** The longest delay of the event loop since the last report. It delays all hosts here. */
  readonly stallMs: number;
  /** One line for each host with a wrong answer. */
  readonly wrong: readonly string[];
}

const hosts = new Map<number, FleetHost>();
const arrivals: Arrival[] = [];
const warnings = new Map<string, number>();

const stalls = monitorEventLoopDelay();
stalls.enable();

const count: Logger['warn'] = (message, fields) => {
  // Without the details in parentheses, which differ from host to host.
  const line = fields?.error === undefined ? message : `${message}: ${String(fields.error).split(' (')[0]}`;
  warnings.set(line, (warnings.get(line) ?? 0) + 1);
};
const log: Logger = { ...silentLogger, warn: count, error: count, child: () => log };

function report(expected?: Readonly<Record<string, string>>): void {
  const all = [...hosts.values()];
  const times = (milestone: Milestone): number[] => all.flatMap((host) => host[milestone] ?? []);
  process.send!({
    milestones: {
      registeredAtMs: times('registeredAtMs'),
      answersAtMs: times('answersAtMs'),
      completeAtMs: times('completeAtMs'),
    },
    leasesLost: all.reduce((total, { leasesLost }) => total + leasesLost, 0),
    away: all.filter(({ isConnected }) => !isConnected).length,
    arrivals: arrivals.splice(0),
    warnings: [...warnings],
    stallMs: stalls.max / 1e6,
    wrong: expected === undefined ? [] : all.flatMap((host) => host.wrongAnswer(expected) ?? []),
  } satisfies WorkerReport);
  warnings.clear();
  stalls.reset();
}

/**
 * One host in each turn of the event loop. Hundreds in one turn would block it for seconds, and
 * their calls would time out whatever the cluster does.
 */
async function start(order: Extract<Order, { kind: 'start' }>): Promise<void> {
  const options = { ...order, layout: new FleetLayout(order.hosts), log, onArrival: arrivals.push.bind(arrivals) };
  for (let host = order.first; host < order.end; host++) {
    hosts.set(host, new FleetHost({ ...options, host }));
    await nextTurn();
  }
}

process.on('message', (order: Order) => {
  if (order.kind === 'start') void start(order);
  else if (order.kind === 'change') hosts.get(order.host)!.change(order);
  else report(order.expected);
});
// The parent process has ended.
process.on('disconnect', () => process.exit(0));
