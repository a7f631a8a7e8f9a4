// The start of a core node with --init or --join, before its store is opened: finds its name and
// address, gets the CA, and turns all that into ordinary settings. A node that has data and has
// joined before asks nobody.

import type { KeyObject } from 'node:crypto';
import { findAddress } from '../../common/host/find-address.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import { digestOf, firstAuthority, newGeneration, trustedPem } from '../../common/join/authority.ts';
import { askUntilDecided } from '../../common/join/join-client.ts';
import { readJoinToken, refuseOtherCluster } from '../../common/join/join-options.ts';
import { type CoreAnswer, type CoreRequest, joinPaths } from '../../common/join/join-routes.ts';
import type { JoinToken } from '../../common/join/join-token.ts';
import { endpointsOf, endpointUrl, MachineFiles } from '../../common/join/machine-files.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { type RoleEnvironment, StartError, UsageError } from '../../common/runtime/role.ts';
import { ownNodeName } from '../../registry/model/own-node-name.ts';
import type { FirstMembers } from '../node/durable-state.ts';
import {
  checkJoining,
  coreNodesOf,
  hostsOfUrls,
  urlsAt,
  wantsToJoin,
  withOwnCertificates,
} from '../options/joining.ts';
import { dataDirOf, type ServerConfig, serverConfig } from '../options/server-config.ts';
import type { ServerValues } from '../options/server-options.ts';
import { defaultPeerLimits } from '../peer/limits.ts';
import { holdsMember } from '../proxy-mode/choose-mode.ts';
import { awaitGroup, type CoreGroup, isRunning } from './core-group.ts';
import { CoreIdentity, type CoreState, clientsCaFile } from './core-identity.ts';
import { readAuthority, readCertificates, readTokens } from './first-secrets.ts';
import { listenForCallers } from './own-ports.ts';

/** Members dial a missing one at least this often. */
const foundingWaitMs = defaultPeerLimits.backOffMostMs + 700;

export interface EnteredCluster {
  readonly config: ServerConfig;
  readonly identity: CoreIdentity;
  readonly files: MachineFiles<CoreState>;
  /** For a node without data that was added to a running cluster. */
  readonly place: FirstMembers | undefined;
  /** From --init-dir: the cluster accepts them from its start. */
  readonly firstTokens: readonly JoinToken[];
  /** From --cert-lifetime. */
  readonly certificateLifeMs: number | undefined;
  readonly given: Pick<ServerValues, 'initDir' | 'replaceCa'>;
}

interface Start extends RoleEnvironment {
  readonly given: ServerValues;
  readonly config: ServerConfig;
  readonly files: MachineFiles<CoreState>;
  readonly saved: CoreState | undefined;
  readonly hasData: boolean;
  readonly address: string;
}

type Entry = Omit<CoreState, 'kind' | 'name' | 'address'>;

/** Undefined for a node that has not joined, and is not asked to. Rejects with a UsageError or StartError. */
export async function enterCluster(
  given: ServerValues,
  environment: RoleEnvironment,
): Promise<EnteredCluster | undefined> {
  const dataDir = dataDirOf(given);
  const files = new MachineFiles<CoreState>(dataDir, 'core');
  const saved = await files.state();
  if (saved === undefined && !wantsToJoin(given)) return refuseJoiningOptions(given);
  checkJoining(given);
  const token = readJoinToken(given, { hasJoined: saved !== undefined });
  if (token?.kind === 'host') {
    throw new UsageError(
      '--join: this token is for hosts; a core node needs one of "rollcall join-token create --core"',
    );
  }
  if (saved !== undefined) refuseOtherCluster(token, saved.authority.cluster, 'start with an empty --data-dir');
  const hasData = await holdsMember(dataDir, given.walDir);
  const name = given.name !== 'default' ? given.name : (saved?.name ?? (hasData ? given.name : ownNodeName()));
  if (hasData && saved !== undefined && name !== saved.name) {
    throw new StartError(
      `--name ${name}: this core node has joined as "${saved.name}", and keeps that name; ` +
        'for another one, remove the member and join with an empty --data-dir',
    );
  }
  const address = given.address || saved?.address || hostsOfUrls(given)[0] || (await ownAddress(token, environment));
  const placed = { ...given, ...urlsAt(address, given), name, dataDir };
  const values = withOwnCertificates(placed, files.paths(), files.pathOf(clientsCaFile));
  const start = { ...environment, given, config: serverConfig(values), files, saved, hasData, address };
  const firstTokens = readTokens(given.initDir);
  const entry = await entryOf(start, token, firstTokens);
  const { isFounder, place } = entry;
  if (saved === undefined) refuseOtherAuthority(given, entry);
  if (given.certFile !== '' || given.peerCertFile !== '') {
    environment.log.warn(
      '--cert-file, --key-file and their --peer- forms are ignored: this node signs its own certificate',
    );
  }
  const [endpoint] = endpointsOf(start.config.node.clientUrls);
  if (endpoint === undefined) throw new UsageError('--advertise-client-urls: --init and --join need a TCP port');
  const identity = await CoreIdentity.open({
    ...environment,
    files,
    state: { ...entry, kind: 'core', name, address },
    hosts: [address, ...hostsOfUrls(placed), ...(given.certNames ?? [])],
    endpoint,
    clientAuthorities: readCertificates('--trusted-ca-file', given.trustedCaFile),
  });
  // Two clusters that were founded at the same address get different ids.
  const config = isFounder ? serverConfig({ ...values, initialClusterToken: entry.authority.cluster }) : start.config;
  return {
    config,
    identity,
    files,
    place: place && firstMembersOf(place),
    firstTokens,
    certificateLifeMs: given.certLifetime,
    given,
  };
}

