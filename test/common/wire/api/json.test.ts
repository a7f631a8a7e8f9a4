import test from 'ava';
import * as m from '../../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../../common/wire/api/generated/service.ts';
import { JsonError, jsonMapping, messageTypeOf } from '../../../../common/wire/api/json.ts';
import { decode, encode } from '../../../../common/wire/protobuf/codec.ts';
import type { MessageType } from '../../../../common/wire/protobuf/message-type.ts';
import fc from '../../../harness/fast-check.ts';
import { processorMs } from '../../../harness/processor-ms.ts';
import { messageArbitrary } from './message-arbitrary.ts';

const put = jsonMapping(m.PutRequest);
const range = jsonMapping(m.RangeRequest);
const txn = jsonMapping(m.TxnRequest);

function rejected(parse: () => unknown): string {
  try {
    parse();
  } catch (error) {
    if (error instanceof JsonError) return error.message;
    throw error;
  }
  throw new Error('was accepted');
}

// ---- printing

test('a response is printed with names of the .proto file, 64-bit numbers as strings and bytes as base64', (t) => {
  const response = m.RangeResponse.create({
    header: m.ResponseHeader.create({
      clusterId: 14841639068965178418n,
      memberId: 10276657743932975437n,
      revision: 9,
      raftTerm: 2,
    }),
    kvs: [
      m.KeyValue.create({
        key: Buffer.from('foo'),
        createRevision: 2,
        modRevision: 9,
        version: 4,
        value: Buffer.from('bar'),
        lease: -5n,
      }),
    ],
    more: true,
    count: 1,
  });
  t.is(
    jsonMapping(m.RangeResponse).stringify(response),
    '{"header":{"cluster_id":"14841639068965178418","member_id":"10276657743932975437","revision":"9","raft_term":"2"},' +
      '"kvs":[{"key":"Zm9v","create_revision":"2","mod_revision":"9","version":"4","value":"YmFy","lease":"-5"}],' +
      '"more":true,"count":"1"}',
  );
});

test('names that are upper case in the .proto file stay upper case', (t) => {
  t.is(
    jsonMapping(m.LeaseGrantResponse).stringify(m.LeaseGrantResponse.create({ id: 7n, ttl: 60 })),
    '{"ID":"7","TTL":"60"}',
  );
});

test('fields with default values are omitted, and an empty message is {}', (t) => {
  t.is(jsonMapping(m.RangeResponse).stringify(m.RangeResponse.create()), '{}');
  t.is(
    jsonMapping(m.WatchResponse).stringify(m.WatchResponse.create({ header: m.ResponseHeader.create() })),
    '{"header":{}}',
  );
});

test('the type of an event is omitted for a put and DELETE for a deletion', (t) => {
  const kv = m.KeyValue.create({ key: Buffer.from('a') });
  const event = jsonMapping(m.Event);
  t.is(event.stringify(m.Event.create({ type: m.EventEventType.PUT, kv })), '{"kv":{"key":"YQ=="}}');
  t.is(event.stringify(m.Event.create({ type: m.EventEventType.DELETE, kv })), '{"type":"DELETE","kv":{"key":"YQ=="}}');
});

test('an enum value without a name is printed as its number', (t) => {
  t.is(jsonMapping(m.AlarmMember).stringify(m.AlarmMember.create({ alarm: 9 })), '{"alarm":9}');
});

test('text is escaped', (t) => {
  const member = m.Member.create({ name: 'a"b\\c\n\u0001é😀', peerURLs: [] } as Partial<m.Member>);
  t.deepEqual(JSON.parse(jsonMapping(m.Member).stringify(member)), { name: 'a"b\\c\n\u0001é😀' });
});

test('a number beyond 2^53 is printed in digits, not with an exponent', (t) => {
  t.is(
    jsonMapping(m.ResponseHeader).stringify(m.ResponseHeader.create({ revision: 2 ** 62 })),
    '{"revision":"4611686018427387904"}',
  );
});

// ---- reading

test('both spellings of a field name are read', (t) => {
  for (const name of ['range_end', 'rangeEnd']) {
    t.deepEqual(range.parse(`{"${name}":"Zg=="}`), m.RangeRequest.create({ rangeEnd: Buffer.from('f') }));
  }
  t.is(jsonMapping(m.LeaseGrantRequest).parse('{"ID":3}').id, 3n);
});

