// `node forget`: takes a host that is gone for good out of the lists of failed hosts. A host that has
// joined also loses its access, with --force even while it runs.

import { endLeases } from '../../access/etcd-roles/change-access.ts';
import { hostsCalled, leftBehind } from '../../access/identity/removal.ts';
import { forgetHosts } from '../../access/join/end-access.ts';
import { tokenState } from '../../access/trust/join-records.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { nearestNames } from '../../common/config/nearest.ts';
import { isAbsent } from '../../common/wire/api/txn.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import { claimRecords, hostRecords } from '../../registry/records/access/join-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { isServing } from '../../registry/records/instances/instance.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { forgottenNodeRecords } from '../../registry/records/nodes/node.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import { storeOf } from '../cluster-call.ts';
import { ExitError, exitCodes, ifAllowed, orExit } from '../exit-error.ts';
import { joinStore } from '../join/cluster-records.ts';
import { readJournalIfPossible } from '../reads/journal-read.ts';
import { suggestion } from '../reads/known-names.ts';
import { readNodes, recordedLeases } from '../reads/node-read.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { surveyNode } from '../reads/registry-survey.ts';
import { readSyncs } from '../reads/sync-read.ts';
import { retireIdentity } from '../service/bridge-identity.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, type Verb } from '../verb.ts';
import { mayBeRunning } from './is-running.ts';

export const nodeForget = defineVerb({
  name: 'node forget',
  usage: '[flags] NODE',
  summary: 'removes a host for good, with its instances and its access',
  details:
    'It refuses a host that is running, unless that host has joined and you give --force. A host that has joined also\n' +
    'loses its access, even if it has been renamed, and needs a new token to return. Any other host registers again if\n' +
    'its agent returns. A drain of the node stays until it is taken back.\n' +
    'The node of a sync that does not run, NAME.sync, loses its instances, but not its access.',
  options: { force: flag('also remove a running host, which then needs a new token to return') },
  async run({ args: [node, ...more], session, values }) {
    if (!node || more.length > 0) throw usageError('node forget needs one argument, the name of the node');
    if (!values.force && !isSyncNode(node)) await refuseRunning(session, node);
    await forget(session, node);
    return 0;
  },
});

export const nodeRemove: Verb = { ...nodeForget, name: 'node remove', summary: 'is "node forget"' };

/** A joined host may run under another name than the given one. `refuseUnlessFailed` judges all other hosts. */
async function refuseRunning(session: Session, node: string): Promise<void> {
  if (!(await isJoined(session))) return;
  const { meant } = hostsCalled(await orExit(joinStore(session).read([hostRecords.range, claimRecords.range])), node);
  for (const name of meant) {
    if (!(await orExit(mayBeRunning(session, name)))) continue;
    const who = name === node ? node : `${name}, which was ${node},`;
    const advice = `"rollcall node drain" takes it out of service, and --force removes it with its instances and its access`;
    throw new ExitError(exitCodes.error, `${who} is running; ${advice}`);
  }
}

/** False if this user may not know. */
function isJoined(session: Session): Promise<boolean> {
  const has = joinStore(session).has(prefixRange(joinPrefix));
  return orExit(has.catch((error: unknown) => (isDenied(error) ? false : Promise.reject(error))));
}

export async function forget(session: Session, node: string): Promise<void> {
  const available = (await readRegistry(session)).instances.map((it) => it.instance).filter(isServing);
  const ended = await (isSyncNode(node) ? endSync : endAccess)(session, node);
  if (ended.length === 0) await refuseUnlessFailed(session, node);
  for (const name of ended.length === 0 ? [node] : ended) {
    const kept = await orExit(forgetNode(session.client, name, () => session.call()));
    session.out.write(name === node ? `forgot ${node}\n` : `forgot ${name}, which was ${node}\n`, {
      forgotten: [name],
    });
    if (kept.length > 0) session.out.complain(`Warning: this user may not delete its records below ${kept.join(', ')}`);
    await warnOfHolds(session, name);
    const elsewhere = new Set(available.filter((it) => it.node !== name).map(({ service }) => service));
    const last = available.filter((it) => it.node === name && !it.hold && !elsewhere.has(it.service));
    for (const service of new Set(last.map((it) => it.service)))
      session.out.complain(`Warning: ${name} had the last available instance of ${service}`);
  }
}

