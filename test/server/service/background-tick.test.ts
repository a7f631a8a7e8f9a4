// Reports of a fleet give way when the member does not keep up with them.

import test from 'ava';
import { inBackground } from '../../../common/wire/api/background-call.ts';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

test('reports are refused while those of an earlier tick are unanswered, and other writes are not', async (t) => {
  const node = await TestNode.open();
  await Promise.all(Array.from({ length: 200 }, () => node.grant(600)));
  const put = async (key: string, metadata = inBackground) => {
    try {
      await node.service.put(PutRequest.create({ key: Buffer.from(key) }), { ...testCall, metadata });
      return 'written';
    } catch (error) {
      return (error as Error).message;
    }
  };
  node.disk.held = true;
  const calls = [put('a'), put('b')];
  await node.clock.runFor(300);
  calls.push(put('c'));
  await node.clock.runFor(300);
  calls.push(put('d', new Map()));
  node.disk.held = false;
  while (node.disk.step());
  const outcomes = await node.answer(() => Promise.all(calls));
  t.deepEqual(outcomes, ['written', 'written', 'etcdserver: too many requests', 'written']);
  t.is(await node.get('c'), undefined);
  t.is(await node.answer(() => put('c')), 'written');
});
