// Consul's /v1/operator/… for health scripts: the configuration of Raft, and the autopilot's health and state.
// Each request asks every core node, and requests that arrive together share the answers.

import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import { type AskedMember, isRefusal } from '../../common/client/cluster-facts.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { askMember } from '../../dashboard/cluster-watch.ts';
import { Refusal } from '../refusal.ts';
import { peerAddress } from '../requests/consul-shapes.ts';
import { answerJson } from '../requests/kv-answers.ts';
import { readQuery } from '../requests/read-query.ts';
import type { CoreSource } from './core-source.ts';

const toOperate = reads(() => [toRead('operator')]);

export function addOperatorRoutes(router: Routes, source: CoreSource): void {
  let asking: Promise<CoreHealth & { readonly isLed: boolean }> | undefined;
  const health = (): NonNullable<typeof asking> => {
    asking ??= askCore(source).finally(() => (asking = undefined));
    return asking;
  };
  router.get('/v1/operator/raft/configuration', toOperate, async (context) => {
    const { consistency } = readQuery(context.query);
    const { isLed, nodes } = await health();
    if (!isLed && consistency !== 'stale') throw new Refusal(500, 'No cluster leader');
    const Servers = nodes.map((it) => ({
      ID: it.id,
      Node: it.name,
      Address: it.address,
      Leader: it.isLeader,
      ProtocolVersion: '3',
      Voter: it.isVoter,
      LastIndex: it.index,
    }));
    answerJson(context, { Servers, Index: 0 });
  });
  router.get('/v1/operator/autopilot/health', toOperate, async (context) => {
    const { failureTolerance, isHealthy, nodes } = await health();
    const Servers = nodes.map((it) => ({
      ...serverShape(it),
      SerfStatus: lifeOf(it),
      Leader: it.isLeader,
      Voter: it.isVoter,
    }));
    answerJson(context, { Healthy: isHealthy, FailureTolerance: failureTolerance, Servers });
    // As in Consul, for checks that read only the status.
    if (!isHealthy) context.status = 429;
  });
  router.get('/v1/operator/autopilot/state', toOperate, async (context) => {
    const { failureTolerance, isHealthy, nodes } = await health();
    const stateOf = (it: CoreNode): Record<string, unknown> => ({
      ...serverShape(it),
      NodeStatus: lifeOf(it),
      ReadReplica: false,
      Status: it.isLeader ? 'leader' : it.isVoter ? 'voter' : 'non-voter',
      Meta: {},
      NodeType: 'voter',
    });
    answerJson(context, {
      Healthy: isHealthy,
      FailureTolerance: failureTolerance,
      OptimisticFailureTolerance: failureTolerance,
      Servers: Object.fromEntries(nodes.map((it) => [it.id, stateOf(it)])),
      Leader: nodes.find(({ isLeader }) => isLeader)?.id ?? '',
      Voters: nodes.flatMap(({ id, isVoter }) => (isVoter ? id : [])),
    });
  });
}

/** Rejects with a Refusal if no member answers. */
async function askCore(source: CoreSource): Promise<CoreHealth & { readonly isLed: boolean }> {
  const led = source.members(true).then(
    () => true,
    () => false,
  );
  const members = await source.members().catch((error: unknown) => {
    throw new Refusal(500, `No cluster leader: ${messageOf(error)}`);
  });
  const [isLed, asked] = await Promise.all([led, Promise.all(members.map((member) => askMember(source, member)))]);
  return { ...coreHealth(asked, isLed), isLed };
}

/** A host does not know the version of a member, its last contact, or since when it is stable. */
function serverShape({ address, id, index, isHealthy, name, term }: CoreNode): Record<string, unknown> {
  return { ID: id, Name: name, Address: address, LastTerm: term, LastIndex: index, Healthy: isHealthy };
}

function lifeOf({ isAlive }: CoreNode): string {
  return isAlive ? 'alive' : 'failed';
}

/** Members are asked at slightly different moments, and a busy leader commits many entries in between. */
const trailingEntriesMax = 5_000;

interface CoreNode {
  /** As in `rollcall member list`. */
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  readonly isAlive: boolean;
  readonly isHealthy: boolean;
  /** 0 if it does not tell. */
  readonly term: number;
  readonly index: number;
}

interface CoreHealth {
  readonly nodes: readonly CoreNode[];
  /** Every member is. */
  readonly isHealthy: boolean;
  readonly failureTolerance: number;
}

/**
 * Describes the core nodes as Consul describes its servers: who leads, who is healthy, and how many may fail.
 *
 * A member is healthy if it answers, follows the leader in its term, and is close to the leader's log.
 *
 * `isLed`: a read has shown that there is a leader. It counts for members that tell their status only to root.
 */
export function coreHealth(asked: readonly AskedMember[], isLed: boolean): CoreHealth {
  const answers = asked.flatMap(({ member, status }) => (status instanceof Error ? [] : { id: member.id, ...status }));
  // A member that was cut off may still take itself for the leader, in an older term.
  const [latest] = answers.toSorted(
    (a, b) => b.raftTerm - a.raftTerm || Number(b.leader !== 0n) - Number(a.leader !== 0n),
  );
  const leader = isLed ? (latest?.leader ?? 0n) : 0n;
  const newest = Math.max(0, ...answers.map(({ raftIndex }) => raftIndex));
  const nodes = asked.map(({ member, status }): CoreNode => {
    const told = status instanceof Error ? undefined : status;
    const follows = told?.leader === leader && told.raftTerm === latest?.raftTerm;
    const isCurrent = follows && newest - told.raftIndex <= trailingEntriesMax;
    return {
      id: member.id.toString(16),
      name: member.name,
      address: peerAddress(member),
      isVoter: !member.isLearner,
      isLeader: member.id === leader,
      isAlive: told !== undefined || isRefusal(status),
      isHealthy: isLed && (isCurrent || isRefusal(status)),
      term: told?.raftTerm ?? 0,
      index: told?.raftIndex ?? 0,
    };
  });
  const voters = nodes.filter(({ isVoter }) => isVoter);
  const spare = voters.filter(({ isHealthy }) => isHealthy).length - (Math.floor(voters.length / 2) + 1);
  return { nodes, isHealthy: nodes.every(({ isHealthy }) => isHealthy), failureTolerance: Math.max(0, spare) };
}
