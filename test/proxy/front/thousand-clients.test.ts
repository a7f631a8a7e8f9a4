// What a thousand clients of one proxy cost a real etcd, and our own server, by the metrics of the
// server: each has a watch on the same prefix, keeps ten leases alive and reads the prefix again
// and again.

import test, { type ExecutionContext } from 'ava';
import { networkClient } from '../../../common/client/network-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import {
  LeaseGrantRequest,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { createProxyMetrics } from '../../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../../proxy/proxy-service.ts';
import { Etcd } from '../../harness/etcd.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withEtcd } from '../../harness/tools.ts';
import { ClientStream } from './client-stream.ts';

const clients = 1_000;
const leasesEach = 10;
const readsEach = 10;
const grantsAtOnce = 500;

withEtcd('a thousand clients cost etcd one watch, one keepalive stream and a few reads', async (t) => {
  const etcd = await Etcd.start(t);
  await measure(t, etcd.endpoint);
});

test('a thousand clients cost our server one watch, one keepalive stream and a few reads', async (t) => {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  await measure(t, `http://127.0.0.1:${client}`);
});

async function measure(t: ExecutionContext, endpoint: string): Promise<void> {
  t.timeout(240_000);
  const common = { clock: realClock, random: systemRandom, log: silentLogger };
  const upstream = networkClient({ ...common, endpoints: endpoint });
  t.teardown(() => upstream.close());
  const metrics = createProxyMetrics(() => []);
  const service = createProxyService({ ...common, name: 'proxy:1/a', upstream, metrics });
  t.teardown(() => service.close());
  const figure = async (pattern: RegExp): Promise<number> => {
    const text = await (await fetch(`${endpoint}/metrics`)).text();
    return Number(pattern.exec(text)?.[1] ?? 0);
  };
  const started = (method: string) =>
    figure(new RegExp(`^grpc_server_started_total\\{.*grpc_method="${method}".*\\} (\\d+)`, 'm'));
  const range = { key: Buffer.from('a/'), rangeEnd: Buffer.from('a0') };
  const leases = Array.from({ length: clients * leasesEach }, (_, i) => BigInt(i + 1));
  for (let from = 0; from < leases.length; from += grantsAtOnce) {
    const grants = leases.slice(from, from + grantsAtOnce).map((id) => LeaseGrantRequest.create({ id, ttl: 600 }));
    await Promise.all(grants.map((grant) => service.leaseGrant(grant, outgoingCall())));
  }

  const watches = Array.from({ length: clients }, () => {
    const stream = new ClientStream<WatchRequest, WatchResponse>((call, out) => service.watch(call, out));
    stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create(range) }));
    return stream;
  });
  const keepalives = Array.from({ length: clients }, (_, i) => {
    const stream = new ClientStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>((call, out) =>
      service.leaseKeepAlive(call, out),
    );
    for (const id of leases.slice(i * leasesEach, (i + 1) * leasesEach)) stream.send({ id });
    return stream;
  });
  await eventually('every watch is open', () => watches.every(({ received }) => received.length === 1));
  await eventually('every lease is renewed', () =>
    keepalives.every(({ received }) => received.filter(({ ttl }) => ttl === 600).length === leasesEach),
  );
  const before = await started('Range');
  const read = RangeRequest.create({ ...range, serializable: true });
  // The first two fill the cache.
  for (let turn = 0; turn < 2; turn++) await service.range(read, outgoingCall());
  await eventually('the range is cached', async () => {
    await service.range(read, outgoingCall());
    return metrics.cachedReads.value > 0;
  });
  for (let turn = 0; turn < readsEach; turn++) {
    for (let i = 0; i < clients; i++) await service.range(read, outgoingCall({ peer: `client:${i}` }));
  }

  t.is(await figure(/^etcd_debugging_mvcc_watch_stream_total (\d+)/m), 1);
  t.is(await figure(/^etcd_debugging_mvcc_watcher_total (\d+)/m), 1);
  t.is(await started('LeaseKeepAlive'), 1);
  t.is(metrics.keepalivesSent.value, leases.length);
  const reads = (await started('Range')) - before;
  t.true(
    reads > 0 && reads < (clients * readsEach) / 100,
    `${reads} of ${clients * readsEach} reads reached the server`,
  );
  for (const stream of [...watches, ...keepalives]) stream.leave();
}
