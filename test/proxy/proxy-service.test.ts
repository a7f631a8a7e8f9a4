import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { Call, Outbound } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  LockRequest,
  Member,
  MemberListRequest,
  RangeRequest,
  SnapshotRequest,
  SnapshotResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type MemberUrlsOptions, withMemberUrls } from '../../proxy/member-urls.ts';
import { createProxyMetrics } from '../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../proxy/proxy-service.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { ClientStream } from './front/client-stream.ts';

function proxied(readTimeoutMs?: number) {
  const etcd = new ModelEtcd();
  const metrics = createProxyMetrics(() => []);
  const calls: Call[] = [];
  const range = etcd.service.range;
  etcd.service.range = (request, call) => {
    calls.push(call);
    return range(request, call);
  };
  let snapshotOut: Outbound<SnapshotResponse> | undefined;
  etcd.service.snapshot = (_call, out) => {
    snapshotOut = out;
    const message = () => void out.send(SnapshotResponse.create({ blob: Buffer.from('a') }));
    return { message, end: () => {}, cancel: () => {} };
  };
  etcd.service.lock = (_request, call) => {
    calls.push(call);
    return { header: undefined, key: Buffer.alloc(0) };
  };
  const service = createProxyService({
    name: 'proxy:1/a',
    upstream: etcd.service,
    clock: new SimulatedClock(),
    random: seededRandom(1),
    log: silentLogger,
    metrics,
    readTimeoutMs,
  });
  return { etcd, metrics, calls, service, snapshotOut: () => snapshotOut! };
}

test('answers pass with the header of the member that gave them', async (t) => {
  const { etcd, service } = proxied();
  etcd.put('k', 'v');
  const { header, kvs } = await service.range(RangeRequest.create({ key: Buffer.from('k') }), outgoingCall());
  t.deepEqual(header, etcd.header());
  t.is(kvs[0]!.value.toString(), 'v');
});

test("credentials, leader requirement and trace context go on; the transport's own metadata does not", async (t) => {
  const { calls, service } = proxied();
  const metadata = new Map([
    ['token', 'secret'],
    ['authorization', 'secret too'],
    ['hasleader', 'true'],
    ['client-api-version', '3.6'],
    ['traceparent', '00-1-2-01'],
    ['user-agent', 'curl'],
    ['cookie', 'x=1'],
  ]);
  const call = outgoingCall({ metadata, peer: '10.0.0.9:5000' });
  await service.range(RangeRequest.create({ key: Buffer.from('k') }), call);
  t.deepEqual(
    [...calls[0]!.metadata.keys()],
    [
      'rollcall-via',
      'grpcgateway-accept',
      'rollcall-clients',
      'token',
      'hasleader',
      'client-api-version',
      'traceparent',
    ],
  );
  t.is(calls[0]!.metadata.get('rollcall-clients'), '10.0.0.9:5000');
});

test('the deadline of a call goes on, shortened by the read timeout', async (t) => {
  const timeouts = async (readTimeoutMs: number | undefined, timeoutMs: number | undefined) => {
    const { calls, service } = proxied(readTimeoutMs);
    await service.range(RangeRequest.create({ key: Buffer.from('k') }), outgoingCall({ timeoutMs }));
    return calls[0]!.timeoutMs;
  };
  t.is(await timeouts(undefined, undefined), undefined);
  t.is(await timeouts(undefined, 700), 700);
  t.is(await timeouts(500, undefined), 500);
  t.is(await timeouts(500, 700), 500);
  t.is(await timeouts(500, 300), 300);
});

test('a call that waits for others, such as a lock, is not ended by the read timeout', async (t) => {
  const { calls, service } = proxied(500);
  await service.lock(LockRequest.create(), outgoingCall());
  t.is(calls[0]!.timeoutMs, undefined);
});

test('cancelling a call cancels it upstream', async (t) => {
  const { calls, service } = proxied();
  const call = outgoingCall();
  await service.range(RangeRequest.create({ key: Buffer.from('k') }), call);
  let cancelled = false;
  calls[0]!.onCancel(() => {
    cancelled = true;
  });
  call.cancel();
  t.true(cancelled && calls[0]!.cancelled);
});