test('64-bit integers are read exactly, from strings and from numbers, with exponents and fractions that are whole', (t) => {
  const values: [string, bigint][] = [
    ['7587862094738563589', 7587862094738563589n],
    ['"7587862094738563589"', 7587862094738563589n],
    ['-9223372036854775808', -9223372036854775808n],
    ['1e3', 1000n],
    ['1.50e1', 15n],
    ['1200e-2', 12n],
    ['"1E2"', 100n],
    ['0', 0n],
    ['-0', 0n],
    ['0.000', 0n],
    ['0e999999999', 0n],
  ];
  for (const [text, value] of values) t.is(put.parse(`{"lease":${text}}`).lease, value, text);
});

test('base64 is read in both alphabets, with and without padding, and with the line breaks of base64(1)', (t) => {
  const bytes = Buffer.from([0xfb, 0xff, 0xfe, 0x01]);
  for (const text of [
    '+//+AQ==',
    '-__-AQ==',
    '+//+AQ',
    '-__-AQ',
    '+//\\n+AQ==\\r\\n',
    '+\\/\\/+AQ==',
    '\\u002b//+AQ==',
  ]) {
    t.deepEqual(put.parse(`{"key":"${text}"}`).key, bytes, text);
  }
  t.is(put.parse('{"key":""}').key.length, 0);
});

test('enums are read by name and by number, unknown numbers included', (t) => {
  t.is(range.parse('{"sort_order":"DESCEND"}').sortOrder, 2);
  t.is(range.parse('{"sort_order":2}').sortOrder, 2);
  t.is(range.parse('{"sort_order":77}').sortOrder, 77);
});

test('null means absent, also for a second member of a oneof', (t) => {
  t.deepEqual(range.parse('{"key":null,"limit":null,"serializable":null}'), m.RangeRequest.create());
  const op = jsonMapping(m.RequestOp).parse('{"request_put":{"key":"YQ=="},"request_range":null}');
  t.is(op.requestPut?.key.toString(), 'a');
});

test('unknown fields are skipped, whatever they hold', (t) => {
  const text =
    '{"nope":{"a":[1,{"b":null},"\\u00e9\\"}"],"c":-1.5e-3},"__proto__":{"x":true},"key":"YQ==","more":[[],{}]}';
  t.deepEqual(put.parse(text), m.PutRequest.create({ key: Buffer.from('a') }));
});

test('white space is allowed wherever JSON allows it', (t) => {
  t.is(range.parse(' \t\r\n{ "limit" : 5 , "keys_only" :\ttrue }\n').limit, 5);
});

test('no body is the message with nothing set', (t) => {
  t.deepEqual(put.parseBody(Buffer.alloc(0)), m.PutRequest.create());
  t.deepEqual(put.parseBody(Buffer.from(' \r\n')), m.PutRequest.create());
});

test('a body is UTF-8', (t) => {
  const text = jsonMapping(m.AuthUserAddRequest).parseBody(Buffer.from('{"name":"zoë 😀"}'));
  t.is(text.name, 'zoë 😀');
  const broken = Buffer.concat([Buffer.from('{"name":"zo'), Buffer.from([0xc3, 0x28]), Buffer.from('"}')]);
  t.is(
    rejected(() => jsonMapping(m.AuthUserAddRequest).parseBody(broken)),
    'json: not UTF-8 at byte 12',
  );
});

test('nested transactions are read', (t) => {
  const inner = txn.parse(
    '{"compare":[{"result":"EQUAL","target":"MOD","key":"YQ==","mod_revision":"0"}],' +
      '"success":[{"request_txn":{"success":[{"requestPut":{"key":"YQ==","value":"Yg=="}}]}}]}',
  );
  t.is(inner.compare[0]?.target, m.CompareCompareTarget.MOD);
  t.is(inner.success[0]?.requestTxn?.success[0]?.requestPut?.value.toString(), 'b');
});

// ---- refusing

const refused: Record<string, readonly string[]> = {
  'PutRequest.key as base64 text': ['12', '"a b="', '"a"', '"Zg="', '"Zg==Zg=="', '"é"', 'true'].map(
    (it) => `{"key":${it}}`,
  ),
  'PutRequest.lease as an integer': [
    '"x"',
    '""',
    '" 1"',
    '1.5',
    '9223372036854775808',
    '1e99999',
    '9.007199254740993e15',
    '[]',
    'false',
  ].map((it) => `{"lease":${it}}`),
  'PutRequest.prev_kv as true or false': ['{"prev_kv":"true"}', '{"prev_kv":1}'],
  'field "prevKv" is given twice': ['{"prev_kv":true,"prevKv":true}'],
  'PutRequest as an object': ['[]', 'null', '"x"'],
  JSON: ['', '{', '{"key":"YQ==",}', "{'key':1}", '{"key":"YQ=="} x', '{"no":01}', '{"no":NaN}', '{"no":[1,]}'],
};

