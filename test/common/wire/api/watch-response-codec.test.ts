import assert from 'node:assert/strict';
import test from 'ava';
import { WatchResponse } from '../../../../common/wire/api/generated/messages.ts';
import { WatchResponseCodec } from '../../../../common/wire/api/watch-response-codec.ts';
import { encode } from '../../../../common/wire/protobuf/codec.ts';
import fc from '../../../harness/fast-check.ts';
import { messageArbitrary } from './message-arbitrary.ts';

const answers = fc.array(messageArbitrary(WatchResponse), { minLength: 1, maxLength: 4 });
/** Which header and events a response has, and whether it has no other fields. */
const picks = fc.array(fc.record({ header: fc.nat(3), events: fc.nat(3), plain: fc.boolean(), watchId: fc.nat(300) }), {
  maxLength: 30,
});

test('whatever responses share, each is encoded as by the generated codec', async (t) => {
  const property = fc.property(answers, picks, (parts, chosen) => {
    const codec = new WatchResponseCodec();
    const at = (i: number): WatchResponse => parts[i % parts.length]!;
    const sent = chosen.map(({ header, events, plain, watchId }) => {
      const rest = plain ? WatchResponse.create() : at(header);
      return { ...rest, watchId, header: at(header).header, events: at(events).events };
    });
    // As a connection does, this uses its buffer again.
    const written = sent.map((answer) => {
      const target = encode(codec, answer);
      const bytes = Buffer.from(target);
      target.fill(0);
      return bytes;
    });
    assert.deepEqual(
      written,
      sent.map((answer) => encode(WatchResponse, answer)),
    );
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 300 }));
});
