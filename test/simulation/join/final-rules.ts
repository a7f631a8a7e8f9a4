// The rules that must hold once the faults have ended. Each function returns what is still wrong. excuses.ts
// lists their exceptions.

import { agentUser } from '../../../access/etcd-roles/wanted-access.ts';
import type { HostState } from '../../../access/identity/host-machine.ts';
import type { KnownRecords } from '../../../access/identity/known-records.ts';
import { rotationReport } from '../../../access/identity/rotation-report.ts';
import { endpointsOf } from '../../../access/trust/machine-files.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { objectIn } from '../../../common/runtime/json-in.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { joinTokenRecords, removalRecords, rotationRecord } from '../../../registry/records/access/join-records.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { kvRecords } from '../../../registry/records/kv/kv-records.ts';
import { instancePrefix } from '../../../registry/records/layouts/instance-slot.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { type DatacenterRecord, datacenterRecords } from '../../../registry/records/routing/datacenter-record.ts';
import type { ExcuseName } from '../excuse-counts.ts';
import { type Credentials, SimConnection } from './connection.ts';
import { linkExcuses, type lockOutExcuses, orphanExcuses, rightsExcuses, rotationExcuses } from './excuses.ts';
import { members } from './faults.ts';
import { leafOf } from './handshake.ts';
import { type SimHost, services } from './host.ts';
import { dataDir, type Machine } from './machine.ts';
import type { Site, Token } from './site.ts';

/** What each pattern of the simulated tokens allows, written out. */
const allowedBy: Readonly<Record<string, readonly string[]>> = {
  '*': services,
  web: ['web'],
  db: ['db'],
  'billing-*': ['billing-eu'],
};

/** Whether the cluster has the token of this host, it admits any number of strangers, and it leads to a core node. */
function hasGoodToken({ truth }: Site, { token }: SimHost): boolean {
  const record = joinTokenRecords.parse(truth.rows.get(joinTokenRecords.key(token?.id ?? ''))?.value);
  return (
    record !== undefined && [record.revokedMs, record.expiresMs, record.usesMax].every((limit) => limit === undefined)
  );
}

export function stateOf(host: SimHost): HostState | undefined {
  return objectIn(host.files.get(`${dataDir}/tls/machine.json`)) as HostState | undefined;
}

/** Such a host asks again only at its next start, even if a restore has undone the removal. */
function hasGivenUp(host: SimHost): boolean {
  // The state keeps the removal only of its own name.
  const state = stateOf(host);
  return (
    (state?.isRemoved === true || state?.node !== host.node) && host.joined?.refusal?.includes('was removed') === true
  );
}

/** Why a host may be without access; undefined if it must have it. */
export function whyOut(site: Site, host: SimHost): ExcuseName<typeof lockOutExcuses> | undefined {
  const { truth } = site;
  const { key, node } = host;
  const state = stateOf(host);
  if (state === undefined && host.token === undefined) return 'nothingToShow';
  const known = [
    ...(state?.endpoints ?? []),
    ...(state?.tokenId === host.token?.id ? [] : (host.token?.text.endpoints ?? [])),
  ];
  if (!host.isBeyondBalancer && !members(site).some(({ endpoint }) => known.includes(endpoint))) return 'coresGone';
  if (host.isBeyondBalancer && !host.isToldOfBalancer && state === undefined) return 'noWay';
  const [, holder] = [...truth.hosts].find(([name]) => name.toLowerCase() === node.toLowerCase()) ?? [];
  if (
    holder !== undefined &&
    holder.key !== key &&
    site.hosts.some((other) => other !== host && other.key === holder.key)
  )
    return 'nameTaken';
  if (hasGivenUp(host)) return 'toldOfRemoval';
  const isNewToken = state?.tokenId !== host.token?.id;
  if (truth.nameOf(key) === undefined) {
    const mayAsk =
      isNewToken ||
      state?.node !== node ||
      (truth.mayRejoin.has(key!) && state.isRemoved !== true && !truth.forgotten.has(key!));
    return hasGoodToken(site, host) && mayAsk ? undefined : 'nameLost';
  }
  if (hasGoodToken(site, host)) return undefined;
  if (state === undefined) return truth.nameOf(key) === node ? undefined : 'onlyKey';
  const twins = site.hosts.filter((other) => other.key === key);
  if (host.copiedKey === key) return 'copy';
  // A stranger keeps its key only if no host has that.
  const successor = twins.find((twin) => twin !== host && twin.node === truth.nameOf(key));
  if (successor?.copiedKey === key && successor?.asStranger.has(key!)) return 'nameLost';
  if (holder !== undefined && holder.key !== key) return 'nameTaken';
  return twins.length > 1 && host.wasRenamed ? 'copy' : undefined;
}

