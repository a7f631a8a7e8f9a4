// Decides which key a node name belongs to: when a host may join under a name, take it over from a
// failed one, or move to another. host-admission.ts gives the host what follows from that.

import { mayWrite } from '../../common/client/may-write.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type HostRequest, JoinDelayed, JoinRefused } from '../../common/join/join-routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { deleteHostUser, removeJoinedHost, unless } from '../../registry/etcd-roles/change-access.ts';
import { agentUser } from '../../registry/etcd-roles/wanted-access.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import { type HostRecord, hostRecordKey } from '../../registry/model/join-records.ts';
import { failedNodesPrefix } from '../../registry/model/key-kinds.ts';
import { nodeKey } from '../../registry/model/key-layout.ts';
import { readerRecordsOf } from '../../registry/model/reader-record.ts';
import { isSyncNode } from '../../registry/model/sync-records.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { Received } from './entrance.ts';
import type { JoinStore, Stored } from './join-store.ts';
import { refuseOtherUse, succeedSync } from './sync-succession.ts';
import { acceptToken } from './token-check.ts';

/** A host that has just joined may not have registered yet. */
const startingMs = 10_000;
/** Each old name leaves a key for a day. */
const renameEveryMs = 10_000;

export interface NameParts {
  readonly store: JoinStore;
  readonly node: Pick<CoreNode, 'hasUsers' | 'service'>;
  readonly clock: Clock;
}

export interface Claim extends Received<HostRequest> {
  /** The digests of the caller's key, and of the CA that will sign it. */
  readonly key: string;
  readonly signer: string;
}

/** Resolves with the record of the name once it belongs to the key. Rejects with JoinRefused or JoinDelayed. */
export async function claimName(parts: NameParts, claim: Claim): Promise<HostRecord> {
  const { clock, store } = parts;
  const { formerNode, from, key, node, secret, signer } = claim;
  const stored = await store.read<HostRecord>(hostRecordKey(node));
  if (stored.record?.key === key) {
    if (stored.record.signer !== signer) await write(store, node, stored, { ...stored.record, signer });
    return stored.record;
  }
  const former =
    formerNode === undefined ? undefined : (await store.read<HostRecord>(hostRecordKey(formerNode))).record;
  const mayRename = !isSyncNode(node) && !isSyncNode(formerNode ?? '');
  if (former?.key === key && mayRename) return rename(parts, claim, stored, former);
  if (secret === undefined) throw notRecorded(formerNode ?? node);
  const token = await acceptToken(store, { kind: 'host', secret, key, from }, clock.wallMs());
  refuseOtherUse(token.record, node);
  if (isSyncNode(node)) {
    await succeedSync(store, { node, token: token.record, before: stored.record, nowMs: clock.wallMs() });
    await token.spend();
  } else {
    const isOwn = stored.record === undefined && (await ownsByHand(parts, claim));
    if (!isOwn) await refuseTaken(parts, node, stored.record);
    await token.spend();
    // The successor of a host must not inherit its rights.
    if (!isOwn) await deleteHostUser(store.service, node, store.call);
  }
  const { acl, kv, queries, services } = token.record;
  const rights = { services, kv, acl, queries };
  return write(store, node, stored, { key, signer, ...rights, tokenId: token.id, joinedMs: clock.wallMs() });
}

export function notRecorded(node: string): JoinRefused {
  return new JoinRefused(
    `the host "${node}" was removed from the cluster, or another machine has its name now; to join again, it needs a new token`,
  );
}

async function write(
  store: JoinStore,
  node: string,
  { revision }: Stored<HostRecord>,
  record: HostRecord,
): Promise<HostRecord> {
  if (await store.swap(hostRecordKey(node), revision, record)) return record;
  throw new JoinDelayed(`another request is changing the host "${node}"`);
}

async function rename(
  parts: NameParts,
  claim: Claim,
  stored: Stored<HostRecord>,
  former: HostRecord,
): Promise<HostRecord> {
  const { clock, store } = parts;
  const { formerNode = '', isFormerOver, node, signer } = claim;
  if (isFormerOver !== true && (await isLive(store, formerNode))) {
    throw new JoinDelayed(
      `this host has the key of "${formerNode}", which is still registered; if it is a copy of that machine, ` +
        'remove "tls" from its data directory, so that it joins by itself',
    );
  }
  await refuseTaken(parts, node, undefined);
  // Without a token, a host must not push out another one that is only switched off.
  if (stored.record !== undefined || (await store.rolesOf(agentUser(node))) !== undefined) {
    throw new JoinRefused(
      `the name "${node}" belongs to another host; remove that with "rollcall node forget ${node}"`,
    );
  }
  const nowMs = clock.wallMs();
  if (Math.abs(nowMs - (former.renamedMs ?? 0)) < renameEveryMs) throw new JoinDelayed('it was renamed a moment ago');
  await deleteHostUser(store.service, node, store.call);
  const record = { ...former, signer, joinedMs: nowMs, renamedMs: nowMs };
  // In one step, so that a key never has two names.
  if (!(await store.swap(hostRecordKey(node), stored.revision, record, hostRecordKey(formerNode)))) {
    throw new JoinDelayed(`another request is changing the host "${node}"`);
  }
  await removeJoinedHost(store.service, formerNode, store.call);
  await forgetNode(store.service, formerNode, store.call);
  return record;
}

async function refuseTaken({ clock, store }: NameParts, node: string, record: HostRecord | undefined): Promise<void> {
  if (await isLive(store, node)) {
    throw new JoinRefused(
      `the name "${node}" is taken by a host that is registered; choose another with --node, ` +
        `or end that host with "rollcall node forget ${node}"`,
    );
  }
  const isNew = record !== undefined && Math.abs(clock.wallMs() - record.joinedMs) < startingMs;
  if (isNew && !(await store.has(failedNodesPrefix() + node))) {
    throw new JoinDelayed(`another host has just taken the name "${node}"`);
  }
}

/** A host without an agent has only the record of a reader. */
async function isLive(store: JoinStore, node: string): Promise<boolean> {
  const records = [nodeKey(node), prefixRange(readerRecordsOf(`host on ${node}`))];
  return (await Promise.all(records.map((range) => store.has(range)))).includes(true);
}

/** Whether the caller may write the record of the node already, as a host that was set up by hand may. */
async function ownsByHand({ node: core }: NameParts, { node, password = '', user }: Claim): Promise<boolean> {
  if (!core.hasUsers) return true;
  if (user === undefined) return false;
  const login = m.AuthenticateRequest.create({ name: user, password });
  const answer = await unless(['authFailed'], () => core.service.authenticate(login, outgoingCall({ peer: 'join' })));
  if (answer === undefined) throw new JoinRefused(`the cluster does not accept the user "${user}" with this password`);
  const call = outgoingCall({ peer: 'join', metadata: new Map([['token', answer.token]]) });
  return mayWrite(core.service, nodeKey(node), call);
}
