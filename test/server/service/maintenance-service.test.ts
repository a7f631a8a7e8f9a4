// Limits for the cost of a node's Maintenance calls.

import test from 'ava';
import { HashKVRequest, type HashKVResponse } from '../../../common/wire/api/generated/messages.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

test('hashes are computed one after the other, and the number of waiting requests is limited', async (t) => {
  const node = await TestNode.open();
  await node.put('a', '1');
  node.gates.hold('scan');
  const hash = (): Promise<HashKVResponse> => node.answer(() => node.service.hashKv(HashKVRequest.create(), testCall));
  const asked = Array.from({ length: 32 }, hash);
  await node.clock.settle();
  t.is(node.gates.waiting('scan'), 1);
  await t.throwsAsync(hash(), { message: 'etcdserver: too many requests' });
  asked.push(node.answer(() => node.service.hashKv(HashKVRequest.create(), { ...testCall, peer: '10.0.0.9:1' })));
  node.gates.open('scan');
  t.is(new Set((await Promise.all(asked)).map((answer) => answer.hash)).size, 1);
  await t.notThrowsAsync(hash());
});
