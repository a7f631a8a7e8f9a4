// Random requests of every kind, and random watches on streams with and without room: every watch
// must see what the model says. (watch/watch-history.test.ts has many changes in progress at the
// same time.)

import assert from 'node:assert/strict';
import test from 'ava';
import type { WatchRequest, WatchResponse } from '../../../common/wire/api/generated/messages.ts';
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
/** Small, so that there are fragments. */
const fragmentBytes = 260;

const stream = fc.nat({ max: streamCount - 1 });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: operation },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('watch' as const), stream, request: watchRequest }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('room' as const), stream, messages: fc.nat({ max: 4 }) }) },
);

interface Watching {
  readonly stream: TestStream<WatchRequest, WatchResponse>;
  readonly checker: WatchChecker;
}

async function follow(steps: readonly Step[], valueCacheBytesMax: number): Promise<void> {
  const node = await TestNode.open({ budgets: { valueCacheBytesMax } });
  Object.defineProperty(node.node.watches, 'fragmentBytes', { value: fragmentBytes });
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
      const expected = onModel(model, each);
      assert.deepEqual(await onSubject(subjectOf(node), each), expected);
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
}

test('every watch sees exactly the model’s events from its start, whatever room its stream has', async (t) => {
  const property = fc.asyncProperty(
    fc.array(step, { maxLength: 60, size: 'max' }),
    fc.constantFrom(0, 60, 10_000),
    follow,
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 150 }));
});
