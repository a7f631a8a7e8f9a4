// Says why an instance is returned by discovery, or why it is not: a chain of links from its
// registration to the answer, and the first one that is broken. `isServing` (instance.ts) has the
// final word, so the two always agree: without it, no link is broken; against it, one always is.
// Only a split can still hide an instance that serves, which breaks the last link.
//
// Worked example: `web-2` is critical, because its check got "500" -> `registered` and `lease` are
// ok, `checks` is broken since 14:05 with the evidence "http: 500", and `answered` is broken too.

import { formatDuration } from '../../../common/runtime/units.ts';
import { agentCheck } from './consul-details.ts';
import { type Hold, type Instance, type InstanceCheck, isServing } from './instance.ts';
import { checkAdvice, maintenanceAdvice } from './verdict-advice.ts';
import { isAliveCheck } from './wrapped-checks.ts';

/** In the order in which an instance passes them. */
export const linkNames = ['registered', 'lease', 'checks', 'maintenance', 'held', 'answered'] as const;
export type LinkName = (typeof linkNames)[number];

export const linkText = (link: LinkName): string => (link === 'answered' ? 'available' : link);

export const drainingText = 'is draining: it gets no new work';

export interface ChainLink {
  readonly link: LinkName;
  /** `warning`: somebody should look at it, but the instance is answered nevertheless. */
  readonly state: 'ok' | 'warning' | 'broken';
  /** Wall-clock time in ms since which it is in this state; undefined if unknown. */
  readonly sinceMs: number | undefined;
  /** What shows the state. May have any characters, for example the output of a check. */
  readonly evidence: string;
  /** What to do, as a sentence without a full stop; empty if there is nothing to do. */
  readonly advice: string;
}

export interface Verdict {
  /** Whether discovery returns the instance. */
  readonly isServing: boolean;
  /** One entry for each of `linkNames`. */
  readonly chain: readonly ChainLink[];
  /** The first broken link; defined if and only if the instance is not serving. */
  readonly broken: ChainLink | undefined;
}

/** What the record of an instance does not say. */
export interface Circumstances {
  /** The lease of its key; 0n if it has none, undefined if unknown. */
  readonly leaseId?: bigint | undefined;
  /** It has just been registered, and its checks have no result yet. */
  readonly isUnchecked?: boolean;
  /** The tag whose share of 0 hides it from the plain name of its service. */
  readonly hiddenBy?: string | undefined;
}

interface Finding {
  readonly isBad: boolean;
  readonly isOnlyWarning?: boolean;
  readonly sinceMs?: number | undefined;
  readonly evidence: string;
  readonly advice?: string;
}

export function verdictOf(instance: Instance, circumstances: Circumstances = {}): Verdict {
  const serving = isServing(instance);
  const { hiddenBy } = circumstances;
  const findings: Record<Exclude<LinkName, 'answered'>, Finding> = {
    registered: { isBad: false, evidence: registeredEvidence(instance) },
    lease: leaseFinding(instance, circumstances),
    checks: circumstances.isUnchecked === true ? unchecked : checksFinding(instance),
    maintenance: maintenanceFinding(instance),
    held: holdFinding(instance.hold),
  };
  const excused = serving ? 'warning' : 'broken';
  // A hold explains why an instance is answered, and beside a maintenance or a drain, a warning is not the cause.
  const isNoCause: Partial<Record<LinkName, boolean>> = {
    lease: instance.hold !== undefined,
    checks: findings.maintenance.isBad && findings.checks.isOnlyWarning === true,
    held: true,
  };
  const chain = linkNames
    .filter((link) => link !== 'answered')
    .map((link): ChainLink => {
      const { isBad, sinceMs, evidence, advice = '' } = findings[link];
      const bad = isNoCause[link] ? 'warning' : excused;
      return { link, state: isBad ? bad : 'ok', sinceMs, evidence, advice };
    });
  const answered: ChainLink = {
    link: 'answered',
    state: serving ? 'ok' : 'broken',
    sinceMs: instance.since,
    evidence: serving ? 'clients get it' : `clients do not get it: its status is ${instance.status}`,
    advice: '',
  };
  const isHidden = serving && hiddenBy !== undefined;
  chain.push(isHidden ? hiddenLink(hiddenBy) : answered);
  return { isServing: serving && !isHidden, chain, broken: chain.find(({ state }) => state === 'broken') };
}

