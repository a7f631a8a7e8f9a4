import test from 'ava';
import { PutRequest, RangeRequest, RequestOp } from '../../../common/wire/api/generated/messages.ts';
import { rangesFit } from '../../../server/apply/ranges-fit.ts';
import { prefixEnd, TestNode } from '../../harness/test-node.ts';

const everything = RangeRequest.create({ key: Buffer.from('k'), rangeEnd: prefixEnd('k') });

test('many ranges of all keys are too large, but the last one does not count', async (t) => {
  const node = await TestNode.open();
  for (let i = 0; i < 10; i++) await node.put(`k${i}`, 'value');
  const { store } = node.node;
  // A key takes some 300 bytes.
  const areFine = (...requests: RangeRequest[]): boolean => rangesFit(store, requests, 5_000);
  t.true(areFine(everything));
  t.true(areFine(everything, everything));
  t.false(areFine(everything, everything, everything));
  const few = { ...everything, limit: 2 };
  t.true(areFine(few, few, few, few, few));
  const count = { ...everything, countOnly: true };
  t.true(areFine(count, count, count, everything));
});

test('a transaction whose response is too large is executed, and the error says so', async (t) => {
  const node = await TestNode.open();
  const value = 'x'.repeat(1_000_000);
  for (let i = 0; i < 8; i++) await node.put(`k${i}`, value);
  const ranges = Array.from({ length: 80 }, () => RequestOp.create({ requestRange: everything }));
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from('done') }) });
  await t.throwsAsync(node.txn({ success: [...ranges, put] }), {
    message: 'rollcall: the request was carried out, but its answer is too large to be sent',
  });
  t.is(await node.get('done'), '');
  t.is(node.failure, undefined);
});
