// The start of a core node with --init or --join, before its store is opened: finds its name and
// address, gets the CA, and turns all that into ordinary settings. A node that has data and has
// joined before asks nobody.

import type { KeyObject } from 'node:crypto';
import { type CoreState, coreStateSchema } from '../../access/identity/core-machine.ts';
import { digestOf, newGeneration } from '../../access/trust/authority.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { readJoinToken, refuseOtherCluster } from '../../access/trust/join-options.ts';
import type { JoinToken } from '../../access/trust/join-token.ts';
import { endpointsOf, endpointUrl, MachineFiles } from '../../access/trust/machine-files.ts';
import { findAddress } from '../../common/host/find-address.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { type RoleEnvironment, StartError, UsageError } from '../../common/runtime/role.ts';
import { ownNodeName } from '../../registry/records/names/node-name.ts';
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
import { type EntryState, firstMembersOf, foundingEntry, joiningEntry } from './core-entry.ts';
import { awaitGroup, type CoreGroup, isRunning } from './core-group.ts';
import { CoreIdentity, clientsCaFile } from './core-identity.ts';
import {
  type GivenAuthority,
  givenAuthority,
  hasBelongedToCluster,
  readAuthority,
  readCertificates,
  readTokens,
} from './first-secrets.ts';
import { newOwnHost } from './own-host.ts';
import { listenForCallers, requireAddress } from './own-ports.ts';
import { discardMember, restoreFounder } from './restore-founder.ts';
import type { UpkeepParts } from './upkeep.ts';

/** Members dial a missing one at least this often. */
const foundingWaitMs = defaultPeerLimits.backOffMostMs + 700;

export interface EnteredCluster extends Pick<UpkeepParts, 'identity' | 'firstTokens' | 'certificateLifeMs'> {
  readonly config: ServerConfig;
  /** For a node without data that was added to a running cluster. */
  readonly place: FirstMembers | undefined;
  readonly given: Pick<ServerValues, 'initDir' | 'replaceCa' | 'clientCertAuth' | 'ownHostToken'>;
  /** `host:port` of its client port. */
  readonly endpoint: string;
}

interface Start extends JoinEnvironment {
  readonly given: ServerValues;
  readonly config: ServerConfig;
  readonly files: MachineFiles<CoreState>;
  readonly saved: CoreState | undefined;
  readonly hasData: boolean;
  readonly address: string;
  readonly lostId: string | undefined;
}

/**
 * Undefined for a node that has not joined, and is not asked to. `lostId` is the place, in hex, that it has lost
 * before it had started. Rejects with a UsageError or StartError.
 */
export async function enterCluster(
  given: ServerValues,
  environment: JoinEnvironment,
  lostId?: string,
): Promise<EnteredCluster | undefined> {
  const dataDir = dataDirOf(given);
  const files = new MachineFiles<CoreState>(dataDir, 'core', coreStateSchema, environment);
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
  const hasData = lostId === undefined && (await holdsMember(dataDir, given.walDir));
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
  const start = { ...environment, given, config: serverConfig(values), files, saved, hasData, address, lostId };
  // A node without data tries its ports in `entryOf`.
  if (hasData) await requireAddress(address, start.config.listenClients);
  if (hasData && given.fromBackup !== '')
    environment.log.info('--from-backup has no effect, because this node has data');
  const firstTokens = readTokens(given.initDir);
  const entry = await entryOf(start, token, firstTokens);
  const { isFounder, place } = entry;
  if (lostId !== undefined) await discardMember(dataDir, given.walDir);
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
  // Otherwise the next start would not know what this one has got from the cluster, or given to it.
  if (entry !== saved) files.demandSaved();
  // Two clusters that were founded at the same address get different ids.
  const config = isFounder ? serverConfig({ ...values, initialClusterToken: entry.authority.cluster }) : start.config;
  return {
    config,
    endpoint,
    identity,
    place: place && firstMembersOf(place),
    firstTokens,
    certificateLifeMs: given.certLifetime,
    given,
  };
}

function refuseJoiningOptions(given: ServerValues): undefined {
  const { address, certLifetime, certNames, coreNodes, initDir, replaceCa } = given;
  if (given.fromBackup !== '') throw new UsageError('--from-backup: needs --init');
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
  const { address, reason } = await findAddress({ endpoints, members, needsRoute: endpoints.length > 0 }, hostNetwork);
  // The network may still be coming, and the unit does not start again after a UsageError.
  if (address === undefined) throw new StartError(`--address: is required, because ${reason}`);
  log.info(`${address} is the address of this node: ${reason}; --address chooses another`);
  return address;
}