test('errors pass as they are and are counted by method and code', async (t) => {
  const { etcd, metrics, service } = proxied();
  etcd.down = apiError('permissionDenied');
  await t.throwsAsync(async () => service.range(RangeRequest.create({ key: Buffer.from('k') }), outgoingCall()), {
    message: 'etcdserver: permission denied',
  });
  etcd.down = undefined;
  await service.range(RangeRequest.create({ key: Buffer.from('k') }), outgoingCall());
  const text = metrics.registry.text();
  t.regex(text, /rollcall_proxy_calls_total\{code="7",method="range"\} 1/);
  t.regex(text, /rollcall_proxy_calls_total\{code="0",method="range"\} 1/);
});

test('a server stream is handed through with its back-pressure', (t) => {
  const { service, snapshotOut } = proxied();
  const stream = new ClientStream<SnapshotRequest, SnapshotResponse>((call, out) => service.snapshot(call, out));
  stream.slowDown();
  stream.send(SnapshotRequest.create());
  t.is(stream.received[0]!.blob.toString(), 'a');
  t.false(snapshotOut().writable);
  snapshotOut().end();
  t.is(stream.outcome, 'ended');
});

async function listedUrls(scheme: string, options: Partial<MemberUrlsOptions>, caller: Partial<Call> = {}) {
  const members = [1n, 2n, 3n].map((id) =>
    Member.create({ id, peerUrls: [`${scheme}://c${id}:2380`], clientUrls: id < 3 ? [`${scheme}://c${id}:2379`] : [] }),
  );
  const service = withMemberUrls(
    { ...new ModelEtcd().service, memberList: () => ({ header: undefined, members }) },
    { choice: 'auto', hasNamespace: false, addresses: () => [{ host: '127.0.0.1', port: 23790 }], ...options },
  );
  const list = await service.memberList(MemberListRequest.create(), Object.assign(outgoingCall(), caller));
  return list.members.map(({ clientUrls, id, peerUrls }) => `${id} ${peerUrls.length} ${clientUrls}`.trim());
}

test('the member list has the URL of the port where clients cannot use those of the members', async (t) => {
  const port = 'http://127.0.0.1:23790';
  const plain = ['1 1 http://c1:2379', '2 1 http://c2:2379', '3 1'];
  const only = (url: string) => [`1 1 ${url}`, `2 1 ${url}`, '3 1'];
  t.deepEqual(await listedUrls('http', {}), plain);
  t.deepEqual(await listedUrls('https', {}), [`1 1 ${port},https://c1:2379`, '2 1 https://c2:2379', '3 1']);
  t.deepEqual(await listedUrls('http', { hasNamespace: true }), only(port));
  t.deepEqual(await listedUrls('http', { hasNamespace: true, choice: 'members' }), plain);
  t.deepEqual(await listedUrls('http', { choice: 'proxy' }, { authority: 'relay:1' }), only('http://relay:1'));
  t.deepEqual(await listedUrls('http', { choice: 'proxy' }, { authority: '#initially=[a:1]' }), only(port));
  const addresses = () => [{ host: '', port: 0, path: '/run/etcd' }];
  t.deepEqual(await listedUrls('http', { choice: 'proxy', addresses }, { authority: 'a:1' }), only('unix:///run/etcd'));
});

test('our commands get the URLs of the members, but our client does not leave a namespace', async (t) => {
  const ours = (...more: string[]) => ({ metadata: new Map(['user-agent', ...more].map((it) => [it, 'rollcall'])) });
  t.is((await listedUrls('https', {}, ours()))[0], '1 1 https://c1:2379');
  t.is((await listedUrls('https', { hasNamespace: true }, ours()))[0], '1 1 https://c1:2379');
  for (const mark of ['rollcall-background', 'rollcall-via']) {
    t.is((await listedUrls('https', { hasNamespace: true }, ours(mark)))[0], '1 1 http://127.0.0.1:23790');
  }
});
