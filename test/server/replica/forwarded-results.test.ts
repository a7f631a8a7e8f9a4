import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  PutRequest,
  type PutResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import { emptyCommand } from '../../../server/commands/empty-command.ts';
import { type Command, ForwardedResults } from '../../../server/commands/generated/commands.ts';
import { defaultPeerLimits } from '../../../server/peer/limits.ts';
import { encodeOutcome, ForwardedAnswers, inParts } from '../../../server/replica/forwarded-results.ts';

const put: Command = { ...emptyCommand, put: PutRequest.create() };
const response = (revision: number): PutResponse => ({
  header: { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 },
  prevKv: undefined,
});
const carriedOut = (index: number) => encodeOutcome(put, { response: response(index * 10), index });
const parts = (bytesMax: number, ...results: Parameters<typeof inParts>[0]): Buffer[] =>
  [...inParts(results, bytesMax)].map((part) => encode(ForwardedResults, part));

test('small answers are sent together, others in parts, which may arrive in any order and twice', (t) => {
  const results = [carriedOut(1), carriedOut(2), carriedOut(3), carriedOut(4)];
  const { length } = results[0]!.response;
  t.is(parts(4 * length, ...results).length, 1);
  const halves = parts(2 * length, ...results);
  t.is(halves.length, 2);
  const answers = new ForwardedAnswers([put, put, put, put]);
  t.false(answers.take(halves[1]!));
  t.false(answers.take(halves[1]!));
  t.true(answers.take(halves[0]!));
  t.is(answers.lastIndex, 4);
  t.deepEqual(
    answers.results.map((result) => ('response' in result ? (result.response as PutResponse).header?.revision : 0)),
    [10, 20, 30, 40],
  );
});

test('an answer that is too large is sent alone', (t) => {
  const parted = [...inParts([carriedOut(1), carriedOut(2)], 1)];
  t.deepEqual(
    parted.map(({ first, results }) => [first, results.length]),
    [
      [0, 1],
      [1, 1],
    ],
  );
});

test('each command has its own error, and an unknown error counts as a timeout', (t) => {
  const answers = new ForwardedAnswers([put, put, put]);
  const results = [
    encodeOutcome(put, { error: apiError('leaseNotFound') }),
    carriedOut(7),
    { ...encodeOutcome(put, { error: new Error('anything') }), error: 'of a later version' },
  ];
  t.true(answers.take(parts(1_000_000, ...results)[0]!));
  t.deepEqual(
    answers.results.map((result) => ('error' in result ? result.error.message : '')),
    ['etcdserver: requested lease not found', '', 'etcdserver: request timed out'],
  );
  t.is(answers.lastIndex, 7);
});

test('answers to unknown commands change nothing', (t) => {
  const answers = new ForwardedAnswers([put]);
  t.false(answers.take(encode(ForwardedResults, { first: 1, results: [carriedOut(1)] })));
  t.true(answers.take(encode(ForwardedResults, { first: 0, results: [carriedOut(1), carriedOut(2)] })));
  t.is(answers.results.length, 1);
});

test('a command whose answer does not fit into a message was executed, and the client’s error says so', (t) => {
  const response = DeleteRangeResponse.create({
    prevKvs: [KeyValue.create({ value: Buffer.alloc(defaultPeerLimits.messageBytesMax) })],
  });
  const command = { ...emptyCommand, deleteRange: DeleteRangeRequest.create() };
  const answers = new ForwardedAnswers([command]);
  t.true(answers.take(parts(1_000_000, encodeOutcome(command, { response, index: 9 }))[0]!));
  t.like(answers.results[0], { error: apiError('answerTooLarge') });
  t.is(answers.lastIndex, 9);
});
