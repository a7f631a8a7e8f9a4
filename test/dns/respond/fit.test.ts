import test from 'ava';
import { addressOctets } from '../../../common/host/address-octets.ts';
import { fitAnswer } from '../../../dns/respond/fit.ts';
import { MessageWriter } from '../../../dns/wire/message-writer.ts';
import { nameFromText } from '../../../dns/wire/name.ts';
import type { AnswerRecord } from '../../../dns/wire/record.ts';
import type { Answer } from '../../../dns/zone/answer.ts';
import { decodeMessage } from '../harness/decode-message.ts';

const owner = nameFromText('web.service.rollcall.internal');
const question = { name: owner, type: 33 };

/** SRV records to `a`, `b`, … in 10.0.0.0/24, each with its address as glue. */
function srvRecords(count: number): AnswerRecord[] {
  return Array.from({ length: count }, (_, index) => {
    const target = nameFromText(`${String.fromCharCode(97 + index)}.example`);
    return {
      record: { name: owner, type: 33, ttl: 5, data: { kind: 'srv', priority: 1, weight: 1, port: 80, target } },
      glue: [{ name: target, type: 1, ttl: 5, data: { kind: 'octets', octets: addressOctets(`10.0.0.${index}`)! } }],
    };
  });
}

// Worked example: header 12, question 31 + 4. An SRV record is 2 (pointer) + 10 + 6 + 11
// (`\1a\7example\0`, in full) = 29, and its glue is 2 (pointer) + 10 + 4 = 16.
const head = 12 + 31 + 4;
const srvOctets = 29;
const glueOctets = 16;

function cutTo(count: number, octetsMax: number, mayTruncate = true) {
  const answer: Answer = { rcode: 0, dependsOn: undefined, authority: [], answers: srvRecords(count) };
  const fitted = fitAnswer(question, answer, { writer: new MessageWriter(), octetsMax, mayTruncate, client: 1 });
  const [only] = fitted.encoded;
  return { ...fitted, ...only, decoded: decodeMessage(Buffer.from(only.message, 'latin1')) };
}

test('what fits exactly is complete, one octet less costs the last glue record and no TC', (t) => {
  const size = head + 3 * (srvOctets + glueOctets);
  const exact = cutTo(3, size);
  t.is(exact.message.length, size);
  t.true(exact.isComplete);
  const less = cutTo(3, size - 1);
  t.is(less.message.length, size - glueOctets);
  t.false(less.isComplete);
  t.false(less.isTruncated);
  t.is(less.decoded.answer.length, 3);
  t.is(less.decoded.additional.length, 2);
});

test('all answers and no glue still is not truncated; one octet less is, and has whole pairs', (t) => {
  const size = head + 3 * srvOctets;
  const bare = cutTo(3, size);
  t.false(bare.isTruncated);
  t.is(bare.decoded.additional.length, 0);
  const cut = cutTo(3, size - 1);
  t.true(cut.isTruncated);
  t.deepEqual(cut.decoded.flags, ['qr', 'aa', 'tc']);
  t.deepEqual(cut.decoded.answer.length, 1);
  t.deepEqual(cut.decoded.additional, ['a.example. 5 IN A 10.0.0.0']);
});

test('where TC means nothing, as many pairs as fit are the answer', (t) => {
  const { isTruncated, isComplete, decoded } = cutTo(20, 512, false);
  t.false(isTruncated);
  t.false(isComplete);
  t.deepEqual(decoded.flags, ['qr', 'aa']);
  t.is(decoded.answer.length, Math.floor((512 - head) / (srvOctets + glueOctets)));
});

test('a record that did not fit leaves nothing that later names could point to', (t) => {
  const writer = new MessageWriter();
  writer.begin(question, 0, { octetsMax: head + 20, pointsToAnswers: true });
  const [first] = srvRecords(1);
  t.false(writer.append('answer', first!.record));
  t.is(writer.length, head);
  const message = decodeMessage(Buffer.from(writer.finish(), 'latin1'));
  t.deepEqual(message.answer, []);
});

test('where not even one pair has room, an answer goes without its address', (t) => {
  const { isTruncated, decoded } = cutTo(2, head + srvOctets);
  t.true(isTruncated);
  t.is(decoded.answer.length, 1);
  t.deepEqual(decoded.additional, []);
});