function hiddenLink(tag: string): ChainLink {
  const evidence = `hidden by the split (${tag}=0): clients must ask for it by a tag or its id`;
  const advice = 'to return it again, give the tag a share with "rollcall service split"';
  return { link: 'answered', state: 'broken', sinceMs: undefined, evidence, advice };
}

/** For a table, where one long output would hide the rest. */
const problemCharsMax = 200;

/**
 * The evidence of the first broken link, or else of the first with a warning, truncated;
 * undefined if all links are ok.
 */
export function problemOf({ broken, chain }: Verdict): string | undefined {
  const evidence = (broken ?? chain.find(({ state }) => state === 'warning'))?.evidence;
  if (evidence === undefined || evidence.length <= problemCharsMax) return evidence;
  return `${evidence.slice(0, problemCharsMax - 1)}…`;
}

function registeredEvidence({ node, origin }: Instance): string {
  return `registered${node === '' ? '' : ` by ${node}`}${origin === undefined ? '' : `, from ${origin}`}`;
}

function leaseFinding({ hold }: Instance, { leaseId }: Circumstances): Finding {
  if (hold !== undefined) {
    const advice = 'see whether the agent of its host runs and reaches the cluster';
    return { isBad: true, sinceMs: hold.sinceMs, evidence: 'its lease has expired', advice };
  }
  if (leaseId === 0n) return { isBad: false, evidence: 'has no lease: it stays until somebody deletes it' };
  return { isBad: false, evidence: leaseId === undefined ? 'is registered' : 'its lease is alive' };
}

const unchecked: Finding = { isBad: true, evidence: 'no result yet', advice: 'wait for the first result' };

function checksFinding(instance: Instance): Finding {
  const { status, checks, since, hold } = instance;
  const failing = checks.filter((check) => check.status !== 'passing' && !isMaintenance(check));
  const [worst] = [...failing].sort((a, b) => severity(b) - severity(a));
  if (worst !== undefined) {
    const times = failing.flatMap((check) => check.since ?? []);
    return {
      isBad: true,
      isOnlyWarning: worst.status === 'warning',
      sinceMs: times.length === 0 ? since : Math.min(...times),
      evidence: failing.map((check) => checkEvidence(check, instance)).join('; '),
      advice: checkAdvice(worst),
    };
  }
  const isUnexplained = (status === 'critical' || status === 'warning') && !checks.some(isMaintenance);
  if (!isUnexplained) {
    const counted = checks.filter((check) => !isMaintenance(check) && !isAliveCheck(check)).length;
    const evidence = counted === 0 ? 'has no checks' : counted === 1 ? 'its check passes' : `${counted} checks pass`;
    // Nobody carries them out while its agent is silent.
    const isOld = hold !== undefined && counted > 0;
    return { isBad: false, evidence: isOld ? `${evidence}, as of when its agent became unreachable` : evidence };
  }
  const evidence = `was registered as ${status}, without a failing check`;
  return { isBad: true, sinceMs: since, evidence, advice: 'correct its status where it is registered' };
}

/** Consul's default ids of checks, `service:web-1` and `service:web-1:2`, say nothing that their instance does not. */
function checkEvidence({ id, name, ofNode, output }: InstanceCheck, instance: Instance): string {
  const text = oneLine(output) || 'no output';
  if (ofNode && id !== agentCheck) return `node check ${id}: ${text}`;
  const defaultId = `service:${instance.id}`;
  if (id === defaultId) return text;
  if (!id.startsWith(`${defaultId}:`)) return `${id}: ${text}`;
  const isNamed = name !== undefined && name !== `Service '${instance.service}' check`;
  return `${isNamed ? oneLine(name) : `check ${id.slice(defaultId.length + 1)}`}: ${text}`;
}