export async function warnOfHolds(session: Session, node: string): Promise<void> {
  const { instances } = await surveyNode(session, node);
  const held = instances.flatMap(({ instance }) => (instance.node === node && instance.hold ? instance.service : []));
  for (const service of new Set(held)) {
    session.out.complain(
      `Warning: ${service} still responds there, and is held; "rollcall service release ${service}" ends that`,
    );
  }
}

/** None if it has no instances. Its token decides about its access: a copy may be waiting for this very command. */
async function endSync(session: Session, node: string): Promise<readonly string[]> {
  const sync = (await readSyncs(session, await recordedLeases(session))).find((each) => each.node === node);
  if (sync === undefined) return [];
  if (sync.leader !== undefined) {
    const advice = 'stop all its copies first, or revoke its token';
    throw new ExitError(exitCodes.error, `${node} is running, and would register everything again; ${advice}`);
  }
  await orExit(endLeases(session.client, node, () => session.call()));
  await retireIdentity(session, node);
  return [node];
}

async function refuseUnlessFailed(session: Session, node: string): Promise<void> {
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - goneForMs);
  const nodes = await readNodes(session, { instances: [], entries });
  const status = nodes.find((listed) => listed.node === node)?.status;
  if (status === 'up') throw new ExitError(exitCodes.error, `node "${node}" is registered; stop its agent first`);
  if (status !== 'gone' && !(await hasOnlyReport(session, node))) {
    const gone = nodes.filter((listed) => listed.status === 'gone').map((listed) => listed.node);
    throw new ExitError(exitCodes.error, `no node "${node}" has failed${suggestion(nearestNames(node, gone, 3))}`);
  }
}

/** A DNS responder or proxy without an agent is in no list of nodes, but drains name it when it is silent. */
async function hasOnlyReport(session: Session, node: string): Promise<boolean> {
  const store = storeOf(session);
  const reports = (await ifAllowed(usageRecords.revisions(store, { below: `${node}~` }))) ?? [];
  const forgottenAt = (await ifAllowed(forgottenNodeRecords.get(store, node)))?.modRevision ?? 0;
  return [...reports].some(([, revision]) => revision > forgottenAt);
}

/** The hosts that have lost their access. None if this user may not know which have joined. */
async function endAccess(session: Session, node: string): Promise<readonly string[]> {
  const nowMs = session.clock.wallMs();
  const store = joinStore(session);
  if (!(await isJoined(session))) return [];
  const { meant, others, records } = await orExit(forgetHosts(store, node, nowMs));
  for (const name of meant) await deleteStrays(session, name);
  for (const id of new Set(meant.flatMap((name) => records.hosts.get(name)?.tokenId ?? []))) {
    const token = records.tokens.get(id);
    if (token === undefined || tokenState(token, nowMs) !== 'valid') continue;
    session.out.complain(
      `Warning: whoever has the token of this host can still join with it; "rollcall join-token revoke ${id}" ends that`,
    );
  }
  for (const name of others) {
    session.out.complain(
      `Warning: ${name} has had this name before, or has the same key; "rollcall node forget ${name}" removes it too`,
    );
  }
  return meant;
}

/** The role of a host does not name what it has written while authentication was off. */
async function deleteStrays(session: Session, node: string): Promise<void> {
  const { instances } = await surveyNode(session, node);
  const services = new Set(
    instances.flatMap(({ instance: { service, slot } }) => (slot.startsWith(`${node}~`) ? service : [])),
  );
  if (services.size === 0) return;
  await orExit(
    joinStore(session).deleteAll(leftBehind(node, [...services], 'forgotten'), [isAbsent(hostRecords.key(node))]),
  );
}
