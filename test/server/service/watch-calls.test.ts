// Watches whose client must be identified first.

import test from 'ava';
import type { Outbound } from '../../../common/wire/api/call.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { WatchCreateRequest, WatchRequest, type WatchResponse } from '../../../common/wire/api/generated/messages.ts';
import { WatchCalls, type WatchCallsOptions } from '../../../server/service/watch-calls.ts';
import { testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

test('if the client cannot be identified without a leader, the stream breaks, and the watch is not refused', async (t) => {
  const parts = {
    store: { enabled: true, onChange: () => {} },
    callers: { admit: () => Promise.reject(apiError('noLeader')) },
    hub: { open: () => ({ message: () => t.fail('the watch was created'), end: () => {}, cancel: () => {} }) },
  };
  const calls = new WatchCalls(parts as unknown as WatchCallsOptions);
  const stream = new TestStream<WatchRequest, WatchResponse>((_call, out: Outbound<WatchResponse>) =>
    calls.open(testCall, out),
  );
  const request = WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a') }) });
  stream.request(request);
  stream.request(request);
  await new Promise(setImmediate);
  t.deepEqual(stream.received, []);
  t.is(stream.error?.message, 'etcdserver: no leader');
});