async function entryOf(
  start: Start,
  token: JoinToken | undefined,
  firstTokens: readonly JoinToken[],
): Promise<EntryState> {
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
    : (token ?? (await tokenOfRunningCluster(firstTokens, start)));
  // The operator who gives a backup says that the other members are lost.
  if (known !== undefined || (given.fromBackup === '' && (saved?.others.length ?? 0) > 0)) return join(start, known);
  const hasBelonged = hasBelongedToCluster(given.joinedFile);
  if (hasBelonged && given.fromBackup === '') throw new UsageError(secondClusterText(given.joinedFile));
  const caller = await listenForCallers(config.listenPeers, clock, foundingWaitMs);
  if (caller === undefined) {
    const entry = given.fromBackup === '' ? (saved ?? newEntry(start)) : await restoredEntry(start);
    const needsToken =
      given.ownHostToken !== '' && !hasBelonged && (entry.ownHost === undefined || entry.ownHost.isRecorded);
    return needsToken ? { ...entry, ownHost: newOwnHost(start) } : entry;
  }
  throw new StartError(
    `--init: the member of a running cluster at ${caller} dials this address, so no second cluster is founded. ` +
      'To replace a core node that has lost its data, start it with --join and a token of "rollcall join-token create --core"' +
      (given.fromBackup === '' ? '' : '. To restore a backup, stop all old core nodes first'),
  );
}

function secondClusterText(joinedFile: string): string {
  return (
    `--init: this core node has no data, but ${joinedFile} shows that its machine has belonged to a cluster, so no ` +
    'second one is founded. If that cluster runs, replace ROLLCALL_INIT by ROLLCALL_JOIN with a token of ' +
    '"rollcall join-token create --core". If it is lost, restore a backup with ROLLCALL_FROM_BACKUP. ' +
    "To start over with an empty cluster, delete that file and the data directory of this machine's host"
  );
}

function newEntry(start: Start): EntryState {
  return foundingEntry(ownAuthority(start, true), { hasData: start.hasData, lifeMs: start.given.certLifetime });
}

async function restoredEntry(start: Start): Promise<EntryState> {
  const { given, saved } = start;
  // A node that has lost only its data may have the last copy of the CA's key.
  const kept =
    given.initDir === '' && saved !== undefined
      ? { authority: { ...saved.authority, serial: 0 }, keys: saved.keys }
      : undefined;
  const own = kept ?? ownAuthority(start, false);
  await restoreFounder({ ...start, own });
  return foundingEntry(own, { hasData: true, lifeMs: given.certLifetime });
}

/** `isNew` does not hold for data that is there already: its cluster may depend on that CA. */
function ownAuthority({ clock, given, hasData, random }: Start, isNew: boolean): GivenAuthority {
  const nowMs = clock.wallMs();
  if (given.initDir !== '') return readAuthority(given.initDir, { isNew: isNew && !hasData, nowMs });
  const first = newGeneration(randomMark(random));
  return givenAuthority([first], first.key, nowMs);
}

function join(start: Start, token: JoinToken | undefined): Promise<EntryState> {
  const { config, hasData } = start;
  const place = {
    ownEndpoints: endpointsOf(config.node.clientUrls),
    peerUrls: hasData ? undefined : config.advertisePeerUrls,
  };
  return joiningEntry({ ...start, ...place, name: config.name }, token);
}

async function tokenOfRunningCluster(tokens: readonly JoinToken[], start: Start): Promise<JoinToken | undefined> {
  const token = tokens.find(({ kind }) => kind === 'core');
  return token !== undefined && (await isRunning(token, start)) ? token : undefined;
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
    own: ownAuthority(start, false),
  };
}

/** Undefined if this node is to found the cluster. */
async function tokenOfGroup(group: CoreGroup, key: KeyObject): Promise<JoinToken | undefined> {
  return (await awaitGroup(group, key)) === 'join' ? group.token : undefined;
}

/** The node has data, but no CA. All nodes of a group take that of --init-dir, so none needs a leader for it. */
async function adoptInGroup(start: Start, { others, token }: CoreGroup): Promise<EntryState> {
  const acceptsPlaintext = start.config.listenPeers.some(({ secure }) => !secure);
  if (acceptsPlaintext || others.length === 0) return newEntry(start);
  if (await isRunning(token, start)) return join(start, token);
  throw new StartError(
    '--core-nodes: this node has the data of a cluster that was not started with --init, and its members would not ' +
      'reach each other with TLS. Nothing was changed. Let the peer ports accept plaintext too, until all members have certificates',
  );
}

/** A member that changed its CA alone would be cut off from the others. */
function refuseOtherAuthority(
  { peerTrustedCaFile, trustedCaFile, certFile, peerCertFile }: ServerValues,
  { authority }: EntryState,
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
