// A process with some hosts of the fleet. It executes the orders of fleet.ts, and ends with it.

import { type Logger, silentLogger } from '../../common/log.ts';
import { type Arrival, type Change, FleetHost, type HostSettings } from './fleet-host.ts';
import { FleetLayout } from './fleet-layout.ts';

export type Order =
  /** Starts the hosts from `first` to before `end`, in a fleet of `hosts`. */
  | ({ readonly kind: 'start'; readonly hosts: number; readonly first: number; readonly end: number } & HostSettings)
  /** The only order without a response. */
  | ({ readonly kind: 'change'; readonly host: number } & Change)
  /** `expected` has the right answer for each service, if the hosts' answers are to be checked. */
  | { readonly kind: 'report'; readonly expected?: Readonly<Record<string, string>> | undefined };

export type Milestone = 'registeredAtMs' | 'answersAtMs' | 'completeAtMs';

export interface WorkerReport {
  /** The times of the hosts that have reached each. */
  readonly milestones: Readonly<Record<Milestone, readonly number[]>>;
  readonly leasesLost: number;
  /** Since the last report. */
  readonly arrivals: readonly Arrival[];
  /** The hosts' warnings and errors since the last report, each with its count. */
  readonly warnings: readonly (readonly [string, number])[];
  /** One line for each host with a wrong answer. */
  readonly wrong: readonly string[];
}

const hosts = new Map<number, FleetHost>();
const arrivals: Arrival[] = [];
const warnings = new Map<string, number>();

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
    arrivals: arrivals.splice(0),
    warnings: [...warnings],
    wrong: expected === undefined ? [] : all.flatMap((host) => host.wrongAnswer(expected) ?? []),
  } satisfies WorkerReport);
  warnings.clear();
}

process.on('message', (order: Order) => {
  if (order.kind === 'change') return hosts.get(order.host)!.change(order);
  if (order.kind === 'report') return report(order.expected);
  const options = { ...order, layout: new FleetLayout(order.hosts), log, onArrival: arrivals.push.bind(arrivals) };
  for (let host = order.first; host < order.end; host++) hosts.set(host, new FleetHost({ ...options, host }));
  report();
});
// The parent process has ended.
process.on('disconnect', () => process.exit(0));
