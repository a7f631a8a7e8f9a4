// Random requests of every kind, and random watches on streams with and without room: every watch
// must see what the model says. (watch/watch-history.test.ts has many changes in progress at the
// same time.)

import assert from 'node:assert/strict';
import test from 'ava';
import { errorTable } from '../../../common/wire/api/errors.ts';
import {
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import fc from '../../harness/fast-check.ts';
import { TestNode } from '../../harness/test-node.ts';
import type { TestStream } from '../../harness/test-stream.ts';
import { KvModel } from './kv-model.ts';
import { type Operation, operation } from './operations.ts';
import { onModel, onSubject, subjectOf } from './run-operation.ts';
import { WatchChecker } from './watch-checker.ts';
import { watchRequest } from './watch-requests.ts';

type Step =
  | Operation
  | { readonly kind: 'watch'; readonly stream: number; readonly request: WatchRequest }
  | { readonly kind: 'room'; readonly stream: number; readonly messages: number };

const streamCount = 3;
/** The limit of requests. Small, so that there are fragments. */
const fragmentBytes = 160;

const stream = fc.nat({ max: streamCount - 1 });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: operation },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('watch' as const), stream, request: watchRequest }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('room' as const), stream, messages: fc.nat({ max: 4 }) }) },
);

const key = Buffer.from('a');
const createRequest = WatchCreateRequest.create({ key, startRevision: 1, prevKv: true, fragment: true });
/** Few random histories have fragments. */
const lateWatch: Step[] = [
  ...Array<Step>(4).fill({ kind: 'put', request: PutRequest.create({ key, value: Buffer.alloc(40) }) }),
  { kind: 'watch', stream: 0, request: WatchRequest.create({ createRequest }) },
];

interface Watching {
  readonly stream: TestStream<WatchRequest, WatchResponse>;
  readonly checker: WatchChecker;
}

/** Resolves with the number of fragments. */
async function follow(steps: readonly Step[], valueCacheBytesMax: number): Promise<number> {
  const node = await TestNode.open({ requestBytesMax: fragmentBytes, budgets: { valueCacheBytesMax } });
  const model = new KvModel();
  const watchings: Watching[] = Array.from({ length: streamCount }, () => ({
    stream: node.watchStream(),
    checker: new WatchChecker(model, fragmentBytes),
  }));
  for (const each of steps) {
    if (each.kind === 'watch') {
      const { stream: asked, checker } = watchings[each.stream]!;
      checker.heard(asked.take());
      checker.sent(each.request);
      asked.request(each.request);
    } else if (each.kind === 'room') {
      watchings[each.stream]!.stream.makeRoom(each.messages);
    } else {
      const outcome = await onSubject(subjectOf(node), each);
      // The model has no limit.
      if (outcome.refused !== errorTable.requestTooLarge.message) assert.deepEqual(outcome, onModel(model, each));
      for (const { stream: heard, checker } of watchings) checker.heard(heard.take());
    }
  }
  for (const watching of watchings) watching.stream.makeRoom();
  await node.clock.settle();
  for (const { stream: heard, checker } of watchings) {
    checker.heard(heard.take());
    checker.checkComplete();
  }
  assert.equal(node.failure, undefined);
  await node.stop();
  return watchings.reduce((sum, { checker }) => sum + checker.fragments, 0);
}

test('every watch sees exactly the model’s events from its start, whatever room its stream has', async (t) => {
  let fragments = 0;
  const property = fc.property(
    fc.array(step, { maxLength: 60, size: 'max' }),
    fc.constantFrom(0, 60, 10_000),
    async (steps, cacheBytes) => {
      fragments += await follow(steps, cacheBytes);
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 150, examples: [[lateWatch, 0]] }));
  t.true(fragments > 0);
});
