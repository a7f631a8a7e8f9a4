// Consul's /v1/operator/… for health scripts: the configuration of Raft, and the autopilot's health and state.
// Each request asks every core node, and requests that arrive together share the answers.

import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { askMember } from '../../dashboard/cluster-watch.ts';
import { Refusal } from '../refusal.ts';
import { answerJson } from '../requests/kv-answers.ts';
import { readQuery } from '../requests/read-query.ts';
import { type CoreHealth, type CoreNode, coreHealth } from './core-health.ts';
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