function refuseJoiningOptions(given: ServerValues): undefined {
  const { address, certLifetime, certNames, coreNodes, initDir, replaceCa } = given;
  if (replaceCa) throw new UsageError('--replace-ca: needs --init');
  if (initDir !== '') throw new UsageError('--init-dir: needs --init');
  if (address !== '') throw new UsageError('--address: needs --init or --join');
  if (certLifetime !== undefined) throw new UsageError('--cert-lifetime: needs --init or --join');
  if (certNames !== undefined) throw new UsageError('--cert-names: needs --init or --join');
  if (coreNodes !== undefined) throw new UsageError('--core-nodes: needs --init-dir');
  return undefined;
}

async function ownAddress(token: JoinToken | undefined, { log }: RoleEnvironment): Promise<string> {
  const endpoints = token?.endpoints.map(endpointUrl) ?? [];
  const members = endpoints.map((url) => ({ clientUrls: [url], peerUrls: [url] }));
  const { address, reason } = await findAddress({ endpoints, members }, hostNetwork);
  if (address === undefined) throw new UsageError(`--address: is required, because ${reason}`);
  log.info(`${address} is the address of this node: ${reason}; --address chooses another`);
  return address;
}

async function entryOf(start: Start, token: JoinToken | undefined, firstTokens: readonly JoinToken[]): Promise<Entry> {
  const { config, clock, given, hasData, saved } = start;
  const isInGroup = given.coreNodes !== undefined;
  if (hasData && saved === undefined && isInGroup) return adoptInGroup(start, groupOf(start, firstTokens));
  if (hasData) return saved ?? (token === undefined ? newEntry(start) : join(start, token));
  if (given.initialCluster !== '' || config.bootstrap.source.kind !== 'static' || config.bootstrap.state !== 'new') {
    throw new UsageError(
      '--init and --join find the cluster themselves: remove --initial-cluster, its state, and discovery',
    );
  }
  // A node that cannot listen must not take the place of another.
  await listenForCallers([...config.listenClients, ...config.listenPeers], clock, 0);
  const known = isInGroup
    ? await tokenOfGroup(groupOf(start, firstTokens), await start.files.key())
    : (token ?? (await tokenOfRunningCluster(firstTokens)));
  if (known !== undefined || (saved?.others.length ?? 0) > 0) return join(start, known);
  const caller = await listenForCallers(config.listenPeers, clock, foundingWaitMs);
  if (caller === undefined) return saved ?? newEntry(start);
  throw new StartError(
    `--init: the member of a running cluster at ${caller} dials this address, so no second cluster is founded. ` +
      'To replace a core node that has lost its data, start it with --join and a token of "rollcall join-token create --core"',
  );
}

async function tokenOfRunningCluster(tokens: readonly JoinToken[]): Promise<JoinToken | undefined> {
  const token = tokens.find(({ kind }) => kind === 'core');
  return token !== undefined && (await isRunning(token)) ? token : undefined;
}