export function isIn({ truth, world }: Site, host: SimHost): boolean {
  const isFresh = world.timeline.nowMs - host.registeredMs < 20_000;
  return truth.hosts.get(host.node)?.key === host.key && host.connection?.isOpen === true && isFresh;
}

export function lockOuts(site: Site, hosts: readonly SimHost[]): string[] {
  if (site.leader === undefined) return ['rule 1: there is no leader'];
  const out = hosts.filter((host) => !isIn(site, host) && whyOut(site, host) === undefined);
  return out.map(
    ({ failure, joined, label, node }) =>
      `rule 1 or 3: ${label} has no access as ${node}: ${joined?.refusal ?? failure}`,
  );
}

export function coreProblems(site: Site): string[] {
  const { leader, truth } = site;
  const problems = members(site).flatMap(({ label, node, failure }) =>
    node !== undefined && leader?.node?.membership.voters.includes(node.identity.memberId) && node.raft.leader !== 0n
      ? []
      : `rule 1: ${label} does not vote: ${failure}`,
  );
  for (const [core, known] of truth.retired) {
    const { keys = {} } = objectIn(core.files.get(`${dataDir}/tls/machine.json`)) ?? {};
    const isLater = (digest: string) => known !== undefined && truth.issuers.has(digest) && !known.has(digest);
    if (Object.keys(keys).some(isLater)) problems.push(`rule 2: ${core.label} has got a CA after its removal`);
  }
  const { trusted } = truth.authority!;
  const isKeyLost = members(site).every(({ identity }) => identity?.signer.index !== 0);
  const isExcused = site.world.journal.excuses.note(rotationExcuses, trusted > 1 && isKeyLost && 'keyLost');
  if ((trusted > 1 && !isExcused) || truth.rows.has(rotationRecord.key()))
    problems.push('rule 1: the rotation does not end');
  return problems;
}

export async function hostProblems(site: Site, host: SimHost, records: KnownRecords): Promise<string[]> {
  const { truth } = site;
  const { key = '', label, node } = host;
  if (truth.forgotten.has(key))
    return host.connection?.isOpen ? [`rule 2: ${label} was removed, but is connected`] : [];
  if (!isIn(site, host)) return [];
  const problems: string[] = [];
  const record = truth.hosts.get(node)!;
  const isAlone = site.hosts.every((other) => other === host || other.key !== key);
  if (isAlone && hasGoodToken(site, host) && record.tokenId !== host.token!.id)
    problems.push(`rule 4: the token of ${label} has no effect`);
  const { terms } = site.tokens.find(({ id }) => id === record.tokenId)!;
  for (const service of services) {
    const has = truth.rows.has(`${instancePrefix(service, node)}${label}`);
    const must =
      terms.services.some((pattern) => allowedBy[pattern]!.includes(service)) ||
      (service === 'db' && truth.granted.has(key));
    const mayHave = has && !must && service === 'db' && truth.perhapsGranted.has(key);
    const isExcused = site.world.journal.excuses.note(rightsExcuses, mayHave && 'perhapsGranted');
    if (has !== must && !isExcused) problems.push(`rule 4: ${label} ${has ? 'has' : 'lacks'} ${service}`);
  }
  if ((await host.mayWrite(`${kvRecords.prefix}a`).catch(() => undefined)) !== terms.kv)
    problems.push(`rule 4: ${label} has the wrong right to keys`);
  const signer = site.leader!.identity!.signer;
  if (leafOf(host.file('tls/cert.pem')!).issuer !== signer.certificate.subject)
    problems.push(`rule 1: ${label} has a certificate of an old CA`);
  if (signer.index === 0 && isAlone && rotationReport(records, []).behind.includes(node))
    problems.push(`rule 5: ${label} is said to lack the new CA`);
  return [...problems, ...(await commandProblems(host, 'client.env', 'cert.pem'))];
}

/** Whether a command works with the files on the disk of a machine. */
export async function commandProblems(machine: Machine, environment: string, certificate: string): Promise<string[]> {
  const file = (name: string) => machine.files.get(`${dataDir}/${name}`) ?? '';
  const endpoints = endpointsOf(/ENDPOINTS=(.*)/.exec(file(environment))?.[1]?.split(',') ?? []);
  const credentials = { cert: file(`tls/${certificate}`), ca: file('tls/ca.pem') };
  const problem = await readProblem(machine, endpoints, credentials);
  return problem === undefined ? [] : [`rule 1: commands fail on ${machine.label}: ${problem}`];
}

