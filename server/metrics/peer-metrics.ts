// The links between members under etcd's metric names (etcd
// server/etcdserver/api/rafthttp/metrics.go), by member id.

import {
  type Counter,
  exponentialBuckets,
  type Family,
  type Gauge,
  type Histogram,
  type MetricsRegistry,
} from '../../common/metrics/metrics.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { hexId } from '../peer/handshake.ts';
import type { PeerTransport } from '../peer/peer-transport.ts';
import type { SnapshotTransfer } from '../peer/snapshot-sender.ts';
import type { PeerStatus } from '../peer/transport-options.ts';

const roundTripBuckets = exponentialBuckets(0.0001, 2, 16);
const snapshotBuckets = exponentialBuckets(0.1, 2, 10);

export class PeerMetrics {
  readonly #registry: MetricsRegistry;
  readonly #roundTrips: Family<Histogram>;
  readonly #snapshotSeconds: Family<Histogram>;
  readonly #snapshots: Family<Counter>;
  readonly #snapshotFailures: Family<Counter>;
  readonly #snapshotsUnderWay: Family<Gauge>;
  #transport: Pick<PeerTransport, 'status'> | undefined;

  constructor(registry: MetricsRegistry, clock: Clock) {
    this.#registry = registry;
    const labels = ['To'];
    const exists = (id: string) => this.#transport?.status().some(({ member }) => hexId(member) === id) ?? true;
    const names = { clock, exists };
    this.#roundTrips = registry.histogram({
      name: 'etcd_network_peer_round_trip_time_seconds',
      help: 'Round-trip time of pings to other members.',
      labels,
      names,
      buckets: roundTripBuckets,
    });
    this.#snapshotSeconds = registry.histogram({
      name: 'etcd_network_snapshot_send_total_duration_seconds',
      help: 'How long sending a snapshot to another member took.',
      labels,
      names,
      buckets: snapshotBuckets,
    });
    // In etcd, the endings of these names suggest another type than they have.
    const count = (name: string, help: string) => registry.counter({ name, help, labels, names, untyped: true });
    this.#snapshots = count('etcd_network_snapshot_send_success', 'Snapshots that another member has installed.');
    this.#snapshotFailures = count('etcd_network_snapshot_send_failures', 'Snapshots that did not arrive.');
    this.#snapshotsUnderWay = registry.gauge({
      name: 'etcd_network_snapshot_send_inflights_total',
      help: 'Snapshots that are being sent to another member.',
      labels,
      names,
      untyped: true,
    });
  }

  roundTrip(member: bigint, tookMs: number): void {
    this.#roundTrips.with(hexId(member)).observe(tookMs / 1000);
  }

  snapshotSent(to: bigint, transfer: SnapshotTransfer, nowMs: () => number): void {
    const member = hexId(to);
    const beganMs = nowMs();
    this.#snapshotsUnderWay.with(member).value++;
    const ended = (outcome: Family<Counter>): void => {
      this.#snapshotsUnderWay.with(member).value--;
      outcome.with(member).value++;
    };
    transfer.done.then(
      () => {
        this.#snapshotSeconds.with(member).observe((nowMs() - beganMs) / 1000);
        ended(this.#snapshots);
      },
      () => ended(this.#snapshotFailures),
    );
  }

  /** From now on, reads the transport's numbers at each scrape. */
  observe(transport: Pick<PeerTransport, 'status'>, self: bigint): void {
    this.#transport = transport;
    const local = hexId(self);
    const reader =
      (type: 'counter' | 'gauge', labels: readonly string[], ...own: readonly string[]) =>
      (name: string, help: string, read: (status: PeerStatus) => number): void =>
        this.#registry.readsSeries({
          name,
          help,
          type,
          labels,
          read: () => transport.status().map((status) => [[...own, hexId(status.member)], read(status)]),
        });
    const sent = reader('counter', ['To']);
    const received = reader('counter', ['From']);
    const pairGauge = reader('gauge', ['Local', 'Remote'], local);
    const pairCounter = reader('counter', ['Local', 'Remote'], local);
    sent('etcd_network_peer_sent_bytes_total', 'Bytes sent to other members.', (s) => s.sentBytes);
    received('etcd_network_peer_received_bytes_total', 'Bytes received from other members.', (s) => s.receivedBytes);
    sent(
      'etcd_network_peer_sent_failures_total',
      'Messages to other members that were dropped: no connection, or a full queue.',
      (s) => s.droppedMessages,
    );
    pairGauge('etcd_network_known_peers', 'Other members.', () => 1);
    pairGauge('etcd_network_active_peers', 'Whether another member is connected.', (s) =>
      s.connectedSinceMs === undefined ? 0 : 1,
    );
    pairCounter(
      'etcd_network_disconnected_peers_total',
      'Connections to other members that were lost.',
      (s) => s.lostConnections,
    );
  }
}
