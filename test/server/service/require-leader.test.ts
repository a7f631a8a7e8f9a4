// The effect of the metadata `hasleader` on a member that loses its leader.

import test from 'ava';
import type { Call } from '../../../common/wire/api/call.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import {
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { noPeers } from '../../../server/replica/peers.ts';
import { LeaderRequirement } from '../../../server/service/require-leader.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { TestNode, testBootstrap, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

const electionMs = 1000;

/** A stream whose call has this metadata. */
function watchStream(
  service: TestNode['service'],
  metadata: ReadonlyMap<string, string>,
): TestStream<WatchRequest, WatchResponse> {
  return new TestStream((call, out) => {
    const asking: Call = { ...call, metadata, onCancel: (listener) => call.onCancel(listener) };
    return service.watch(asking, out);
  });
}

const required = new Map([['hasleader', 'true']]);
const asking: Call = { ...testCall, metadata: required };

/** One of two voters; the other never starts, so there is no leader. */
function lonelyNode(): Promise<TestNode> {
  const bootstrap = testBootstrap({ one: 'http://localhost:2380', two: 'http://localhost:12380' });
  return TestNode.start({ bootstrap, peers: noPeers });
}

test('without a leader, calls that require one are refused at once, and others are not', async (t) => {
  const node = await lonelyNode();
  const request = RangeRequest.create({ key: Buffer.from('a'), serializable: true });
  t.deepEqual(await t.throwsAsync(node.answer(() => node.service.range(request, asking))), apiError('noLeader'));
  t.is((await node.answer(() => node.service.range(request, testCall))).count, 0);
  t.notThrows(() => watchStream(node.service, new Map()));
  t.notThrows(() => watchStream(node.service, new Map([['hasleader', 'yes']])));
});

test('a member that has just started accepts streams that require a leader, until there was none for three election timeouts', async (t) => {
  const node = await lonelyNode();
  const stream = watchStream(node.service, required);
  await node.clock.runFor(2 * electionMs);
  t.is(stream.error, undefined);
  await node.clock.runFor(2 * electionMs);
  t.is(stream.error?.message, apiError('noLeader').message);
  t.throws(() => watchStream(node.service, required), { message: apiError('noLeader').message });
});

test('with a leader, calls that require one are served', async (t) => {
  const node = await TestNode.open();
  const request = RangeRequest.create({ key: Buffer.from('a') });
  t.is((await node.answer(() => node.service.range(request, asking))).count, 0);
  const stream = watchStream(node.service, required);
  stream.request(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a') }) }));
  await node.put('a', '1');
  t.is(stream.take().length, 2);
  stream.cancel();
  t.is(node.node.watches.watcherCount, 0);
});

test('open streams that require a leader end after three election timeouts in a row without one', async (t) => {
  const node = await TestNode.open();
  const clock = new SimulatedClock();
  let leader = true;
  const requirement = new LeaderRequirement({ hasLeader: () => leader, clock, electionMs });
  const service = requirement.over(node.service);
  const streams = [required, required, new Map<string, string>()].map((metadata) => watchStream(service, metadata));
  for (const stream of streams) {
    stream.request(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a') }) }));
  }
  streams[1]!.cancel();
  t.is(requirement.streams, 1);
  leader = false;
  await clock.runFor(2 * electionMs);
  leader = true;
  await clock.runFor(electionMs);
  leader = false;
  await clock.runFor(2 * electionMs);
  t.is(streams[0]!.error, undefined);
  await clock.runFor(electionMs);
  t.deepEqual(
    streams.map(({ error }) => error?.message),
    [apiError('noLeader').message, undefined, undefined],
  );
  t.is(requirement.streams, 0);
  t.is(node.node.watches.watcherCount, 1);
  requirement.stop();
  t.is(clock.pendingTimers, 0);
});
