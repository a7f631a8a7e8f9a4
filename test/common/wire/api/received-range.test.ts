import test from 'ava';
import { KeyValue, RangeResponse, ResponseHeader } from '../../../../common/wire/api/generated/messages.ts';
import { receivedRange } from '../../../../common/wire/api/received-range.ts';
import { decode, encode, WireError } from '../../../../common/wire/protobuf/codec.ts';
import { orSelfEncoded } from '../../../../common/wire/protobuf/self-encoded.ts';

const kvs = Array.from({ length: 400 }, (_, at) =>
  KeyValue.create({ key: Buffer.from(`k${at}`), value: Buffer.alloc(1_000, at) }),
);
const sent = RangeResponse.create({ header: ResponseHeader.create({ revision: 7 }), kvs, more: true, count: 900 });
const bytes = encode(RangeResponse, sent);
const served = orSelfEncoded(RangeResponse);

test('a large range is passed on as it came, and a changed copy as it was changed', (t) => {
  const received = decode(receivedRange, bytes);
  t.true(encode(served, received).equals(bytes));
  t.deepEqual({ ...received }, sent);
  const part = { ...received, kvs: received.kvs.slice(0, 1) };
  t.deepEqual(decode(RangeResponse, encode(served, part)), { ...sent, kvs: kvs.slice(0, 1) });
});

test('one that is cut short is refused at once', (t) => {
  t.throws(() => decode(receivedRange, bytes.subarray(0, 300_000)), { instanceOf: WireError });
});
