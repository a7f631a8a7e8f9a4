// Large or many reads on a whole node: they end when their client cancels, hold a limited amount of
// memory together, do not delay small ones, and are read from disk once.

import test from 'ava';
import type { Call, MaybePromise } from '../../../common/wire/api/call.ts';
import { isApiError } from '../../../common/wire/api/errors.ts';
import {
  LeaseLeasesRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  TxnRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { LargeAnswer, LargeAnswers } from '../../../common/wire/api/large-answers.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';

const keys = 3_000;
const everything = RangeRequest.create({ key: Buffer.from('k'), rangeEnd: prefixEnd('k') });
const one = RangeRequest.create({ key: Buffer.from('k00001') });
const few = RangeRequest.create({ key: Buffer.from('k0000'), rangeEnd: prefixEnd('k0000') });

async function filledNode(valueBytes = 100): Promise<TestNode> {
  const node = await TestNode.open();
  const name = (i: number): string => `k${String(i).padStart(5, '0')}`;
  await Promise.all(Array.from({ length: keys }, (_, i) => node.put(name(i), 'v'.repeat(valueBytes))));
  return node;
}

/** The state after a start: the index is in memory, and the values are only in the store. */
async function forgetValues(node: TestNode): Promise<void> {
  await node.clock.runFor(1_000);
  const { cache, keys: index } = node.node.store;
  index.visit({ start: '', end: null, single: false }, (record) => {
    cache.drop(record);
    return true;
  });
}

/** A client's call whose large response counts until `end`, like a transport's. */
class ClientCall implements Call {
  readonly metadata = new Map<string, string>();
  readonly timeoutMs = undefined;
  readonly peer = 'test';
  cancelled = false;
  readonly #answer: LargeAnswer;

  constructor(answers: LargeAnswers) {
    this.#answer = new LargeAnswer(answers);
  }

  onCancel(): void {}

  holdBytes(bytes: number): MaybePromise<void> {
    return this.#answer.take(bytes);
  }

  end(): void {
    this.#answer.end();
  }

  leave(): void {
    this.cancelled = true;
    this.end();
  }
}

test('reads of a disconnected client end at their next turn, before they have read everything', async (t) => {
  const node = await filledNode();
  const answers = new LargeAnswers();
  const calls = Array.from({ length: 200 }, () => new ClientCall(answers));
  const outcomes = calls.map(async (call) => node.service.range(everything, call));
  await node.clock.turn();
  const before = node.node.store.counts.ranges;
  for (const call of calls) call.leave();
  for (const outcome of await node.clock.outcome(Promise.allSettled(outcomes))) {
    t.true(outcome.status === 'rejected' && isApiError(outcome.reason, 'requestCancelled'));
  }
  t.is(node.node.store.counts.ranges, before);
  t.is(answers.bytes, 0);
});

test('large reads are answered in order of arrival, a few at a time; small ones do not wait for them', async (t) => {
  const node = await filledNode(1_000);
  const answers = new LargeAnswers(8_000_000, 4_000_000);
  const done: number[] = [];
  const calls = Array.from({ length: 6 }, () => new ClientCall(answers));
  const reads = calls.map(async (call, i) => {
    const answer = await node.service.range(everything, call);
    done.push(i);
    return answer;
  });
  await node.clock.settle();
  t.deepEqual(done, [0, 1]);
  t.is((await node.clock.outcome((async () => node.service.range(few, new ClientCall(answers)))())).kvs.length, 10);
  for (const call of calls) {
    call.end();
    await node.clock.settle();
  }
  t.deepEqual(done, [0, 1, 2, 3, 4, 5]);
  for (const { kvs } of await Promise.all(reads)) t.is(kvs.length, keys);
});

test('transactions that read a lot need admission too, including those that write', async (t) => {
  const node = await filledNode(1_000);
  const answers = new LargeAnswers(8_000_000, 8_000_000);
  const ranges = Array.from({ length: 3 }, () => RequestOp.create({ requestRange: everything }));
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from('x'), value: Buffer.from('y') }) });
  for (const success of [ranges, [put, ...ranges]]) {
    const [first, second] = [new ClientCall(answers), new ClientCall(answers)];
    const request = TxnRequest.create({ success });
    let answered = 0;
    const count = (): number => answered++;
    const outcomes = [first, second].map(async (call) => node.service.txn(request, call));
    for (const outcome of outcomes) void outcome.then(count);
    await node.clock.settle();
    t.is(answered, 1);
    first.end();
    await node.clock.settle();
    t.is(answered, 2);
    second.end();
  }
  t.is(answers.bytes, 0);
});

test('values that a read loads from disk stay in memory, whatever kind of read it is', async (t) => {
  const reads: Record<string, (node: TestNode) => Promise<unknown>> = {
    'a range of everything': (node) => node.answer(() => node.service.range(everything, testCall)),
    'a range of a few keys': (node) => node.answer(() => node.service.range(few, testCall)),
    'a range in another order': (node) =>
      node.answer(() => node.service.range(RangeRequest.create({ ...everything, sortOrder: 2 }), testCall)),
    'a single key': (node) => node.answer(() => node.service.range(one, testCall)),
    'a transaction': (node) =>
      node.answer(() =>
        node.service.txn(TxnRequest.create({ success: [RequestOp.create({ requestRange: everything })] }), testCall),
      ),
  };
  const node = await filledNode();
  for (const [name, read] of Object.entries(reads)) {
    await forgetValues(node);
    t.is(node.node.store.keys.get('k00001')!.value, null, name);
    await read(node);
    t.is(node.node.store.keys.get('k00001')!.value?.toString(), 'v'.repeat(100), name);
  }
  const now = node.service.range(few, testCall);
  t.false(now instanceof Promise);
  t.is((now as RangeResponse).kvs.length, 10);
});

test('long lists of leases and of their keys need admission, too', async (t) => {
  const node = await TestNode.open();
  await Promise.all(Array.from({ length: 6_000 }, () => node.grant(60)));
  const answers = new LargeAnswers(8_000_000, 8_000_000);
  const [first, second] = [new ClientCall(answers), new ClientCall(answers)];
  let answered = 0;
  const lists = [first, second].map(async (call) => {
    const { leases } = await node.service.leaseLeases(LeaseLeasesRequest.create(), call);
    answered++;
    return leases.length;
  });
  await node.clock.settle();
  t.is(answered, 1);
  first.end();
  t.deepEqual(await node.clock.outcome(Promise.all(lists)), [6_000, 6_000]);
});
