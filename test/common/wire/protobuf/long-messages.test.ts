import test from 'ava';
import {
  DeleteRangeResponse,
  KeyValue,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
} from '../../../../common/wire/api/generated/messages.ts';
import { jsonMapping } from '../../../../common/wire/api/json.ts';
import { decode, encode } from '../../../../common/wire/protobuf/codec.ts';
import {
  inParts,
  isLong,
  longShapeOf,
  measureParts,
  partItemsMax,
  writeParts,
} from '../../../../common/wire/protobuf/long-messages.ts';

const kv = (name: string): KeyValue => KeyValue.create({ key: Buffer.from(name), value: Buffer.from('v') });
const [a, b, c] = [kv('a'), kv('b'), kv('c')];
const range = (kvs: KeyValue[]): RangeResponse => RangeResponse.create({ kvs, more: true, count: kvs.length });
const rangeShape = longShapeOf(RangeResponse)!;
const txnShape = longShapeOf(TxnResponse)!;
const header = ResponseHeader.create({ revision: 7 });

/** The result of the steps, and their number. */
function outcome<T>(steps: Generator<void, T>): { readonly value: T; readonly steps: number } {
  for (let count = 0; ; count++) {
    const step = steps.next();
    if (step.done === true) return { value: step.value, steps: count };
  }
}

function encodeInParts(message: TxnResponse, itemsMax: number): { readonly bytes: Buffer; readonly steps: number } {
  const parts = inParts(txnShape, message, itemsMax);
  const bytes = Buffer.alloc(outcome(measureParts(parts)).value);
  const { value: end, steps } = outcome(writeParts(parts, bytes, 0));
  if (end !== bytes.length) throw new Error(`wrote ${end} of ${bytes.length} bytes`);
  return { bytes, steps };
}

test('the parts of a message are as long as asked for, and read as the whole', (t) => {
  const whole = range([a, b, c]);
  const parts = inParts(rangeShape, whole, 2).map((part) =>
    'message' in part ? (part.message as RangeResponse) : undefined,
  );
  t.deepEqual(
    parts.map((part) => [part?.kvs.length, part?.count]),
    [
      [0, 3],
      [2, 0],
      [1, 0],
    ],
  );
  const bytes = Buffer.concat(parts.map((part) => encode(RangeResponse, part!)));
  t.deepEqual(decode(RangeResponse, bytes), whole);
});

test('only messages that take more than one turn are split', (t) => {
  const many = Array.from({ length: partItemsMax }, () => a);
  t.false(isLong(rangeShape, range(many)));
  t.true(isLong(rangeShape, range([...many, b])));
  t.is(longShapeOf(PutResponse), undefined);
});

test('a transaction with long ranges, and transactions in it, is cut within them', (t) => {
  const inner = TxnResponse.create({
    header,
    responses: [
      ResponseOp.create({ responseRange: range([a, b, c, a, b]) }),
      ResponseOp.create({ responsePut: PutResponse.create({ header }) }),
    ],
  });
  const whole = TxnResponse.create({
    header,
    succeeded: true,
    responses: [
      ResponseOp.create({ responseRange: range([a]) }),
      ResponseOp.create({ responseTxn: inner }),
      ResponseOp.create({ responseDeleteRange: DeleteRangeResponse.create({ deleted: 3, prevKvs: [a, b, c] }) }),
    ],
  });
  t.false(isLong(txnShape, whole));
  const { bytes, steps } = encodeInParts(whole, 2);
  t.deepEqual(decode(TxnResponse, bytes), whole);
  t.true(steps > 6);
});

test('many short ranges in one transaction are long together', (t) => {
  const kvs = Array.from({ length: partItemsMax / 2 }, () => a);
  const responses = Array.from({ length: 3 }, () => ResponseOp.create({ responseRange: range(kvs) }));
  const whole = TxnResponse.create({ header, responses });
  t.true(isLong(txnShape, whole));
  t.deepEqual(decode(TxnResponse, encodeInParts(whole, partItemsMax).bytes), whole);
  const texts = jsonMapping(TxnResponse);
  t.is([...texts.inPieces(whole)!].join(''), texts.stringify(whole));
});

test('JSON in pieces equals the complete text', (t) => {
  const many = Array.from({ length: 2 * partItemsMax + 1 }, (_, i) => kv(`k${i}`));
  const texts = jsonMapping(RangeResponse);
  t.is(texts.inPieces(range([a])), undefined);
  t.is([...texts.inPieces(range(many))!].join(''), texts.stringify(range(many)));
  // With nothing before and after the list.
  const deletions = jsonMapping(DeleteRangeResponse);
  const deleted = DeleteRangeResponse.create({ prevKvs: many });
  t.is([...deletions.inPieces(deleted)!].join(''), deletions.stringify(deleted));
  const txns = jsonMapping(TxnResponse);
  const nested = TxnResponse.create({
    header,
    responses: [ResponseOp.create({ responseRange: range(many) }), ResponseOp.create({ responseRange: range([b]) })],
  });
  t.is([...txns.inPieces(nested)!].join(''), txns.stringify(nested));
});
