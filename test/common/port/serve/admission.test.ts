import test from 'ava';
import { Admission } from '../../../../common/port/serve/admission.ts';
import { writeCostOf } from '../../../../common/port/serve/call-cost.ts';
import type { Call } from '../../../../common/wire/api/call.ts';
import { callerPath } from '../../../../common/wire/api/caller-path.ts';
import * as m from '../../../../common/wire/api/generated/messages.ts';
import { proxyClientsName } from '../../../../common/wire/api/proxy-path.ts';
import { testCall } from '../../../harness/test-node.ts';

const from = (peer: string, more: Partial<Call> = {}): Call => ({ ...testCall, peer, ...more });

function gate(waitingMax = 1e6) {
  const admission = new Admission({ limits: { window: 200, waitingMax }, pathOf: callerPath });
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  const run = (name: string, call: Call, cost: number): Promise<unknown> =>
    Promise.resolve(
      admission.run(call, cost, () => new Promise<void>((end) => void (begun.push(name) && ends.push(end)))),
    );
  const endOne = async (): Promise<void> => {
    ends.shift()!();
    await new Promise(setImmediate);
  };
  return { admission, begun, run, endOne };
}

test('only a window of work is in progress, and a small call passes a flood from the same address', async (t) => {
  const { admission, begun, run, endOne } = gate();
  for (let each = 0; each < 50; each++) void run('flood', from('10.0.0.1:1'), 100);
  void run('small', from('10.0.0.1:2'), 3);
  t.deepEqual([begun, admission.waiting], [['flood', 'flood'], 49]);
  await endOne();
  t.deepEqual(begun, ['flood', 'flood', 'small', 'flood']);
});

test('the clients of a proxy take turns as well', async (t) => {
  const { begun, run, endOne } = gate();
  const behind = (peer: string): Call => from('10.0.0.1:1', { metadata: new Map([[proxyClientsName, peer]]) });
  for (let each = 0; each < 50; each++) void run('flood', behind('127.0.0.1:1'), 200);
  void run('other', behind('127.0.0.1:2'), 200);
  for (let each = 0; each < 2; each++) await endOne();
  t.true(begun.includes('other'));
});

test('a call whose client has left is not begun, and one that fails frees its room', async (t) => {
  const { admission, begun, run, endOne } = gate();
  void run('first', from('a:1'), 1e9);
  const left = t.throwsAsync(run('left', from('b:1', { cancelled: true }), 100));
  const failing = t.throwsAsync(
    admission.run(from('c:1'), 200, () => Promise.reject(new Error('no'))) as Promise<never>,
  );
  void run('last', from('d:1'), 200);
  await endOne();
  await Promise.all([left, failing]);
  t.deepEqual(begun, ['first', 'last']);
});

test('at the limit, only a caller with many waiting calls is refused', (t) => {
  const { run } = gate(1_000);
  for (let each = 0; each < 7; each++) void run('flood', from('a:1'), 200);
  t.throws(() => run('flood', from('a:1'), 200), { message: 'etcdserver: too many requests' });
  t.notThrows(() => run('other', from('a:2'), 200));
});

test('a write costs its keys and bytes, and a transaction that only reads is no write', (t) => {
  const sizes = { keysIn: () => 500, keysOfLease: () => 20 };
  const [key, rangeEnd] = [Buffer.from('a'), Buffer.from('b')];
  const put = (bytes: number): m.PutRequest => m.PutRequest.create({ key, value: Buffer.alloc(bytes) });
  const cost = (name: 'put' | 'txn' | 'deleteRange' | 'leaseRevoke', request: object) =>
    writeCostOf(name, sizes)!(request as never);
  const txn = (...ops: Partial<m.RequestOp>[]) =>
    m.TxnRequest.create({ success: ops.map((op) => m.RequestOp.create(op)) });
  t.deepEqual([cost('put', put(10)), cost('put', put(1 << 20))], [3, 515]);
  t.is(cost('deleteRange', m.DeleteRangeRequest.create({ key, rangeEnd })), 503);
  t.is(cost('leaseRevoke', { id: 1n }), 23);
  t.is(cost('txn', txn({ requestPut: put(1) }, { requestTxn: txn({ requestPut: put(1) }) })), 4);
  t.is(cost('txn', txn({ requestTxn: txn({ requestRange: m.RangeRequest.create({ key }) }) })), undefined);
});
