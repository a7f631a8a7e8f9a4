import test from 'ava';
import { WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { messageArbitrary } from '../common/wire/api/message-arbitrary.ts';
import fc from '../harness/fast-check.ts';
import { countWatch, type WatchCount } from './watch-count.ts';

test('the counter and the codec agree about a watch response', async (t) => {
  const count: WatchCount = { watchId: 1, created: true, canceled: true, events: 9 };
  const property = fc.property(messageArbitrary(WatchResponse), fc.nat(5), (answer, offset) => {
    // Watch ids start at zero; negative ones never get events.
    const sent = { ...answer, watchId: Math.abs(answer.watchId) };
    const bytes = encode(WatchResponse, sent);
    const source = Buffer.concat([Buffer.alloc(offset, 0xff), bytes, Buffer.alloc(3, 0xff)]);
    countWatch(source, offset, offset + bytes.length, count);
    const { watchId, created, canceled } = sent;
    t.deepEqual(count, { watchId, created, canceled, events: sent.events.length });
  });
  await fc.assert(property);
  t.pass();
});
