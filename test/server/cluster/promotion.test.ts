// When a learner may become a voter: from then on, its vote may be needed.

import test from 'ava';
import { MemberAddRequest, MemberPromoteRequest } from '../../../common/wire/api/generated/messages.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

const notReady = { message: 'etcdserver: can only promote a learner member which is in sync with leader' };

test('a learner that was never started is not promoted, however short the log', async (t) => {
  const node = await TestNode.open();
  const add = MemberAddRequest.create({ peerUrls: ['http://two:2380'], isLearner: true });
  const { member } = await node.answer(() => node.service.memberAdd(add, testCall));
  const promote = MemberPromoteRequest.create({ id: member!.id });
  await t.throwsAsync(
    node.answer(() => node.service.memberPromote(promote, testCall)),
    notReady,
  );
  await node.put('a', '1');
});
