// `doctor`: looks for what usually goes wrong in a cluster and on this host, and says what to do.
// It works as far as it can while the cluster is away.

import { isIP } from 'node:net';
import { KnownRecords } from '../../access/identity/known-records.ts';
import { rotationReport } from '../../access/identity/rotation-report.ts';
import { type AskedMember, isRefusal, isStoreFull } from '../../common/client/cluster-facts.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { type ServerFacts, serverFacts, serverMetrics } from '../../common/client/server-facts.ts';
import { printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { apiVersion } from '../../common/version.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  type Member,
  MemberListRequest,
  RangeRequest,
  StatusRequest,
  type StatusResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { testWay } from '../../network/virtual/way-test.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { dnsLabel, labelOfService } from '../../registry/records/names/dns-label.ts';
import { ownNodeName } from '../../registry/records/names/node-name.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { isHiddenBy } from '../../registry/records/routing/split.ts';
import { exitCodes } from '../exit-error.ts';
import { probePorts } from '../explain/port-probes.ts';
import { readMembers } from '../join/cluster-records.ts';
import { readAclState } from '../reads/acl-read.ts';
import { countLocks, readBridges } from '../reads/bridge-read.ts';
import { type Health, readHealth } from '../reads/health-read.ts';
import { journalEnd } from '../reads/journal-read.ts';
import { readNodes, recordedLeases, recordedNodes, recordedReaders } from '../reads/node-read.ts';
import { readRowsIfAllowed } from '../reads/registry-read.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import { readSpaceReport } from '../reads/space-read.ts';
import { readSyncs } from '../reads/sync-read.ts';
import { hostReleases, type RunningRelease } from '../releases.ts';
import { readFiles, readMachine } from '../resolver/machine-facts.ts';
import type { Session } from '../session.ts';
import type { MachineAdvice } from '../settings/settings-hint.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { aclFindings } from './acl-findings.ts';
import {
  type AskedEndpoint,
  certificateFinding,
  endpointFindings,
  hiddenMembersFinding,
  memberFindings,
  unlistedFindings,
} from './cluster-findings.ts';
import { consulFindings } from './consul-findings.ts';
import { etcdHistoryFinding, etcdVersionFindings, historyRevisionsMax } from './etcd-findings.ts';
import { type Finding, problem, warning } from './finding.ts';
import { intentionFindings } from './intention-findings.ts';
import { limitFindings, memberLimitFindings } from './limit-findings.ts';
import { loadFindings } from './load-findings.ts';
import { absentHostFindings, nodeFindings, serviceFindings } from './loss-findings.ts';
import { namesakeFindings } from './namesake-findings.ts';
import { ownCertificates } from './own-certificates.ts';
import { refusalAdvice } from './refusals.ts';
import {
  agentClockFindings,
  agentFindings,
  fullStoreKeeperFinding,
  keeperFinding,
  labelFindings,
  portFindings,
  unreadableFindings,
} from './registry-findings.ts';
import { resolverFindings, resolverSetupFindings } from './resolver-findings.ts';
import { rotationFinding } from './rotation-finding.ts';
import { rulesFindings } from './rules-findings.ts';
import { siteFindings } from './site-findings.ts';
import { shareFindings, spaceFindings } from './space-findings.ts';
import { syncFindings } from './sync-findings.ts';
import { memberTaskFindings, taskFindings } from './task-findings.ts';
import { directClientFindings, trafficFindings } from './traffic-findings.ts';
import {
  backupFindings,
  type MemberReport,
  memberCertificateFindings,
  oldProcessFindings,
  releaseFindings,
} from './upkeep-findings.ts';
import { virtualFindings } from './virtual-findings.ts';

const answerMs = 3_000;
/** A busy member gets a second, longer chance. */
const slowAnswerMs = 10_000;
const probesMax = 2_000;

export const domainFlag = textFlag('rollcall.internal', 'DOMAIN', 'the domain of the service names');

export const doctor = defineVerb({
  name: 'doctor',
  usage: '[flags]',
  summary: 'looks for problems of the cluster, the registry and this host, and says what to do',
  details: 'Exits with 1 if there is a problem; warnings alone do not count.',
  options: { domain: domainFlag },
  async run({ advice, values, session }) {
    const { findings } = await examine(session, advice, values.domain);
    if (session.printer.format === 'json') session.out.write(`${JSON.stringify(findings)}\n`);
    else session.out.write(findings.map(lineOf).join(''));
    return findings.some(({ state }) => state === 'problem') ? exitCodes.error : 0;
  },
});

export interface Examination {
  readonly findings: readonly Finding[];
  /** What each member has answered. Empty if the members are not known. */
  readonly reports: readonly MemberReport[];
}

export async function examine(session: Session, advice: MachineAdvice, domain: string): Promise<Examination> {
  const cluster = await clusterFindings(session, advice);
  const registry = await registryFindings(session, {
    domain,
    members: cluster.releases,
    refusesKeeper: cluster.refusesKeeper,
    advice,
  });
  const setup = await resolverSetupCheck();
  // Beside a fault of the set-up, a lookup may have worked by chance.
  const proven = registry.filter(
    ({ state, subject }) => setup.length === 0 || subject !== 'resolver' || state !== 'ok',
  );
  const findings = [...cluster.findings, ...proven, ...setup, ...(await virtualCheck(session, domain))];
  return { findings, reports: cluster.reports ?? [] };
}

/** Needs no login, and never rejects. */
export function factsOf(session: Session, url: string): Promise<ServerFacts> {
  return serverFacts(url, readClientTls(session.global));
}

function lineOf({ state, subject, text, advice }: Finding): string {
  const word = state === 'problem' ? 'PROBLEM' : state;
  const line = `${word.padEnd(7)}  ${subject}: ${printableLine(text)}\n`;
  return advice === '' ? line : `${line}         what to do: ${printableLine(advice)}\n`;
}

interface ClusterFindings {
  readonly findings: readonly Finding[];
  /** The members that run Rollcall and answer. */
  readonly releases: readonly RunningRelease[];
  readonly reports?: readonly MemberReport[];
  /** The store is full, and has no reserve for discovery. */
  readonly refusesKeeper?: boolean;
}

async function clusterFindings(session: Session, advice: MachineAdvice): Promise<ClusterFindings> {
  const { clock, endpoints, global } = session;
  const tls = readClientTls(global);
  const asked = await Promise.all(
    endpoints.map(async (endpoint): Promise<AskedEndpoint> => {
      const facts = await serverFacts(endpoint, tls);
      const askedMs = clock.wallMs();
      // A client of its own: a shared one refuses endpoints of another cluster.
      return { endpoint, facts, askedMs, status: await statusOf(session, [endpoint]) };
    }),
  );
  const nowMs = clock.wallMs();
  const own = ownCertificates(global).map(({ name, validity }) => certificateFinding(name, validity, nowMs));
  const { findings, ...rest } = await quorumFindings(session, asked);
  return { findings: [...endpointFindings(asked, nowMs, advice), ...own, ...findings], ...rest };
}

async function quorumFindings(session: Session, asked: readonly AskedEndpoint[]): Promise<ClusterFindings> {
  const running = asked.filter(({ status }) => !(status instanceof Error) || isDenied(status) || isLearner(status));
  const reachable = (running.find(({ status }) => !isLearner(status)) ?? running[0])?.endpoint;
  if (reachable === undefined) return { findings: [], releases: [] };
  const client = session.connect([reachable]);
  try {
    // The view of any member is sufficient, and the only one without a majority.
    const request = MemberListRequest.create({ linearizable: false });
    const { members } = await client.memberList(request, session.call(answerMs));
    const statuses = await Promise.all(members.map((member) => memberStatus(session, member)));
    const hidden = hiddenMembersFinding(asked, statuses);
    if (hidden !== undefined) return { findings: [hidden], releases: [] };
    const versions = etcdVersions(asked, statuses);
    const reports = await Promise.all(statuses.map((each) => memberReport(session, each, versions.length > 0)));
    const nowMs = session.clock.wallMs();
    const findings = [
      ...memberCertificateFindings(reports, nowMs),
      ...memberFindings(statuses, nowMs),
      ...(await spaceCheck(session, statuses, reports)),
      ...loadFindings(reports),
      ...memberLimitFindings(reports),
      ...memberTaskFindings(reports, nowMs),
      ...backupFindings(reports, nowMs),
      ...etcdVersionFindings(versions),
      ...(versions.length === 0 ? [] : await historyFindings(session, client)),
    ];
    const releases = reports.flatMap(({ facts: { release }, member: name }): RunningRelease[] =>
      release === undefined ? [] : [{ kind: 'member', name, release }],
    );
    return { findings, releases, reports, refusesKeeper: versions.length > 0 && isStoreFull(statuses) };
  } catch (error) {
    return { findings: unlistedFindings(asked, error), releases: [] };
  }
}

/** The metrics of an etcd have nothing for us. */
async function memberReport(session: Session, { member, status }: AskedMember, isEtcd: boolean): Promise<MemberReport> {
  const [url] = member.clientUrls;
  const known = { member: member.name || member.id.toString(16), isEndpoint: session.endpoints.includes(url ?? '') };
  // A member whose certificate has expired still shows it.
  if (url === undefined || (status instanceof Error && !isRefusal(status))) return { ...known, facts: {}, text: '' };
  const tls = readClientTls(session.global);
  const [facts, text] = await Promise.all([serverFacts(url, tls), isEtcd ? '' : serverMetrics(url, tls)]);
  return { ...known, facts, text };
}

async function spaceCheck(
  session: Session,
  members: readonly AskedMember[],
  reports: readonly MemberReport[],
): Promise<Finding[]> {
  const report = await readSpaceReport(session, members);
  return report === undefined
    ? shareFindings(members, reports)
    : spaceFindings(report, { isFull: isStoreFull(members) });
}

function isLearner(status: StatusResponse | Error): boolean {
  return status instanceof Error ? isApiError(status, 'notSupportedForLearner') : status.isLearner;
}

/** Empty for core nodes, whose status has the version of the API. An endpoint may be a proxy. */
function etcdVersions(asked: readonly AskedEndpoint[], members: readonly AskedMember[]): string[] {
  const reported = [...asked, ...members].map(({ status }) => (status instanceof Error ? '' : status.version));
  return [
    ...asked.flatMap(({ facts }) => facts.etcdVersion ?? []),
    ...reported.filter((version) => version !== '' && version !== apiVersion),
  ];
}

/** etcd does not report its settings, so this reads at an old revision. */
async function historyFindings(session: Session, client: Service): Promise<Finding[]> {
  const readAt = (revision: number) => {
    const request = RangeRequest.create({ key: Buffer.from(keeperRecord.key()), revision, serializable: true });
    return client.range(request, session.call(answerMs));
  };
  try {
    const old = Math.max(1, ((await readAt(0)).header?.revision ?? 0) - historyRevisionsMax);
    await readAt(old);
    return [etcdHistoryFinding(old)];
  } catch (error) {
    // Why the registry cannot be read is a finding of its own.
    return isApiError(error, 'compacted') ? [etcdHistoryFinding(undefined)] : [];
  }
}

async function memberStatus(session: Session, member: Member): Promise<AskedMember> {
  if (member.clientUrls.length === 0) return { member, status: new Error('it has never started') };
  return { member, status: await statusOf(session, member.clientUrls) };
}

async function statusOf(session: Session, urls: readonly string[]): Promise<StatusResponse | Error> {
  const ask = (client: Service, timeoutMs: number): Promise<StatusResponse | Error> =>
    Promise.resolve(client.status(StatusRequest.create(), session.call(timeoutMs))).catch((error: unknown) =>
      error instanceof Error ? error : new Error(String(error)),
    );
  const status = await ask(session.connect(urls), answerMs);
  const isSlow = status instanceof Error && /connecting|timed out|slow TLS/.test(status.message);
  return isSlow ? ask(session.connect(urls, undefined, slowAnswerMs), slowAnswerMs) : status;
}

interface RegistryContext {
  readonly domain: string;
  readonly refusesKeeper: boolean | undefined;
  readonly members: readonly RunningRelease[];
  readonly advice: MachineAdvice;
}

async function registryFindings(
  session: Session,
  { advice: own, domain, members, refusesKeeper = false }: RegistryContext,
): Promise<Finding[]> {
  const { clock } = session;
  try {
    const health = await readHealth(session, { isWhole: true });
    const { instances, unreadable } = health.own;
    const all = instances.map(({ instance }) => instance);
    const serving = all.filter(isServing);
    const nodes = await recordedNodes(session).catch(() => []);
    const leases = await recordedLeases(session).catch(() => []);
    const syncs = await readSyncs(session, leases);
    const readers = await recordedReaders(session);
    const bridges = await readBridges(session, syncs);
    const locks = bridges.length === 0 ? 0 : await countLocks(session);
    const { queries, rules } = (await readRoutingIfAllowed(session)).table;
    const resolvable = serving.filter((it) => !isHiddenBy(rules.splitOf(labelOfService(it.service)), it));
    const hiddenQueries = queries.outnamed().map(({ Name }) => Name);
    return [
      ...releaseFindings([...members, ...hostReleases(leases)]),
      ...oldProcessFindings(hostReleases(leases), readers),
      ...unreadableFindings(unreadable),
      ...labelFindings(all),
      ...(await lossFindings(session, health, all)),
      ...trafficFindings(health.troubles),
      ...agentClockFindings(all, clock.wallMs()),
      ...agentFindings(nodes),
      ...directClientFindings([...nodes, ...readers]),
      ...limitFindings([...nodes, ...readers]),
      ...taskFindings(
        [...nodes, ...readers, ...syncs.map(({ node, status }) => ({ ...status, name: node }))],
        clock.wallMs(),
      ),
      ...syncFindings(syncs, all),
      ...consulFindings({ bridges, nodes, instances: all, locks, hiddenQueries, nowMs: clock.wallMs() }),
      ...aclFindings({
        ...(await readAclState(session)),
        leases,
        hasBridge: bridges.length > 0,
        exported: bridges.some(({ exports }) => exports) ? nodes.map(({ name }) => name) : [],
        queries: queries.all(),
      }),
      ...(await rotationCheck(session, nodes)),
      ...namesakeFindings(leases, clock.wallMs()),
      ...(await siteFindings(session, { instances: all, nodes })),
      ...(await rulesFindings(session, all)),
      ...(await intentionFindings(session, { instances: all, nodes })),
      ...(await keeperFindings(session, refusesKeeper)),
      ...portFindings(await probePorts(session, serving, probesMax)),
      ...(await resolverCheck(session, nodes, resolvable, domain)),
    ];
  } catch (error) {
    const advice =
      refusalAdvice((error as Error).cause ?? error, own) ??
      own.silent ??
      'solve the problems of the cluster first; DNS and proxies answer from their last known state';
    return [...releaseFindings(members), problem('registry', `cannot be read: ${messageOf(error)}`, advice)];
  }
}

/** Services that are not well, and nodes that disappeared. */
async function lossFindings(session: Session, health: Health, instances: readonly Instance[]): Promise<Finding[]> {
  const [{ entries }, nowMs] = [health, session.clock.wallMs()];
  const services = serviceFindings(health, nowMs);
  try {
    return [...nodeFindings(await readNodes(session, { instances, entries }), nowMs), ...services];
  } catch (error) {
    // A user who may read only services still gets the other findings.
    const advice = 'run doctor as a user who may read the whole registry; see docs/reference/security.md';
    return [warning('nodes', `cannot be read: ${messageOf(error)}`, advice), ...services];
  }
}

async function virtualCheck({ random }: Session, domain: string): Promise<Finding[]> {
  try {
    const way = await testWay(domain, random);
    return way === undefined ? [] : virtualFindings(way);
  } catch (error) {
    return [warning('virtual addresses', `cannot be tested: ${messageOf(error)}`, 'the host needs the same program')];
  }
}

/** Only root may read the records of joining. */
async function rotationCheck(session: Session, nodes: readonly Node[]): Promise<Finding[]> {
  const records = new KnownRecords(await readRowsIfAllowed(session, joinPrefix));
  if (records.authority === undefined) return [];
  const readers = (await recordedReaders(session)).map(({ name }) => name.replace(/^host on /, ''));
  const registered = new Set([...nodes.map(({ name }) => name), ...readers]);
  const report = rotationReport(records, await readMembers(session));
  return [rotationFinding(records.authority, report, registered), ...absentHostFindings(records.hosts, registered)];
}

async function keeperFindings(session: Session, isRefused: boolean): Promise<Finding[]> {
  const keeper = await keeperRecord.getRaw({ service: session.client, call: () => session.call() });
  if (keeper === undefined && isRefused) return [fullStoreKeeperFinding()];
  // This user may not be allowed to read the journal. Then only the clock of the keeper goes unchecked.
  return keeperFinding(keeper?.value, await journalEnd(session).catch(() => undefined), session.clock.wallMs());
}

/**
 * Looks up a name as every program on this host would. It is that of a node, or else that of an address, because
 * the lookup of a service would make this host its caller.
 */
async function resolverCheck(
  session: Session,
  nodes: readonly Node[],
  serving: readonly Instance[],
  domain: string,
): Promise<Finding[]> {
  if (serving.length === 0 && Object.keys(await readFiles()).length === 0) return [];
  const named = nodes.filter(({ address, name }) => isIP(address) !== 0 && dnsLabel(name) === name.toLowerCase());
  const node = named.find(({ name }) => name === ownNodeName()) ?? named[0];
  const name = node === undefined ? `7f000001.addr.${domain}` : `${dnsLabel(node.name)}.node.${domain}`;
  const found = await session.lookUpHost(name).catch((error: unknown) => new Error(messageOf(error)));
  return resolverFindings({ name, expected: [node?.address ?? '127.0.0.1'], found });
}

async function resolverSetupCheck(): Promise<Finding[]> {
  if (Object.keys(await readFiles()).length === 0) return [];
  return readMachine().then(resolverSetupFindings, (error: unknown) => [
    warning('resolver', `its set-up cannot be read: ${messageOf(error)}`, 'run doctor as root'),
  ]);
}