for (const [cause, texts] of Object.entries(refused)) {
  test(`a refusal names its cause: ${cause}`, (t) => {
    for (const text of texts) t.true(rejected(() => put.parse(text)).includes(cause), text);
  });
}

test('an unknown enum name is refused with the names there are', (t) => {
  t.is(
    rejected(() => range.parse('{"sort_order":"DESC"}')),
    'json: expected etcdserverpb.RangeRequest.sort_order as one of NONE, ASCEND, DESCEND, found "DESC"',
  );
});

test('an unsigned field refuses negative numbers', (t) => {
  t.regex(
    rejected(() => jsonMapping(m.MemberRemoveRequest).parse('{"ID":-1}')),
    /MemberRemoveRequest\.ID as an integer of uint64, found -1/,
  );
});

test('a list is refused where an object is expected, and the reverse', (t) => {
  t.regex(
    rejected(() => txn.parse('{"compare":{}}')),
    /TxnRequest\.compare as a list, found an object/,
  );
  t.regex(
    rejected(() => txn.parse('{"compare":[[]]}')),
    /TxnRequest\.compare as an object, found a list/,
  );
  t.regex(
    rejected(() => txn.parse('{"success":[null]}')),
    /TxnRequest\.success as an object, found null/,
  );
});

test('two members of a oneof are refused', (t) => {
  t.is(
    rejected(() => jsonMapping(m.RequestOp).parse('{"request_put":{},"request_range":{}}')),
    'json: etcdserverpb.RequestOp: field "request_range" is one too many of request',
  );
});

test('input nested deeper than 100 is refused, in known and in unknown fields', (t) => {
  const deepTxn = `${'{"success":[{"request_txn":'.repeat(60)}{}${'}]}'.repeat(60)}`;
  t.regex(
    rejected(() => txn.parse(deepTxn)),
    /nested deeper than 100$/,
  );
  t.regex(
    rejected(() => put.parse(`{"no":${'['.repeat(200_000)}1234567890123456789${']'.repeat(200_000)}}`)),
    /nested too deeply$/,
  );
  t.notThrows(() => put.parse(`{"no":${'['.repeat(90)}${']'.repeat(90)}}`));
});

test('a number of a million digits is refused without being computed', (t) => {
  let refusal = '';
  const took = processorMs(() => {
    refusal = rejected(() => put.parse(`{"lease":${'9'.repeat(1_000_000)}}`));
  });
  t.regex(refusal, /as an integer of int64/);
  t.true(took < 2_000, `${took} ms`);
});

// ---- properties

const types: readonly MessageType<unknown>[] = [
  ...new Set(
    Object.values(methods).flatMap(({ request, response }) => [
      messageTypeOf<unknown>(request),
      messageTypeOf<unknown>(response),
    ]),
  ),
];

for (const type of types) {
  test(`any ${type.name} is unchanged after a round trip through JSON and protobuf`, async (t) => {
    const mapping = jsonMapping(type);
    await fc.assert(
      fc.property(messageArbitrary(type), (message) => {
        const text = mapping.stringify(message);
        JSON.parse(text);
        t.deepEqual(mapping.parse(text), message);
        t.deepEqual(mapping.parseBody(Buffer.from(text)), message);
        t.is(mapping.stringify(decode(type, encode(type, message))), text);
      }),
      { numRuns: 30 },
    );
  });
}

test('everything that JSON.parse refuses is refused, and only JsonError is thrown', async (t) => {
  const valid = messageArbitrary(m.TxnRequest).map((message) => txn.stringify(message));
  const tokens = [
    '{',
    '}',
    '[',
    ']',
    ',',
    ':',
    '"',
    '\\',
    '\\u',
    'null',
    'true',
    '-',
    '1e',
    '0',
    '.',
    ' ',
    '\n',
    '\u0000',
    'é',
    '😀',
  ];
  const damaged = fc
    .tuple(
      valid,
      fc.array(fc.tuple(fc.nat(), fc.nat({ max: 3 }), fc.constantFrom(...tokens, '')), { minLength: 1, maxLength: 4 }),
    )
    .map(([text, edits]) => edits.reduce((out, [at, cut, put]) => splice(out, at % (out.length + 1), cut, put), text));
  let accepted = 0;
  await fc.assert(
    fc.property(fc.oneof(damaged, fc.string(), fc.json()), (text) => {
      try {
        txn.parse(text);
      } catch (error) {
        t.true(error instanceof JsonError, String(error));
        return;
      }
      accepted++;
      t.notThrows(() => JSON.parse(text));
    }),
    { numRuns: 3_000 },
  );
  t.true(accepted > 0);
});

function splice(text: string, at: number, cut: number, insert: string): string {
  return text.slice(0, at) + insert + text.slice(at + cut);
}