function maintenanceFinding(instance: Instance): Finding {
  const { status, checks, since } = instance;
  const maintenance = checks.find((check) => isMaintenance(check) && check.status !== 'passing');
  if (maintenance !== undefined) {
    const scope = maintenance.id === nodeMaintenanceId ? `node ${instance.node}` : 'the instance';
    return {
      isBad: true,
      sinceMs: maintenance.since ?? since,
      evidence: `${scope} is in maintenance: ${oneLine(maintenance.output) || 'no reason given'}`,
      advice: maintenanceAdvice(instance, maintenance),
    };
  }
  if (status !== 'draining') return { isBad: false, evidence: 'neither in maintenance nor draining' };
  if (instance.isTwinInMaintenance) {
    const advice = `to end it, run "consul maint -disable" on ${instance.node}, with -service if it began that way`;
    return { isBad: true, sinceMs: since, evidence: "is in maintenance in Consul's agent on its host", advice };
  }
  if (
    instance.origin !== undefined &&
    instance.sourceNode === undefined &&
    checks.some((check) => check.status !== 'passing')
  ) {
    const advice = `nothing, if it is about to stop; only ${instance.origin} can return it`;
    return { isBad: true, sinceMs: since, evidence: drainingText, advice };
  }
  const what = instance.isNodeDrained
    ? `node drain ${instance.drainedNode ?? instance.node}`
    : `service drain ${instance.service} ${instance.id}`;
  const command = `rollcall ${what} --undo`;
  const advice = `nothing, if it is about to stop; to return it again: ${command}`;
  return { isBad: true, sinceMs: since, evidence: drainingText, advice };
}

/** What keeps an instance draining when its own drain is taken back, and what ends that. */
export function whyStaysOut({ drainedNode, isNodeDrained, isTwinInMaintenance, node }: Instance): string | undefined {
  if (isTwinInMaintenance) return `Consul has it in maintenance; "consul maint -disable" on ${node} ends that`;
  return (
    isNodeDrained && `its whole node is drained: "rollcall node drain ${drainedNode ?? node} --undo" takes that back`
  );
}

function holdFinding(hold: Hold | undefined): Finding {
  if (hold === undefined) return { isBad: false, evidence: 'not held' };
  const longest = formatDuration(Math.round((hold.untilMs - hold.sinceMs) / 1000) * 1000);
  return {
    isBad: true,
    sinceMs: hold.sinceMs,
    evidence: `held for ${longest} at most: ${hold.reason}`,
  };
}

/** As in Consul, maintenance is a critical check with one of these ids. */
export const nodeMaintenanceId = '_node_maintenance';
const serviceMaintenancePrefix = '_service_maintenance:';

export function isMaintenance({ id }: Pick<InstanceCheck, 'id'>): boolean {
  return id === nodeMaintenanceId || id.startsWith(serviceMaintenancePrefix);
}

export function isInMaintenance({ checks, status }: Pick<Instance, 'checks' | 'status'>): boolean {
  return status === 'critical' && checks.some((check) => isMaintenance(check) && check.status !== 'passing');
}

/** Whether it is a copy of an instance that Consul has in maintenance. That of a dead agent could never be ended. */
export function isStoppedInConsul({ checks, sourceNode }: Pick<Instance, 'checks' | 'sourceNode'>): boolean {
  if (sourceNode === undefined) return false;
  const failing = checks.filter(({ status }) => status === 'critical');
  return failing.some(isMaintenance) && !failing.some(({ id }) => id === agentCheck);
}

/** Whether it is critical only because of checks without a result: most likely, they are new. */
export function hasNoResult({ checks, status }: Pick<Instance, 'checks' | 'status'>): boolean {
  if (status !== 'critical') return false;
  const failing = checks.filter((check) => check.status !== 'passing');
  return failing.length > 0 && failing.every((check) => check.output === '' && !isMaintenance(check));
}

function severity({ status }: InstanceCheck): number {
  return status === 'critical' ? 2 : status === 'warning' ? 1 : 0;
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ').trim();
}
