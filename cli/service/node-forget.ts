// `node forget`: takes a host that is gone for good out of the lists of failed hosts. A host that has
// joined also loses its access, even while it runs.

import { isDenied } from '../../common/client/is-denied.ts';
import { nearestNames } from '../../common/config/nearest.ts';
import { endLeases, removeJoinedHost } from '../../registry/etcd-roles/change-access.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import {
  type HostRecord,
  hostRecordKey,
  type TokenRecord,
  tokenRecordKey,
  tokenState,
} from '../../registry/model/join-records.ts';
import { isSyncNode } from '../../registry/model/sync-records.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { readRecord } from '../join/cluster-records.ts';
import { readNodes, recordedLeases } from '../reads/node-read.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { readSyncs } from '../reads/sync-read.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { readJournalIfPossible } from './journal-read.ts';
import { suggestion } from './known-names.ts';

export const nodeForget = defineVerb({
  name: 'node forget',
  usage: 'NODE',
  summary: 'removes a failed host, with its instances, from the lists of members, nodes and health',
  details:
    'A host that has joined also loses its access, even if it still runs, and needs a new token to return. Any other\n' +
    'host registers again if its agent returns. A drain of the node stays until it is taken back.\n' +
    'The node of a sync that does not run, NAME.sync, loses its instances, but not its access.',
  options: noOptions,
  async run({ args, session }) {
    const [node, ...more] = args;
    if (!node || more.length > 0) throw usageError('node forget needs one argument, the name of the node');
    const hasEnded = await (isSyncNode(node) ? endSync(session, node) : endAccess(session, node));
    if (!hasEnded) await refuseUnlessFailed(session, node);
    const kept = await orExit(forgetNode(session.client, node, () => session.call()));
    session.out.write(`forgot ${node}\n`);
    if (kept.length > 0) session.out.complain(`Warning: this user may not delete its records below ${kept.join(', ')}`);
    await warnOfHolds(session, node);
    return 0;
  },
});

export async function warnOfHolds(session: Session, node: string): Promise<void> {
  const { instances } = await readRegistry(session);
  const held = instances.flatMap(({ instance }) => (instance.node === node && instance.hold ? instance.service : []));
  for (const service of new Set(held)) {
    session.out.complain(
      `Warning: ${service} still responds there, and is held; "rollcall service release ${service}" ends that`,
    );
  }
}

/** False if it has no instances. Its token decides about its access: a copy may be waiting for this very command. */
async function endSync(session: Session, node: string): Promise<boolean> {
  const sync = (await readSyncs(session, await recordedLeases(session))).find((each) => each.node === node);
  if (sync === undefined) return false;
  if (sync.leader !== undefined) {
    const advice = 'stop all its copies first, or revoke its token';
    throw new ExitError(exitCodes.error, `${node} is running, and would register everything again; ${advice}`);
  }
  await orExit(endLeases(session.client, node, () => session.call()));
  return true;
}

async function refuseUnlessFailed(session: Session, node: string): Promise<void> {
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - goneForMs);
  const nodes = await readNodes(session, { instances: [], entries });
  const status = nodes.find((listed) => listed.node === node)?.status;
  if (status === 'up') throw new ExitError(exitCodes.error, `node "${node}" is registered; stop its agent first`);
  if (status !== 'gone') {
    const gone = nodes.filter((listed) => listed.status === 'gone').map((listed) => listed.node);
    throw new ExitError(exitCodes.error, `no node "${node}" has failed${suggestion(nearestNames(node, gone, 3))}`);
  }
}

/** False if the host has not joined, or if this user may not know that. */
async function endAccess(session: Session, node: string): Promise<boolean> {
  const host = await readRecord<HostRecord>(session, hostRecordKey(node)).catch((error: Error) => {
    if (isDenied(error.cause)) return undefined;
    throw error;
  });
  if (host === undefined) return false;
  await orExit(removeJoinedHost(session.client, node, () => session.call()));
  const token = await readRecord<TokenRecord>(session, tokenRecordKey(host.tokenId));
  if (token !== undefined && tokenState(token, session.clock.wallMs()) === 'valid') {
    const remedy = `rollcall join-token revoke ${host.tokenId}`;
    session.out.complain(`Warning: whoever has the token of this host can still join with it; "${remedy}" ends that`);
  }
  return true;
}
