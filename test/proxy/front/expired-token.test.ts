import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import {
  AuthUserChangePasswordRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { createProxyMetrics } from '../../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../../proxy/proxy-service.ts';
import { TestNode } from '../../harness/test-node.ts';
import { addUser, callAs, enableAuth } from '../../server/auth/node-users.ts';
import { ClientStream } from './client-stream.ts';

test('a watch whose token has ended is given back to its client, which alone has the password', async (t) => {
  const node = await TestNode.open();
  await addUser(node, 'alice', [['READ', 'a']]);
  const root = await enableAuth(node);
  const { metadata } = await callAs(node, 'alice');
  const proxy = createProxyService({
    name: 'proxy:1/a',
    upstream: node.service,
    clock: node.clock,
    random: seededRandom(1),
    log: silentLogger,
    metrics: createProxyMetrics(() => []),
  });
  const stream = new ClientStream<WatchRequest, WatchResponse>((call, out) => proxy.watch(call, out), metadata);
  stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a') }) }));
  await node.clock.settle();
  t.deepEqual(
    stream.received.map(({ created, canceled }) => [created, canceled]),
    [[true, false]],
  );
  const change = AuthUserChangePasswordRequest.create({ name: 'alice', password: 'new' });
  await node.answer(() => node.service.userChangePassword(change, root));
  await node.clock.runFor(5_000);
  t.is(stream.outcome, 'rollcall proxy: the token of this stream is no longer valid');
  t.is(stream.received.length, 1);
});
