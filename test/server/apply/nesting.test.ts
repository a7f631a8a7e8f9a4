// Everything that a client may nest must be readable in the log and in responses.

import test from 'ava';
import {
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { txnNestingMax } from '../../../server/service/request-checks.ts';
import { TestNode } from '../../harness/test-node.ts';

function nested(levels: number): TxnRequest {
  const key = Buffer.from('a');
  const put = RequestOp.create({ requestPut: PutRequest.create({ key }) });
  const range = RequestOp.create({ requestRange: RangeRequest.create({ key }) });
  let request = TxnRequest.create({ success: [put, range] });
  for (let i = 1; i < levels; i++)
    request = TxnRequest.create({ success: [RequestOp.create({ requestTxn: request })] });
  return request;
}

test('transactions with the maximum nesting can be read from the log, and so can their responses', async (t) => {
  const node = await TestNode.open();
  const answer = await node.txn(nested(txnNestingMax));
  t.true(decode(TxnResponse, encode(TxnResponse, answer)).succeeded);
  node.kill();
  await node.reopen();
  t.is(node.revision, 2);
});

test('deeper ones never get into the log', async (t) => {
  const node = await TestNode.open();
  for (let levels = txnNestingMax + 1; levels < txnNestingMax + 20; levels++) {
    await t.throwsAsync(node.txn(nested(levels)), { message: 'etcdserver: too many operations in txn request' });
  }
  t.is(node.revision, 1);
});
