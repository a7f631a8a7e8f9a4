// Gives a host its certificate, user and role, and later the right to each service that it asks for.
// They are the same that `rollcall cert create` and `rollcall auth setup` would make.

import type { KeyObject } from 'node:crypto';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { keyDigest, renewalAfterMs, trustedPem } from '../../common/join/authority.ts';
import {
  type HostAnswer,
  type HostRequest,
  JoinRefused,
  type RightsAnswer,
  type RightsRequest,
} from '../../common/join/join-routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { agentUser, joinedHostAccess } from '../../registry/etcd-roles/wanted-access.ts';
import { drainedKey } from '../../registry/model/drained-instances.ts';
import { instancePrefix } from '../../registry/model/instance-slot.ts';
import { allowsService, type HostRecord, hostRecordKey } from '../../registry/model/join-records.ts';
import { isSyncNode, syncServicesMax } from '../../registry/model/sync-records.ts';
import type { CoreIdentity } from './core-identity.ts';
import type { Received } from './entrance.ts';
import { claimName, type NameParts, notRecorded } from './host-names.ts';
import type { JoinStore } from './join-store.ts';

/** The organization in the certificates that count only while their key is recorded. */
export const joinedHostMark = 'rollcall joined host';
/** Each grant rewrites the whole role on every member. */
const hostServicesMax = 1_000;

export interface HostParts extends NameParts, RoleEnvironment {
  readonly identity: CoreIdentity;
  readonly foreignPrefixes: readonly string[];
  /** `host:port` of the core nodes that have joined. */
  readonly endpoints: () => readonly string[];
}

export async function admitHost(
  parts: HostParts,
  request: Received<HostRequest>,
  publicKey: KeyObject,
): Promise<HostAnswer> {
  const { endpoints, foreignPrefixes, identity, log, random, store } = parts;
  const { node } = request;
  const record = await claimName(parts, { ...request, key: keyDigest(publicKey), signer: identity.signer.digest });
  await store.grant(joinedHostAccess(node, [], { ...record, foreignPrefixes }));
  if (request.secret !== undefined) log.info('a host has joined', { node, tokenId: record.tokenId });
  const { authority } = identity.state;
  const subject = { organization: joinedHostMark, commonName: agentUser(node), publicKey };
  return {
    certificate: identity.sign({ ...subject, names: [], usages: ['client'] }),
    trusted: trustedPem(authority),
    signer: identity.signer.digest,
    serial: authority.serial,
    renewAfterMs: renewalAfterMs(authority.certificateLifeMs, random.next()),
    services: record.services,
    endpoints: endpoints(),
  };
}

export async function grantServices(
  parts: HostParts,
  { node, services }: RightsRequest,
  publicKey: KeyObject,
): Promise<RightsAnswer> {
  const { foreignPrefixes, store } = parts;
  const { record } = await store.read<HostRecord>(hostRecordKey(node));
  if (record?.key !== keyDigest(publicKey)) throw notRecorded(node);
  const granted = await store.servicesOf(node);
  const wanted = services.filter((service) => allowsService(record, service));
  await makeRoom(store, node, { granted, wanted });
  await store.grant(joinedHostAccess(node, wanted, { ...record, foreignPrefixes }));
  // An operator may have granted more than the token allows.
  const refused = services.filter((service) => !wanted.includes(service) && !granted.includes(service));
  return { refused, allowed: record.services };
}

/** At the limit, takes back the rights to the services that the host does not run any more. */
async function makeRoom(
  store: JoinStore,
  node: string,
  { granted, wanted }: Record<'granted' | 'wanted', readonly string[]>,
): Promise<void> {
  const servicesMax = isSyncNode(node) ? syncServicesMax : hostServicesMax;
  const all = new Set([...granted, ...wanted]);
  if (all.size <= servicesMax) return;
  const isUsed = async (service: string): Promise<boolean> =>
    wanted.includes(service) || store.has(prefixRange(instancePrefix(service, node)));
  const used = await Promise.all(granted.map(isUsed));
  const unused = granted.filter((_, index) => !used[index]);
  const rangesOf = (service: string): KeyRange[] =>
    [instancePrefix(service, node), drainedKey(service, `${node}~`)].map((prefix) => prefixRange(prefix));
  await store.revoke(agentUser(node), granted.flatMap(rangesOf).length, unused.flatMap(rangesOf));
  if (all.size - unused.length > servicesMax)
    throw new JoinRefused(`a host that has joined can run at most ${servicesMax} services`);
}
