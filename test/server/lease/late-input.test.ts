// Leases while a member reads its clients late, so that their renewals may lie unread.

import test from 'ava';
import { LeaseGrantRequest } from '../../../common/wire/api/generated/messages.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

/** After how many seconds a lease of 15 s ends that nobody renews. */
async function lifeSeconds(eachSecond: (node: TestNode, second: number) => void): Promise<number> {
  const node = await TestNode.open();
  await node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id: 1n, ttl: 15 }), testCall));
  let second = 0;
  while (node.node.lessor.lookup(1n) !== undefined && second < 100) {
    eachSecond(node, second++);
    await node.clock.runFor(1_000);
  }
  return second;
}

const near = (seconds: number, expected: number) => Math.abs(seconds - expected) <= 1;

test('a lease outlasts input that waits at the leader or at a follower', async (t) => {
  const question = { kind: 'question', id: 1n, name: 'lateInput', body: Buffer.alloc(0) } as const;
  const atLeader = await lifeSeconds(({ node }, second) => second < 19 && node.inputWaited(3_000));
  const atFollower = await lifeSeconds(({ node }, second) => second < 19 && node.receive(2n, question));
  t.true(near(atLeader, 30) && near(atFollower, 30), `${atLeader}, ${atFollower}`);
});

test('a short wait keeps no lease, and a flood keeps one for four times its TTL', async (t) => {
  const calm = await lifeSeconds(({ node }) => node.inputWaited(900));
  const flooded = await lifeSeconds(({ node }) => node.inputWaited(5_000));
  t.true(near(calm, 15) && near(flooded, 60), `${calm}, ${flooded}`);
});
