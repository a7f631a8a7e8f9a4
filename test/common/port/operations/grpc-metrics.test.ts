// Metrics of calls, for all protocols.

import test from 'ava';
import { networkClient } from '../../../../common/client/network-client.ts';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { MetricsRegistry } from '../../../../common/metrics/metrics.ts';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../../common/runtime/system-random.ts';
import { PutRequest, RangeRequest } from '../../../../common/wire/api/generated/messages.ts';
import { eventually } from '../../../harness/eventually.ts';
import { base64, startServer } from '../gateway/gateway-server.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

/** The value of a series; undefined if it does not exist. */
function seriesValue(registry: MetricsRegistry, series: string): number | undefined {
  const line = registry
    .text()
    .split('\n')
    .find((text) => text.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}

const labels = (type: string, service: string, method: string): string =>
  `grpc_method="${method}",grpc_service="etcdserverpb.${service}",grpc_type="${type}"`;

test('unary calls are counted by method and result, over gRPC and over JSON', async (t) => {
  const metrics = new MetricsRegistry();
  const server = await startServer(t, { metrics });
  const client = networkClient({
    endpoints: [server.url],
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 20_000,
  });
  t.teardown(() => client.close());
  await client.put(PutRequest.create({ key: Buffer.from('a'), value: Buffer.from('1') }), call());
  await t.throwsAsync(async () => client.range(RangeRequest.create(), call()), { message: /key is not provided/ });
  await fetch(`${server.url}/v3/kv/put`, { method: 'POST', body: `{"key":"${base64('b')}"}` });
  await fetch(`${server.url}/v3/kv/range`, { method: 'POST', body: '{}' });
  const put = labels('unary', 'KV', 'Put');
  const range = labels('unary', 'KV', 'Range');
  t.is(seriesValue(metrics, `grpc_server_started_total{${put}}`), 2);
  t.is(seriesValue(metrics, `grpc_server_handled_total{grpc_code="OK",${put}}`), 2);
  t.is(seriesValue(metrics, `grpc_server_handled_total{grpc_code="InvalidArgument",${range}}`), 2);
  t.is(seriesValue(metrics, `grpc_server_handled_total{grpc_code="OK",${range}}`), 0, 'there from the start');
  t.is(seriesValue(metrics, `grpc_server_handling_seconds_count{${put}}`), 2);
  t.is(seriesValue(metrics, `grpc_server_msg_received_total{${put}}`), 1, 'of gRPC only');
  // Field tags and lengths: {key: "a", value: "1"} has six bytes.
  t.is(seriesValue(metrics, 'etcd_network_client_grpc_received_bytes_total'), 6);
  t.true(seriesValue(metrics, 'etcd_network_client_grpc_sent_bytes_total')! > 0);
});

test('a stream counts as started until it ends, however it ends', async (t) => {
  const metrics = new MetricsRegistry();
  const server = await startServer(t, { metrics });
  const watch = labels('bidi_stream', 'Watch', 'Watch');
  const started = (): number => seriesValue(metrics, `grpc_server_started_total{${watch}}`)!;
  const handled = (code: string): number =>
    seriesValue(metrics, `grpc_server_handled_total{grpc_code="${code}",${watch}}`)!;
  const client = networkClient({
    endpoints: [server.url],
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 20_000,
  });
  t.teardown(() => client.close());
  client.watch(call(), {
    send: () => true,
    writable: true,
    onDrain: () => {},
    end: () => {},
    fail: () => {},
  });
  const abort = new AbortController();
  const json = fetch(`${server.url}/v3/watch`, {
    method: 'POST',
    body: `{"create_request":{"key":"${base64('a')}"}}`,
    signal: abort.signal,
  });
  await eventually('both streams', () => started() === 2);
  t.is(handled('Canceled'), 0);
  abort.abort();
  await json.then((response) => response.text()).catch(() => undefined);
  await eventually('the end of the JSON stream', () => handled('Canceled') === 1);
  await client.close();
  await eventually('the end of the gRPC stream', () => handled('Canceled') === 2);
  t.is(handled('OK'), 0);
});

test('durations are omitted if they are turned off', async (t) => {
  const metrics = new MetricsRegistry();
  await startServer(t, { metrics, callTimes: false });
  t.notRegex(metrics.text(), /grpc_server_handling_seconds/);
  t.regex(metrics.text(), /^grpc_server_started_total\{/m);
});
