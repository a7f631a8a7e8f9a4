// `/v2/stats/{self,leader,store}` of etcd 3.4 and older (etcdserver/api/v2stats, v2store/stats.go):
// the leader and since when, latencies of its followers, and counts of store operations. Old
// monitoring plugins read them.

import type { Context } from 'koa';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { MethodStats, Outcomes } from '../../common/wire/grpc/method-stats.ts';
import type { CoreNode } from '../node/core-node.ts';
import { hexId } from '../peer/handshake.ts';
import type { PeerStatus } from '../peer/transport-options.ts';
import type { PeerTraffic } from './peer-traffic.ts';

export interface V2StatsOptions {
  readonly node: CoreNode;
  readonly name: string;
  readonly traffic: PeerTraffic;
  readonly peers: () => readonly PeerStatus[];
  /** Returns the call counters of a method. */
  readonly stats: (method: Method) => MethodStats;
  readonly clock: Clock;
}

export function addV2StatsRoutes(router: Routes, options: V2StatsOptions): void {
  const startMs = options.clock.wallMs();
  serve(router, 'self', () => selfStats(options, startMs));
  serve(router, 'leader', () => leaderStats(options));
  serve(router, 'store', () => storeStats(options.node, options.stats));
}

/** `stats` returns undefined if this member is not the leader, which these statistics need. */
function serve(router: Routes, name: string, stats: () => object | undefined): void {
  router.all(`/v2/stats/${name}`, 'public', (context: Context) => {
    if (context.method !== 'GET' && context.method !== 'HEAD') {
      context.status = 405;
      context.set('Allow', 'GET');
      context.body = 'Method Not Allowed\n';
      return;
    }
    const answer = stats();
    context.status = answer === undefined ? 403 : 200;
    context.set('Content-Type', 'application/json');
    context.body = JSON.stringify(answer ?? { message: 'not current leader' });
  });
}

function selfStats({ node, name, traffic, clock }: V2StatsOptions, startMs: number): object {
  const { raft, replica, identity } = node;
  const uptimeMs = raft.workingLeader === 0n ? 0 : clock.monotonicMs() - replica.knownLeader.sinceMs;
  return {
    name,
    id: hexId(identity.memberId),
    state: raft.role === 'leader' ? 'StateLeader' : raft.role === 'follower' ? 'StateFollower' : 'StateCandidate',
    startTime: new Date(startMs).toISOString(),
    leaderInfo: {
      leader: raft.workingLeader === 0n ? '' : hexId(raft.leader),
      uptime: formatDuration(uptimeMs),
      startTime: new Date(clock.wallMs() - uptimeMs).toISOString(),
    },
    recvAppendRequestCnt: traffic.appendsReceived,
    sendAppendRequestCnt: traffic.appendsSent,
  };
}

function leaderStats({ node, traffic, peers }: V2StatsOptions): object | undefined {
  if (node.raft.role !== 'leader') return undefined;
  const followers = peers().map(({ member, droppedMessages, sentMessages }) => {
    const latency = traffic.latency(member);
    return [
      hexId(member),
      {
        latency: {
          current: latency?.current ?? 0,
          average: latency?.average ?? 0,
          standardDeviation: latency?.standardDeviation ?? 0,
          minimum: latency?.minimum ?? 0,
          maximum: latency?.maximum ?? 0,
        },
        counts: { fail: droppedMessages, success: sentMessages },
      },
    ] as const;
  });
  return { leader: hexId(node.identity.memberId), followers: Object.fromEntries(followers) };
}

/**
 * Counts v3 calls under the names of v2 operations. In v3, create, update and compare-and-delete
 * are transactions, which are counted as swaps.
 */
function storeStats({ watches, lessor }: CoreNode, stats: (method: Method) => MethodStats): object {
  const [gets, sets, deletes, swaps] = [methods.range, methods.put, methods.deleteRange, methods.txn].map((method) =>
    stats(method as Method).outcomes(),
  ) as [Outcomes, Outcomes, Outcomes, Outcomes];
  return {
    getsSuccess: gets.succeeded,
    getsFail: gets.failed,
    setsSuccess: sets.succeeded,
    setsFail: sets.failed,
    deleteSuccess: deletes.succeeded,
    deleteFail: deletes.failed,
    updateSuccess: 0,
    updateFail: 0,
    createSuccess: 0,
    createFail: 0,
    compareAndSwapSuccess: swaps.succeeded,
    compareAndSwapFail: swaps.failed,
    compareAndDeleteSuccess: 0,
    compareAndDeleteFail: 0,
    expireCount: lessor.counts.expired,
    watchers: watches.watcherCount,
  };
}
