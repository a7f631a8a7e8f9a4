// `sync consul --remove`: takes all that a stopped bridge has written out of both registries. The keys
// of `--copy-keys` belong to their users, and stay.

import * as v from 'valibot';
import { endLeases } from '../../access/etcd-roles/change-access.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type ConsulApi, ConsulError } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isAbsent, remove } from '../../common/wire/api/txn.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import {
  exportMeta,
  identityRecords,
  isBridgeSource,
  isExportOf,
  unmarked,
} from '../../registry/records/sync/consul-bridge.ts';
import { syncLeaderRecords, syncPrefix } from '../../registry/records/sync/sync-records.ts';
import { changeWithNote } from '../change-author.ts';
import { askCluster } from '../cluster-call.ts';
import { orExit } from '../exit-error.ts';
import { warnOfHolds } from '../node/node-forget.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { readIdentity, retireIdentity } from '../service/bridge-identity.ts';
import { usageError } from '../service-arguments.ts';
import { flag } from '../verb.ts';
import { readBridgeState } from './bridge-state.ts';
import { catalogNodeSchema, nodeRowSchema, type ServiceRow } from './consul-services.ts';
import { type Bridge, defineMode } from './mode.ts';
import { counted } from './name-list.ts';
import { refuseLosses } from './only-in-consul.ts';
import { refusal } from './refusal.ts';
import { doubtAboutLists } from './whole-lists.ts';

export const removeBridge = defineMode({
  flag: 'remove',
  usage: '--consul-addr URL [--force] [flags]',
  summary: 'removes all that the bridge has written, in Rollcall and in Consul',
  details:
    'It refuses while a service, an available instance, a key or a prepared query exists only in Consul,\n' +
    'and while Consul cannot be reached.\n' +
    'Stop all copies of the bridge first. The keys that --copy-keys has copied stay, and so does the access of a\n' +
    'bridge that has joined. If Consul cannot be cleaned, Rollcall still is, and the exit code is 1.',
  options: {
    remove: flag('selects this mode'),
    force: flag(
      'goes on although something may exist only in Consul: after a trial, a move back, or the end of Consul',
    ),
  },
  async run(bridge, values) {
    if (!values.remove) throw usageError('--remove takes no value');
    const { node, session } = bridge;
    const ids = await cleanRollcall(bridge, values.force);
    const problems = await cleanConsul(bridge, ids).catch((error: unknown) => [messageOf(error)]);
    if (problems.length === 0) {
      await changeWithNote(session, [remove(identityRecords.key(node))], '', [isAbsent(syncLeaderRecords.key(node))]);
      return 0;
    }
    const message = `Rollcall is clean, but Consul may still have nodes with the meta rollcall-sync=${bridge.node}; unless it is gone for good, correct the above and run this again with --force`;
    throw refusal(bridge.session, message, problems);
  },
});

/** Resolves with the ids of this cluster's exports. They stay stored, in case Consul cannot be cleaned now. */
async function cleanRollcall(bridge: Bridge, isForced: boolean): Promise<readonly string[]> {
  const { node, session } = bridge;
  const { isRunning, status } = await readBridgeState(bridge);
  const { instances } = await readRegistry(session);
  const own = instances.filter(({ instance }) => instance.node === node);
  // A sync of Kubernetes cannot always tell its source.
  const isOther =
    status?.source === undefined
      ? own.some(({ instance }) => instance.origin?.startsWith('Kubernetes '))
      : !isBridgeSource(status.source);
  if (isOther) throw refusal(session, `${node} is a sync of Kubernetes, not a bridge to Consul; check --cluster-name`);
  const running = `${node} is running, and would write everything again; stop all its copies first`;
  if (isRunning) throw refusal(session, running);
  await refuseLosses(
    bridge,
    instances.map(({ instance }) => instance),
    isForced,
  );
  const identity = await readIdentity(session, node);
  await orExit(endLeases(session.client, node, () => session.call()));
  const all = prefixRange(syncPrefix(node));
  // Deleting the key of a copy that was elected meanwhile would let a second one in.
  const request = TxnRequest.create({
    compare: [isAbsent(syncLeaderRecords.key(node))],
    success: [
      remove({ key: all.key, rangeEnd: Buffer.from(identityRecords.key(node)) }),
      remove({ key: Buffer.from(`${identityRecords.key(node)}\0`), rangeEnd: all.rangeEnd }),
    ],
  });
  if (!(await askCluster(session, 'txn', request)).succeeded) throw refusal(session, running);
  await retireIdentity(session, node);
  await orExit(forgetNode(session.client, node, () => session.call()));
  session.out.write(`removed ${counted(own.length, 'instance')} of ${node} from Rollcall\n`);
  await warnOfHolds(session, node);
  // Only a bridge of 0.3.0 exports without an identity.
  return identity?.ids ?? (status?.reportsDrains ? [] : [unmarked]);
}

/** Resolves with what it could not do. Rejects if Consul cannot be reached. */
async function cleanConsul({ consul, node, session }: Bridge, ids: readonly string[]): Promise<readonly string[]> {
  const doubt = await doubtAboutLists(consul);
  const { names, isFiltered } = await exportedNodes(consul, node, ids);
  const problems: string[] = [];
  for (const name of names) {
    try {
      for (const body of await removalsAt(consul, name, (meta) => isExportOf(meta, node, ids)))
        await consul.request({ method: 'PUT', path: 'catalog/deregister', body });
    } catch (error) {
      if (!(error instanceof ConsulError)) throw error;
      problems.push(`node ${name}: ${error.message}`);
    }
  }
  session.out.write(`removed ${counted(names.length - problems.length, 'node')} from Consul\n`);
  if (isFiltered) return ['the token may not read all exported nodes; it needs node "write" for them', ...problems];
  return doubt === undefined ? problems : [`nodes that the token may not read would be left: ${doubt}`, ...problems];
}

/** A node stays if somebody else has registered a service on it. */
async function removalsAt(
  consul: ConsulApi,
  node: string,
  isOwn: (meta: ServiceRow['Meta']) => boolean,
): Promise<readonly object[]> {
  const { value } = await consul.request({ path: `catalog/node/${encodeURIComponent(node)}?consistent` });
  const services = Object.values(expected(catalogNodeSchema, value, 'a node')?.Services ?? {});
  const own = services.filter(({ Meta }) => isOwn(Meta));
  return own.length === services.length ? [{ Node: node }] : own.map(({ ID }) => ({ Node: node, ServiceID: ID }));
}

async function exportedNodes(
  consul: ConsulApi,
  node: string,
  ids: readonly string[],
): Promise<{ names: string[]; isFiltered: boolean }> {
  const query = Object.entries(exportMeta(node)).map(([key, value]) => `node-meta=${key}:${value}`);
  const { value, isFiltered } = await consul.request({ path: `catalog/nodes?consistent&${query.join('&')}` });
  const nodes = expected(v.array(nodeRowSchema), value ?? [], 'a list of nodes');
  return { names: nodes.filter(({ Meta }) => isExportOf(Meta, node, ids)).map(({ Node }) => Node), isFiltered };
}
