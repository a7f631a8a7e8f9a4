// Compares the model with Debian's etcd. So the model that our node is tested with is itself tested
// with an independent server.

import assert from 'node:assert/strict';
import { errorTable } from '../../../common/wire/api/errors.ts';
import {
  RangeRequest,
  type RequestOp,
  type WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { RegistryEtcd } from '../../agent/registry-etcd.ts';
import { eventually } from '../../harness/eventually.ts';
import fc from '../../harness/fast-check.ts';
import { testCall, toTheEnd } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';
import { withTools } from '../../harness/tools.ts';
import { KvModel } from './kv-model.ts';
import { type Operation, operation } from './operations.ts';
import { onModel, onSubject, type Subject } from './run-operation.ts';
import { WatchChecker } from './watch-checker.ts';
import { watchCreation } from './watch-requests.ts';

const test = withTools('etcd');

/** In etcd, a store that was never compacted accepts a compaction at 0, which has no effect. */
const comparable = (each: Operation): boolean => each.kind !== 'compact' || each.revision > 0;

/**
 * etcd does not detect that a delete without an end covers a put in the same transaction; we do
 * (request-checks.ts).
 */
function isStricter(step: Operation, { refused }: { refused?: string }): boolean {
  const endless = (ops: readonly RequestOp[]): boolean =>
    ops.some(
      ({ requestDeleteRange, requestTxn }) =>
        requestDeleteRange?.rangeEnd.equals(toTheEnd) ||
        (requestTxn !== undefined && endless([...requestTxn.success, ...requestTxn.failure])),
    );
  if (step.kind !== 'txn' || refused !== errorTable.duplicateKey.message) return false;
  return endless([...step.request.success, ...step.request.failure]);
}

function subjectOf(etcd: RegistryEtcd): Subject {
  return {
    service: etcd.client,
    answer: async (call) => call(),
    revision: async () => {
      const request = RangeRequest.create({ key: Buffer.from('x'), countOnly: true });
      return (await etcd.client.range(request, testCall)).header!.revision;
    },
  };
}

test('etcd answers every request as the model does', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const subject = subjectOf(etcd);
  const property = fc.property(fc.array(operation.filter(comparable), { maxLength: 60 }), async (steps) => {
    // A new store each time: revisions start at 1.
    await etcd.kill();
    etcd.wipe();
    await etcd.restart();
    const model = new KvModel();
    for (const step of steps) {
      const expected = onModel(model, step);
      if (isStricter(step, expected)) continue;
      const actual = await onSubject(subject, step);
      // If there are several reasons to reject a transaction, etcd 3.4 reports a put's reason
      // first, and 3.6 the first in the list.
      const bothRefused = step.kind === 'txn' && actual.refused !== undefined && expected.refused !== undefined;
      if (!bothRefused) assert.deepEqual(actual, expected);
    }
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 15, endOnFailure: true }));
});

test('etcd’s watches see what the model says, live and from history', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const subject = subjectOf(etcd);
  const steps = fc.array(operation.filter(comparable), { minLength: 15, maxLength: 40 });
  // 3.4 does not mark a rejected creation as such, and knows only one of several watches with the
  // same id.
  const creations = fc.array(watchCreation.filter(isAccepted), { minLength: 1, maxLength: 4 });
  const property = fc.property(steps, creations, creations, async (changes, early, late) => {
    await etcd.kill();
    etcd.wipe();
    await etcd.restart();
    const model = new KvModel();
    const watchings = early.map((request) => watchAt(etcd, model, request));
    await eventually('the watches to stand', () => watchings.every(({ stream }) => stream.received.length > 0));
    for (const step of changes) {
      const expected = onModel(model, step);
      if (!isStricter(step, expected)) await onSubject(subject, step);
    }
    watchings.push(...late.map((request) => watchAt(etcd, model, request)));
    for (const { stream, checker } of watchings) {
      await eventually('every event', () => {
        checker.heard(stream.take());
        return checker.complete;
      });
      checker.checkComplete();
      stream.cancel();
    }
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 8, endOnFailure: true }));
});

function isAccepted({ createRequest }: WatchRequest): boolean {
  const { key, rangeEnd } = createRequest!;
  return rangeEnd.length === 0 || rangeEnd.equals(toTheEnd) || Buffer.compare(key, rangeEnd) < 0;
}

function watchAt(etcd: RegistryEtcd, model: KvModel, request: WatchRequest) {
  const stream = new TestStream<WatchRequest, WatchResponse>((call, out) => etcd.client.watch(call, out));
  const checker = new WatchChecker(model);
  checker.sent(request);
  stream.request(request);
  return { stream, checker };
}
