// A process with some light clients of the fleet. It executes the orders of light-fleet.ts, and
// ends with it.

import { readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import type { Event } from '../../../common/wire/api/generated/messages.ts';
import { machineMs } from '../watch-orders.ts';
import type { Access } from './access.ts';
import { handshakeTurn } from './handshake-turns.ts';
import { FleetLayout, hostAddress } from './layout.ts';
import { LightClient, type LightOptions } from './light-client.ts';
import { LightIdentity } from './light-identity.ts';
import type { Script } from './script.ts';

export interface Start {
  readonly script: Script;
  readonly access: Access;
  /** The size of the whole fleet. */
  readonly hosts: number;
  readonly spreadMs: number;
}

export type HealthOrder = readonly [host: number, slot: number, isPassing: boolean];

export type Order =
  /** Starts the hosts from `first` to before `end`. */
  | ({ readonly kind: 'start'; readonly first: number; readonly end: number } & Start)
  | { readonly kind: 'change'; readonly changes: readonly HealthOrder[] }
  | { readonly kind: 'complain' }
  /** The only order with a response. */
  | { readonly kind: 'report' };

/** How many clients have received one change of the service that all use, and when the last did. */
export interface Delivery {
  readonly key: string;
  readonly isPassing: boolean;
  clients: number;
  lastMs: number;
}

/** All but `ready` is about the time since the last report. */
export interface WorkerReport {
  readonly ready: number;
  readonly leasesLost: number;
  readonly deliveries: readonly Delivery[];
  readonly problems: ReadonlyMap<string, number>;
  /** The longest delay of the event loop. It delays all clients here. */
  readonly stallMs: number;
}

/** Further kinds of problems are not counted. */
const problemKindsMax = 100;

const clients = new Map<number, LightClient>();
/** By revision. */
const deliveries = new Map<number, Delivery>();
const problems = new Map<string, number>();
let leasesLost = 0;
const stalls = monitorEventLoopDelay({ resolution: 20 });
stalls.enable();

function onCommon(events: readonly Event[]): void {
  const lastMs = machineMs();
  for (const { kv } of events) {
    // The first version of a key is a registration, and a deletion has none.
    if (kv === undefined || kv.version <= 1) continue;
    const known = deliveries.get(kv.modRevision);
    if (known === undefined) {
      const isPassing = JSON.parse(kv.value.toString()).status === 'passing';
      deliveries.set(kv.modRevision, { key: kv.key.toString(), isPassing, clients: 1, lastMs });
    } else {
      known.clients++;
      known.lastMs = lastMs;
    }
  }
}

function onProblem(text: string): void {
  if (problems.has(text) || problems.size < problemKindsMax) problems.set(text, (problems.get(text) ?? 0) + 1);
}

/**
 * One client in each turn of the event loop. Thousands in one turn would block it for seconds, and
 * their leases would expire whatever the cluster does.
 */
async function start({
  script,
  access,
  hosts,
  spreadMs,
  first,
  end,
}: Extract<Order, { kind: 'start' }>): Promise<void> {
  const layout = new FleetLayout(hosts);
  /** By address: ends the turn of a client that joins. */
  const joining = new Map<string, () => void>();
  const options: LightOptions = {
    script,
    hosts,
    ports: access.endpoints.map((endpoint) => Number(new URL(endpoint).port)),
    secureContext: access.cacert === undefined ? undefined : createSecureContext({ ca: readFileSync(access.cacert) }),
    // Real hosts draw their pauses at random, so their idle calls are spread evenly.
    onReady(client) {
      joining.get(client.localAddress)?.();
      client.startIdle(Math.random() * script.idleMs);
    },
    onLeaseLost: () => leasesLost++,
    onProblem,
    onCommon,
  };
  const startClient = async (host: number): Promise<void> => {
    const identity = layout.identity(host);
    const joined = access.joined && (await LightIdentity.join(identity, access.joined.token, onProblem));
    const client = new LightClient(identity, options, joined);
    clients.set(host, client);
    client.start();
  };
  const begunMs = machineMs();
  for (let host = first; host < end; host++) {
    if (access.joined !== undefined) joining.set(hostAddress(host), await handshakeTurn());
    void startClient(host);
    const leftMs = begunMs + (spreadMs * (host + 1 - first)) / (end - first) - machineMs();
    await (leftMs > 0 ? pause(leftMs) : nextTurn());
  }
}

function report(): void {
  const ready = [...clients.values()].filter(({ isReady }) => isReady).length;
  const stallMs = stalls.max / 1e6;
  process.send!({ ready, leasesLost, deliveries: [...deliveries.values()], problems, stallMs } satisfies WorkerReport);
  leasesLost = 0;
  deliveries.clear();
  problems.clear();
  stalls.reset();
}

process.on('message', (order: Order) => {
  if (order.kind === 'start') void start(order);
  else if (order.kind === 'change')
    for (const [host, slot, isPassing] of order.changes) clients.get(host)!.setHealth(slot, isPassing);
  else if (order.kind === 'complain') for (const client of clients.values()) client.complain();
  else report();
});
// The parent process has ended.
process.on('disconnect', () => process.exit(0));