function groupOf(start: Start, tokens: readonly JoinToken[]): CoreGroup {
  const { config, given } = start;
  const token = tokens.find(({ kind }) => kind === 'core');
  if (token === undefined) throw new StartError(`--core-nodes: --init-dir ${given.initDir} has no core.token`);
  const [all, own] = [coreNodesOf(given), endpointsOf(config.node.clientUrls)];
  const others = all.filter((endpoint) => !own.includes(endpoint));
  return {
    ...start,
    others,
    isFirst: own.includes(all[0]!),
    listenClients: config.listenClients,
    // The cluster may have grown since the token was made.
    token: { ...token, endpoints: [...new Set([...others, ...token.endpoints])] },
    authority: readAuthority(given.initDir),
  };
}

/** Undefined if this node is to found the cluster. */
async function tokenOfGroup(group: CoreGroup, key: KeyObject): Promise<JoinToken | undefined> {
  return (await awaitGroup(group, key)) === 'join' ? group.token : undefined;
}

/** The node has data, but no CA. All nodes of a group take that of --init-dir, so none needs a leader for it. */
async function adoptInGroup(start: Start, { others, token }: CoreGroup): Promise<Entry> {
  const acceptsPlaintext = start.config.listenPeers.some(({ secure }) => !secure);
  if (acceptsPlaintext || others.length === 0) return newEntry(start);
  if (await isRunning(token)) return join(start, token);
  throw new StartError(
    '--core-nodes: this node has the data of a cluster that was not started with --init, and its members would not ' +
      'reach each other with TLS. Nothing was changed; see "From the manifests of 0.2.0" in docs/upgrading.md',
  );
}

function newEntry({ clock, given, hasData, random }: Start): Entry {
  const nowMs = clock.wallMs();
  const first = given.initDir === '' ? newGeneration(randomMark(random), nowMs) : readAuthority(given.initDir);
  const authority = firstAuthority(first.certificate, nowMs);
  return {
    authority: { ...authority, certificateLifeMs: given.certLifetime ?? authority.certificateLifeMs },
    keys: { [digestOf(first)]: first.key },
    others: [],
    isFounder: !hasData,
  };
}

/** Without a token, the node's own key is its credential. */
async function join(start: Start, token: JoinToken | undefined): Promise<Entry> {
  const { config, files, hasData, log, saved } = start;
  const body: CoreRequest = {
    name: config.name,
    secret: token?.secret,
    peerUrls: hasData ? undefined : config.advertisePeerUrls,
  };
  const own = endpointsOf(config.node.clientUrls);
  const known = [...(token?.endpoints ?? []), ...(saved?.others ?? [])];
  const endpoints = known.filter((endpoint) => !own.includes(endpoint));
  if (endpoints.length === 0) {
    throw new StartError('--join: the token names only this address; create a new one on a core node that runs');
  }
  const trust = saved === undefined ? token! : trustedPem(saved.authority);
  const question = { endpoints, trust, key: await files.key(), path: joinPaths.core, body };
  const { authority, keys, place, endpoints: all } = await askUntilDecided<CoreAnswer>(question, start);
  log.info(
    hasData ? 'this member now has the CA of its cluster' : 'joined as a learner, which votes when it has caught up',
  );
  return { authority, keys, place, others: all.filter((endpoint) => !own.includes(endpoint)), isFounder: false };
}

/** A member that changed its CA alone would be cut off from the others. */
function refuseOtherAuthority(
  { peerTrustedCaFile, trustedCaFile, certFile, peerCertFile }: ServerValues,
  { authority }: Entry,
): void {
  if (certFile === '' && peerCertFile === '') return;
  const flag = peerTrustedCaFile === '' ? '--trusted-ca-file' : '--peer-trusted-ca-file';
  const used = readCertificates(flag, peerTrustedCaFile || trustedCaFile).map((certificate) =>
    digestOf({ certificate }),
  );
  if (authority.lineage.some((generation) => used.includes(digestOf(generation)))) return;
  throw new StartError(
    'this node has certificates of another CA, which the others trust. To let them renew themselves, ' +
      'start one core node with --init and an --init-dir that has the ca.pem and ca-key.pem of that CA',
  );
}

function firstMembersOf({ clusterId, memberId, members }: NonNullable<CoreAnswer['place']>): FirstMembers {
  const id = (hex: string): bigint => BigInt(`0x${hex}`);
  return {
    identity: { clusterId: id(clusterId), memberId: id(memberId) },
    members: members.map((member) => ({ ...member, id: id(member.id) })),
    founding: false,
  };
}
