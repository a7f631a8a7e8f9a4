import test from 'ava';
import { type ForeignQuestion, readReply, upstreamQuery } from '../../../dns/recursion/upstream-query.ts';
import { wireName } from '../harness/build-query.ts';
import { address, buildReply, type ReplyOptions, soa, type TestRecord } from '../harness/build-reply.ts';
import { decodeMessage } from '../harness/decode-message.ts';

const question: ForeignQuestion = {
  octets: Buffer.concat([wireName('WWW.example.com'), Buffer.of(0, 1, 0, 1)]),
  type: 1,
  dnssecOk: true,
  checkingDisabled: true,
};
const query = upstreamQuery(0x1234, question, true);
const read = (options: ReplyOptions) => readReply(buildReply(query, options), query, question);
const a: TestRecord = ['www.example.com', 'A', 300, address('192.0.2.1')];
const opt: TestRecord = ['', 'OPT', 0, Buffer.alloc(0)];

test('a query asks for recursion and repeats what the client wants', (t) => {
  const { id, flags, question: asked, opt: sent } = decodeMessage(query);
  t.deepEqual([id, flags, asked], [0x1234, ['rd', 'ad', 'cd'], 'WWW.example.com. IN A']);
  t.like(sent, { udpOctets: 1232, dnssecOk: true });
  t.is(decodeMessage(upstreamQuery(1, question, false)).opt, undefined);
});

test('only a reply to the question with its id is accepted, in any letter case', (t) => {
  const reply = buildReply(query, { answer: [a] });
  const changed = (at: number, octet: number) => {
    const copy = Buffer.from(reply);
    copy[at] = octet;
    return readReply(copy, query, question);
  };
  t.is(readReply(reply, query, question)?.ttlSeconds, 300);
  t.is(changed(13, 'w'.charCodeAt(0))?.answers, 1);
  t.is(changed(13, 'x'.charCodeAt(0)), undefined);
  t.is(changed(0, 0), undefined);
  t.is(changed(2, 0x01), undefined);
  t.is(changed(5, 2), undefined);
  t.is(changed(7, 2), undefined);
  t.is(readReply(query, query, question), undefined);
  for (let length = 0; length < reply.length; length++) {
    t.is(readReply(reply.subarray(0, length), query, question), undefined);
  }
});

test('a reply with a broken name is not accepted, because clients would not understand it', (t) => {
  const reply = (owner: readonly number[], type: number, data: readonly number[]) => {
    const message = buildReply(query);
    message[7] = 1;
    const record = [...owner, 0, type, 0, 1, 0, 0, 0, 60, 0, data.length, ...data];
    return readReply(Buffer.concat([message, Buffer.from(record)]), query, question);
  };
  const start = buildReply(query).length;
  const whole = [0xc0, 12];
  t.is(reply(whole, 1, [192, 0, 2, 1])?.answers, 1);
  t.is(reply(whole, 5, [1, 97, 0xc0, 16])?.answers, 1);
  t.is(reply(whole, 15, [0, 1, 0xc0, 16])?.answers, 1);
  for (const broken of [
    [0xc0, start],
    [0xc0, start + 4],
    [0xc0, 0],
    [0xff, 0xff],
    [1, 97, 0xc0, start],
  ]) {
    t.is(reply(broken, 1, [192, 0, 2, 1]), undefined);
  }
  t.is(reply(whole, 5, [0xc0, start + 12]), undefined);
  t.is(reply(whole, 15, [0, 1, 0xc0, start + 14]), undefined);
});

test('an answer may be cached as long as its shortest TTL, an absence as long as its SOA says', (t) => {
  const cname: TestRecord = ['www.example.com', 'CNAME', 20, wireName('a.example.com')];
  const ttlOf = (options: ReplyOptions) => read(options)?.ttlSeconds;
  const negative = (ttl: number, minimum: number) => [['example.com', 'SOA', ttl, soa(minimum)]] as const;
  t.is(ttlOf({ answer: [cname, a] }), 20);
  t.is(ttlOf({ answer: [['www.example.com', 'A', 2 ** 31, address('192.0.2.1')]] }), 0);
  t.is(ttlOf({ answer: [a], isTruncated: true }), 0);
  t.is(ttlOf({ answer: [a], additional: [['x.example.com', 'A', 1, address('192.0.2.1')], opt] }), 300);
  t.is(ttlOf({ rcode: 3, authority: negative(600, 60) }), 60);
  t.is(ttlOf({ rcode: 3, authority: negative(30, 60) }), 30);
  t.is(ttlOf({ authority: negative(10 ** 6, 10 ** 6) }), 3 * 3600);
  t.is(ttlOf({ answer: [cname], authority: negative(600, 600) }), 20);
  t.is(ttlOf({ rcode: 3 }), 0);
  t.is(ttlOf({ answer: [cname] }), 0);
  t.is(ttlOf({ rcode: 2, answer: [a] }), 0);
});

test('the OPT record is removed, and so is what comes after it', (t) => {
  const more: TestRecord = ['x.example.com', 'A', 1, address('192.0.2.1')];
  const reply = read({ answer: [a], additional: [more, opt, more] })!;
  t.is(reply.ends.length, 2);
  t.is(reply.octets.length, reply.ends[1]!);
});

test('a server that only names others does not recurse', (t) => {
  const authority = [['com', 'NS', 60, wireName('a.gtld-servers.net')]] as const;
  t.true(read({ authority, recursionAvailable: false })?.isReferral);
  t.false(read({ authority })?.isReferral);
});

test('a reply with TC may end anywhere after its question', (t) => {
  const reply = buildReply(query, { answer: [a, a], isTruncated: true });
  for (let length = 12 + question.octets.length; length <= reply.length; length++) {
    t.like(readReply(reply.subarray(0, length), query, question), { isTruncated: true, ttlSeconds: 0 });
  }
  t.is(readReply(reply.subarray(0, 20), query, question), undefined);
});
