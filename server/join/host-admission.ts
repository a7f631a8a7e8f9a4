// Answers hosts and links: reads what access/identity/admit-host.ts needs to know, takes the steps that it
// decides on, and signs the certificate.

import { createPublicKey, type KeyObject } from 'node:crypto';
import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import { admitHost, holderOf, leave } from '../../access/identity/admit-host.ts';
import { admitReader } from '../../access/identity/admit-reader.ts';
import type { HostCase, HostStep, Received } from '../../access/identity/host-case.ts';
import { claimKey, claimOfKey, foldedName, type KnownRecords } from '../../access/identity/known-records.ts';
import { clearHost } from '../../access/join/end-access.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { keyDigest, renewalAfterMs, trustedPem } from '../../access/trust/authority.ts';
import {
  type HostAnswer,
  type HostRequest,
  JoinDelayed,
  JoinRefused,
  type ReaderRequest,
} from '../../access/trust/join-routes.ts';
import { tokenIdOf } from '../../access/trust/join-token.ts';
import { mayWrite } from '../../common/client/may-write.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { copyDrains } from '../../registry/publish/mark-calls.ts';
import {
  claimRecords,
  type HostRecord,
  hostRecords,
  joinTokenRecords,
  removalRecords,
} from '../../registry/records/access/join-records.ts';
import { nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { agentHolder, leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { failedNodeRecords } from '../../registry/records/nodes/node.ts';
import { readerRecordsOf } from '../../registry/records/reports/reader-record.ts';
import { foreignHostRecord } from '../../registry/records/routing/datacenter-record.ts';
import { datacenterRefusal } from '../../registry/sites/own-datacenter.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { CoreIdentity } from './core-identity.ts';
import { joinedHostMark } from './host-connections.ts';
import { type RoleParts, settleRole } from './host-role.ts';
import type { JoinView } from './join-view.ts';

/** A join takes at most five. The others are for changes by others that come between a read and its step. */
const stepsMax = 12;
/** Their keys fit one transaction. */
const namesMax = 12;
const leasesMax = 1_000;

export interface HostParts extends RoleParts, RoleEnvironment {
  readonly node: Pick<CoreNode, 'hasUsers' | 'service' | 'identity'>;
  readonly view: JoinView;
  readonly identity: CoreIdentity;
  /** `host:port` of the core nodes that have joined. */
  readonly endpoints: () => readonly string[];
}

export async function answerHost(
  parts: HostParts,
  request: Received<HostRequest>,
  publicKey: KeyObject,
): Promise<HostAnswer> {
  const { clock, identity, store } = parts;
  const { node, secret, usedSecret } = request;
  const host = await takeSteps(store, async () => {
    const { live, records } = await readAbout(parts, request, secret ?? usedSecret);
    const holder = holderOf(records, request);
    const isRenewal =
      holder === node && [undefined, records.hosts.get(node)!.tokenId].includes(idOf(secret ?? usedSecret));
    const isStranger = holder === undefined && !records.hosts.has(node);
    const isChange = holder !== undefined && !isRenewal;
    const [agents, role = [], roles, ownsName] = await Promise.all([
      isChange ? agentsOf(store, holder) : [],
      isChange ? store.permissionsOf(agentUser(holder)) : [],
      holder === node ? undefined : store.rolesOf(agentUser(node)),
      // Only who has a token may try a password here.
      isStranger && records.tokens.has(idOf(secret) ?? '') && ownsByHand(parts, request),
    ]);
    const terms = { signer: identity.signer.digest, clusterId: clusterIdOf(parts), nowMs: clock.wallMs() };
    const facts = { request, records, live, agents, role, hasUser: roles !== undefined, ownsByHand: ownsName };
    const step = admitHost({ ...facts, ...terms });
    if (holder === undefined) await refuseOtherDatacenter(parts, request);
    if ('drainsFrom' in step) await copyDrains(store.service, { from: step.drainsFrom, to: node });
    return [records, step];
  });
  return certified(parts, node, host, publicKey);
}

export async function answerReader(parts: HostParts, request: Received<ReaderRequest>): Promise<HostAnswer> {
  const { clock, identity, store } = parts;
  const delegate = createPublicKey(request.delegate);
  const link = await takeSteps(store, async () => {
    const { records } = await readAbout(parts, request, request.secret);
    const facts = { records, signer: identity.signer.digest, nowMs: clock.wallMs() };
    return [records, admitReader(facts, request, keyDigest(delegate))];
  });
  return certified(parts, request.node, link, delegate);
}

export async function answerLeaving(parts: HostParts, request: Received<Pick<HostRequest, 'node'>>): Promise<object> {
  const { clock, store } = parts;
  const { live, records } = await readAbout(parts, request, undefined);
  if (!(await store.commit(records, leave({ live, records, request, nowMs: clock.wallMs() })))) throw changing();
  await clearHost(store, request.node);
  return {};
}

async function takeSteps(store: JoinStore, decide: () => Promise<[KnownRecords, HostStep]>): Promise<HostRecord> {
  for (let steps = 0; steps < stepsMax; steps++) {
    const [records, step] = await decide();
    if ('sign' in step) return step.sign;
    if ('clear' in step) await clearHost(store, step.clear);
    else if (step.signIfFull !== undefined) {
      if ((await unless(['noSpace'], () => store.commit(records, step))) === undefined) return step.signIfFull;
    } else if ((await store.commit(records, step)) && step.note !== undefined) await clearHost(store, step.note.node);
  }
  throw changing();
}

async function refuseOtherDatacenter({ clock, store }: HostParts, { datacenter, node }: HostRequest): Promise<void> {
  if (datacenter === undefined) return;
  const refusal = await datacenterRefusal(store, datacenter);
  if (refusal === undefined) return;
  await unless(['noSpace'], () => foreignHostRecord.put(store, '', { node, datacenter, atMs: clock.wallMs() }));
  throw new JoinRefused(refusal);
}

function changing(): JoinDelayed {
  return new JoinDelayed('other requests are changing the same host or token');
}

/** The view only says which names may matter. What they have now is read from the cluster. */
async function readAbout(
  { store, view }: HostParts,
  { formerNode, key, node }: Received<Pick<HostRequest, 'node' | 'formerNode'>>,
  secret: string | undefined,
): Promise<Pick<HostCase, 'live' | 'records'>> {
  const known = view.records;
  const removed = [...known.removals].flatMap(([name, each]) => (each.key === key ? name : []));
  const namesakes = [...known.namesakes(node), ...view.registeredAs(node), ...known.unclearNamesakes(node)];
  const related = [...known.namesOfKey(key), ...namesakes, ...removed];
  const names = [...new Set([node, foldedName(node), formerNode ?? node, ...related])].slice(0, namesMax);
  const tokens = [idOf(secret), ...names.map((name) => known.hosts.get(name)?.tokenId)].filter(
    (id) => id !== undefined,
  );
  const readersOf = (name: string): string => readerRecordsOf(`host on ${name}`);
  const records = await store.read([
    claimOfKey(key),
    ...tokens.map(joinTokenRecords.key),
    ...names.flatMap((name) => [
      hostRecords.key(name),
      removalRecords.key(name),
      claimKey(name),
      nodeKey(name),
      failedNodeRecords.key(name),
    ]),
    // A host without an agent has only the record of a reader.
    ...names.map((name) => prefixRange(readersOf(name))),
  ]);
  const claimants = [claimKey(node), claimOfKey(key)].map((each) =>
    records.claims.get(each.slice(claimRecords.prefix.length)),
  );
  const isViewBehind =
    names.some((name) => known.hosts.get(name)?.key === key && records.hosts.get(name)?.key !== key) ||
    claimants.some((claim) => claim !== undefined && !names.includes(claim.node)) ||
    [...records.hosts.values()].some(({ tokenId }) => !tokens.includes(tokenId));
  if (isViewBehind && records.hosts.get(node)?.key !== key) throw changing();
  return { records, live: names.filter((name) => records.has(nodeKey(name)) || records.hasBelow(readersOf(name))) };
}

async function agentsOf(store: JoinStore, node: string): Promise<HostCase['agents']> {
  const records = await leaseRecords.values(store, { below: `${node}~`, limit: leasesMax });
  return records.filter(({ holder }) => holder === agentHolder);
}

function idOf(secret: string | undefined): string | undefined {
  return secret === undefined ? undefined : tokenIdOf(secret);
}

function clusterIdOf({ node }: HostParts): string {
  return node.identity.clusterId.toString(16);
}

async function certified(parts: HostParts, node: string, host: HostRecord, publicKey: KeyObject): Promise<HostAnswer> {
  const { endpoints, identity, random } = parts;
  await settleRole(parts, node, host);
  const { authority } = identity.state;
  const subject = { organization: joinedHostMark, commonName: agentUser(node), publicKey };
  return {
    certificate: identity.sign({ ...subject, names: [], usages: ['client'] }),
    trusted: trustedPem(authority),
    signer: identity.signer.digest,
    serial: authority.serial,
    renewAfterMs: renewalAfterMs(authority.certificateLifeMs, random.next()),
    services: host.services,
    endpoints: endpoints(),
    tokenId: host.tokenId,
    tokenTurn: host.tokenTurn ?? 0,
    reported: host.signer,
    clusterId: clusterIdOf(parts),
    isEphemeral: host.forgetAfterMs !== undefined,
  };
}

async function ownsByHand({ node: core }: HostParts, { node, password = '', user }: HostRequest): Promise<boolean> {
  if (!core.hasUsers) return true;
  if (user === undefined) return false;
  const login = m.AuthenticateRequest.create({ name: user, password });
  const answer = await unless(['authFailed'], () => core.service.authenticate(login, outgoingCall({ peer: 'join' })));
  if (answer === undefined) throw new JoinRefused(`the cluster does not accept the user "${user}" with this password`);
  const call = outgoingCall({ peer: 'join', metadata: new Map([['token', answer.token]]) });
  return mayWrite(core.service, nodeKey(node), call);
}
