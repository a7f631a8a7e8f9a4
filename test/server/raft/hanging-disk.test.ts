// A member whose disk hangs while its network works must not delay the election of another one.

import test from 'ava';
import { SimCluster } from './sim-cluster.ts';
import type { SimMember } from './sim-member.ts';

const electionTicks = 10;

/** Member 1 leads, and all have the same log. */
function clusterOf(voters: readonly bigint[], seed = 1): SimCluster {
  const cluster = new SimCluster({ voters, electionTicks, seed });
  cluster.act(cluster.member(1n), ({ raft }) => raft!.campaign());
  cluster.settle();
  return cluster;
}

/** Delivers all messages, and completes all writes except those of `hung`. */
function settleWithout(cluster: SimCluster, hung: SimMember): void {
  const others = [...cluster.members.values()].filter((member) => member !== hung);
  for (;;) {
    const writer = others.find(({ writes }) => writes.length > 0);
    if (writer !== undefined) cluster.persist(writer);
    else if (cluster.network.inFlight.length > 0) cluster.deliver(0);
    else return;
  }
}

/** Lets time pass for these members only. */
function runFor(ticks: number, cluster: SimCluster, hung: SimMember, members: readonly SimMember[]): void {
  for (let tick = 0; tick < ticks; tick++) {
    for (const member of members) {
      cluster.tick(member);
      settleWithout(cluster, hung);
    }
  }
}

test('a leader whose disk hangs has a successor as soon as it steps down', (t) => {
  const cluster = clusterOf([1n, 2n, 3n]);
  const hung = cluster.member(1n);
  cluster.propose(hung, 'a');
  settleWithout(cluster, hung);
  cluster.network.cut(1n, 2n);
  cluster.propose(hung, 'b');
  settleWithout(cluster, hung);
  cluster.network.heal();
  cluster.act(hung, ({ raft }) => raft!.stepDown());
  settleWithout(cluster, hung);
  t.is(cluster.leader?.id, 3n, 'it has the longest log');
});

test('a leader names no successor whose disk is no further than its own', (t) => {
  const cluster = clusterOf([1n, 2n, 3n]);
  const leader = cluster.member(1n);
  cluster.propose(leader, 'a');
  cluster.act(leader, ({ raft }) => raft!.stepDown());
  cluster.settle();
  t.is(cluster.leader, undefined);
});

test('a former leader whose disk hangs does not delay the election if its successor was not reached', (t) => {
  for (let seed = 1; seed <= 30; seed++) {
    const cluster = clusterOf([1n, 2n, 3n], seed);
    const hung = cluster.member(1n);
    const term = hung.raft!.currentTerm;
    cluster.propose(hung, 'a');
    settleWithout(cluster, hung);
    cluster.act(hung, ({ raft }) => raft!.stepDown());
    cluster.network.inFlight.length = 0;
    runFor(2 * electionTicks, cluster, hung, [...cluster.members.values()]);
    t.is(cluster.leader?.raft?.currentTerm, term + 1, `seed ${seed}`);
  }
});

test('a follower whose disk hangs enters at most one term, and ends no pre-vote with it', (t) => {
  const cluster = clusterOf([1n, 2n, 3n, 4n, 5n]);
  const [hung, healthy] = [cluster.member(2n), cluster.member(3n)];
  const term = hung.raft!.currentTerm;
  cluster.crash(cluster.member(1n), 0);
  for (const { raft } of cluster.members.values()) raft?.disconnected(1n);
  runFor(5 * electionTicks, cluster, hung, [hung]);
  t.is(hung.raft!.currentTerm, term + 1);
  cluster.act(healthy, ({ raft }) => raft!.campaign());
  settleWithout(cluster, hung);
  t.is(cluster.leader?.id, healthy.id);
});