async function readProblem(
  { process }: Machine,
  endpoints: readonly string[],
  credentials: Credentials,
): Promise<string | undefined> {
  let problem = 'no endpoints';
  for (const endpoint of process === undefined ? [] : endpoints) {
    try {
      const connection = await SimConnection.open(process!, endpoint, credentials);
      const request = m.RangeRequest.create({ key: Buffer.from(keeperRecord.key()) });
      await Promise.resolve(connection.service.range(request, outgoingCall({}))).finally(() => connection.destroy());
      return undefined;
    } catch (error) {
      problem = messageOf(error);
    }
  }
  return problem;
}

export async function leftovers(site: Site, records: KnownRecords): Promise<string[]> {
  const { users, roles } = await site.command('user list, role list', async ({ call, service }) => ({
    ...(await service.userList(m.AuthUserListRequest.create(), call())),
    ...(await service.roleList(m.AuthRoleListRequest.create(), call())),
  }));
  const { rows } = site.truth;
  const isOrphan = (name: string) =>
    name.startsWith(agentUser('')) && !records.hosts.has(name.slice(agentUser('').length));
  const named = [...users, ...roles].filter((name) => {
    const wasGranted = site.truth.grantedNames.has(name.slice(agentUser('').length));
    return !site.world.journal.excuses.note(orphanExcuses, isOrphan(name) && wasGranted && 'granted') && isOrphan(name);
  });
  const keys = [...rows.keys()].filter((key) => {
    const [, owner] = /^\/rollcall\/(?:services\/[^/]+|nodes|registry\/leases)\/([^~]+)/.exec(key) ?? [];
    return owner !== undefined && !records.hosts.has(owner);
  });
  const away = [...records.hosts].flatMap(([node, { forgetAfterMs }]) =>
    forgetAfterMs !== undefined && !rows.has(nodeKey(node)) ? node : [],
  );
  const removals = [...records.removals].flatMap(([node, { cause, isFinal }]) =>
    cause === 'forgotten' && isFinal ? [] : removalRecords.key(node),
  );
  const claims = [...records.claims.values()].flatMap(({ node }) =>
    records.hosts.has(node) ? [] : `the claim of ${node}`,
  );
  const cores = [...records.cores.keys()].filter(
    (name) => !members(site).some(({ settings }) => settings.name === name),
  );
  return [...named, ...keys, ...away, ...removals, ...claims, ...cores].map((name) => `rule 6: ${name} is left`);
}

/** `from` reads `to` with this token of `to`. `old`: what the hosts of `from` had before a host was forgotten there. */
export async function linkProblems(
  from: Site,
  to: Site,
  token: Token,
  old: readonly DatacenterRecord[],
): Promise<string[]> {
  const read = ({ link, urls }: DatacenterRecord) =>
    readProblem(from.station, endpointsOf(urls), { cert: link!.certificate, ca: link!.trusted });
  const record = datacenterIn(from, to);
  const stored = joinTokenRecords.parse(to.truth.rows.get(joinTokenRecords.key(token.id))?.value);
  const isAdmitted = [...to.truth.hosts.values()].some(({ tokenId }) => tokenId === token.id);
  const isLostHere = record === undefined && from.truth.wasRestored;
  const isLostThere = to.truth.wasRestored && stored?.revokedMs === undefined && (stored === undefined || !isAdmitted);
  if (from.world.journal.excuses.note(linkExcuses, (isLostHere || isLostThere) && 'olderBackup')) return [];
  if (record === undefined || stored === undefined) return [`rule 1: the link from ${from.name} to ${to.name} is gone`];
  const problem = await read(record);
  if (stored.revokedMs !== undefined)
    return problem === undefined ? [`rule 2: the link to ${to.name} outlives its token`] : [];
  if (problem !== undefined) return [`rule 1: ${from.name} cannot read ${to.name}: ${problem}`];
  const results = await Promise.all(old.map(read));
  return results.includes(undefined) ? [`rule 2: a removed host of ${from.name} can still read ${to.name}`] : [];
}

export function datacenterIn(from: Site, to: Site): DatacenterRecord | undefined {
  const parsed = datacenterRecords.read(from.truth.rows.get(datacenterRecords.key(to.name))?.value ?? '', to.name);
  return 'value' in parsed ? parsed.value : undefined;
}
