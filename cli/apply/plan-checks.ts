// Checks the changes of a plan against the cluster, as the commands for splits, policies and intentions check theirs.
// It only reads. plan-writer.ts checks the permissions.

import type { FileFinding } from '../../common/files/file-finding.ts';
import { memberTest } from '../../common/host/network.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { nodesByAddress } from '../../network/intentions/refusals.ts';
import { admissionTest, refusedCallers } from '../../network/intentions/review.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { entriesOf } from '../../registry/records/intentions/intention-change.ts';
import { dayMs } from '../../registry/records/lifetimes.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { chainProblem, labelsOf } from '../../registry/records/routing/service-alias.ts';
import { splitText } from '../../registry/records/routing/split.ts';
import { byService, emptiedServices, withFallbackMark } from '../../registry/resolve/split-parts.ts';
import { splitRefusals, splitWarnings } from '../../registry/resolve/split-review.ts';
import { UsageIndex } from '../../registry/usage/callers.ts';
import { ExitError } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import { cutTexts, guardingMs, pollMs } from '../intentions/enforce.ts';
import { entryOf, readDeclaredCallers, requireJoining } from '../intentions/input-checks.ts';
import { standingOf } from '../intentions/standing.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { readGuardRecords } from '../reads/guard-read.ts';
import { recordedNodes } from '../reads/node-read.ts';
import { readUsageIfAllowed } from '../reads/usage-read.ts';
import { hiddenText, strandedText, unguardedText } from '../rules/alias-checks.ts';
import { readDivided } from '../rules/split-guard.ts';
import type { Session } from '../session.ts';
import { readFailoverCheck } from '../sites/policy-options.ts';
import { changeOf, losesSplit, placeIn, type ServicePlan } from './plan.ts';
import { type FilePosition, rivalTags, sectionOf } from './settings.ts';

/** `refusal`: an error that --force turns into a warning. */
export type Objection = Omit<FileFinding, 'severity'> & { readonly severity: FileFinding['severity'] | 'refusal' };

/** By label. */
export type Instances = ReadonlyMap<string, readonly Instance[]>;

/** Each such check reads the other datacenters. The splits of further services are judged by this datacenter alone. */
const remoteChecksMax = 50;

export async function readInstances(session: Session): Promise<Instances> {
  return byService((await readAllLayouts(session)).instances.map(({ instance }) => instance));
}

export function beginsToEnforce({ after, stored }: ServicePlan): boolean {
  return after.intention?.mode === 'enforce' && stored.records.intention?.mode !== 'enforce';
}

/** `plans` has all services. */
export async function checkPlans(session: Session, plans: readonly ServicePlan[]): Promise<Objection[]> {
  const changed = plans.filter(({ changes }) => changes.length > 0);
  const instances = await readInstances(session);
  const absent = changed.filter(
    ({ service, wanted }) =>
      service !== everyService && !instances.has(service) && Object.keys(wanted.places).some((it) => it !== 'alias-of'),
  );
  const note = `these services have no instance yet: ${listed(absent.map(({ service }) => service))}`;
  return [
    ...changed.flatMap(unreadableRecords),
    ...(await checkSplits(session, plans, instances)),
    ...(await checkPolicies(session, changed)),
    ...checkAliases(plans, instances),
    ...(await checkIntentions(session, changed, instances)),
    ...(await checkEnforcement(session, changed, instances)),
    ...(await checkRevocations(session, changed)),
    ...(absent.length === 0 ? [] : at({ file: '', line: null, field: '' }, 'warning', [note])),
  ];
}

function checkAliases(plans: readonly ServicePlan[], instances: Instances): Objection[] {
  const aliases = new Map(plans.flatMap(({ after, service }) => (after.alias ? [[service, after.alias.service]] : [])));
  const targets = labelsOf(aliases.values());
  const enforced = new Set(plans.flatMap(({ after, service }) => (after.intention?.mode === 'enforce' ? service : [])));
  return plans.flatMap((plan) => {
    const [alias, service, place] = [plan.service, plan.after.alias?.service, placeIn(plan, 'alias-of')];
    if (changeOf(plan, 'alias') === undefined) return [];
    // A new alias may come before its service, as on an empty cluster. One that works must not be led astray.
    const stranded = strandedText({ alias, before: plan.stored.records.alias?.service, after: service }, instances);
    if (service === undefined)
      return at(place, 'warning', stranded ? [`this removes an alias that works: ${stranded}`] : []);
    const [chain, hidden] = [
      chainProblem(aliases, { alias, service }, targets),
      hiddenText(alias, instances.get(alias) ?? []),
    ];
    const isEmpty = !instances.has(labelOfService(service));
    return [
      ...at(place, 'error', chain === undefined ? [] : [chain]),
      ...at(
        place,
        'refusal',
        [hidden, unguardedText({ alias, service }, (name) => enforced.has(name))].filter((it) => it !== undefined),
      ),
      ...at(place, stranded ? 'refusal' : 'warning', isEmpty ? [stranded ?? `${service} has no instance yet`] : []),
    ];
  });
}

/** The check of `intention mode SERVICE enforce`, for the intentions that exist and have instances. */
export async function checkEnforcement(
  session: Session,
  plans: readonly ServicePlan[],
  known: Instances,
): Promise<Objection[]> {
  const enforced = plans.filter((it) => beginsToEnforce(it) && it.stored.records.intention !== undefined);
  if (enforced.length === 0) return [];
  const { clock } = session;
  const untilMs = clock.monotonicMs() + guardingMs;
  for (let all = known; ; all = await readInstances(session)) {
    const [records, nodes] = await Promise.all([readGuardRecords(session), recordedNodes(session)]);
    const standings = enforced.map((plan) => {
      const [facts, revision] = [
        { service: plan.service, records, instances: all.get(plan.service) ?? [] },
        changeOf(plan, 'intention')!.modRevision,
      ];
      const [stored, wanted] = [plan.stored.records, plan.after].map(({ intention }) =>
        standingOf({ ...facts, intention: { ...intention!, revision } }, nodes, clock.wallMs()),
      );
      // Hosts can only have confirmed what is stored, but the new list decides who would be cut.
      return {
        place: placeIn(plan, 'intention'),
        problems: stored!.problems,
        cuts: cutTexts(wanted!, 'enforce would cut'),
      };
    });
    if (standings.every(({ problems }) => problems.length === 0) || clock.monotonicMs() >= untilMs)
      return standings.flatMap(({ cuts, place, problems }) => at(place, 'refusal', [...problems, ...cuts]));
    await sleep(clock, pollMs);
  }
}

function unreadableRecords(plan: ServicePlan): Objection[] {
  return plan.changes.flatMap(({ key, kind }) => {
    const problem = plan.stored.problems[kind];
    const place = kind === 'rules' ? placeIn(plan, kind, 'split') : placeIn(plan, sectionOf(kind));
    return problem === undefined ? [] : at(place, 'refusal', [`this drops ${key}, which cannot be read: ${problem}`]);
  });
}

async function checkSplits(
  session: Session,
  plans: readonly ServicePlan[],
  instances: Instances,
): Promise<Objection[]> {
  const common = plans.find(({ service }) => service === everyService)?.after;
  const haveOwn = new Set(plans.filter(({ after }) => after.rules?.split).map(({ service }) => service));
  const policies = new Map(plans.map(({ after, service }) => [service, after.policy]));
  const found: Objection[] = [];
  let remoteChecks = 0;
  for (const plan of plans) {
    const { after, service, stored } = plan;
    const split = after.rules?.split ?? (losesSplit(plan) ? common?.rules?.split : undefined);
    if (split === undefined || splitText(split) === splitText(stored.records.rules?.split ?? [])) continue;
    const refusalsFor = (divided: readonly Instance[]): string[] => {
      if (!losesSplit(plan)) return splitRefusals(split, divided);
      const text = `without a split of its own, it has that of '*' (${splitText(split)}), which hides every available instance`;
      return emptiedServices(split, divided).map(() => text);
    };
    const labels = service === everyService ? [...instances.keys()].filter((it) => !haveOwn.has(it)) : [service];
    let divided: readonly Instance[] = labels.flatMap((label) => {
      const policy = policies.get(label) ?? common?.policy;
      return (instances.get(label) ?? []).map((instance) => withFallbackMark(instance, policy));
    });
    const failsOver = service !== everyService && (after.policy ?? common?.policy)?.failover.length;
    if (failsOver && refusalsFor(divided).length > 0 && remoteChecks++ < remoteChecksMax)
      divided = await readDivided(session, service);
    const place = placeIn(plan, 'split');
    found.push(...at(place, 'refusal', refusalsFor(divided)));
    if (losesSplit(plan)) continue;
    const rivals = plan.wanted.isSplitOrdered ? [] : rivalTags(split, divided);
    const rivalry = `an instance has the tags ${listed(rivals)}, and belongs to ${rivals[0]}; to choose the order, write the split as a list`;
    found.push(...at(place, 'warning', [...splitWarnings(split, divided), ...(rivals.length > 0 ? [rivalry] : [])]));
  }
  return found;
}

async function checkPolicies(session: Session, plans: readonly ServicePlan[]): Promise<Objection[]> {
  const failing = plans.filter((plan) => changeOf(plan, 'policy') && plan.after.policy?.failover.length);
  if (failing.length === 0) return [];
  const check = await readFailoverCheck(session);
  return failing.flatMap((plan) => at(placeIn(plan, 'policy'), 'error', [check(plan.after.policy!) ?? []].flat()));
}

async function checkIntentions(
  session: Session,
  all: readonly ServicePlan[],
  instances: Instances,
): Promise<Objection[]> {
  const plans = all.filter((plan) => changeOf(plan, 'intention'));
  const written = plans.filter(({ after }) => after.intention !== undefined);
  const created = written.find(({ stored }) => stored.rows.intention === undefined);
  try {
    if (written.length > 0) await requireJoining(session);
  } catch (error) {
    if (!(error instanceof ExitError) || error.cause !== undefined) throw error;
    return at(placeIn(created ?? written[0]!, 'intention'), 'error', [error.message]);
  }
  const declared = written.length === 0 ? new Set() : await readDeclaredCallers(session);
  return plans.flatMap((plan) => {
    const { service, wanted } = plan;
    const [before, after, place] = [plan.stored.records.intention, plan.after.intention, placeIn(plan, 'intention')];
    if (before?.mode === 'enforce' && after === undefined)
      return at(place, 'refusal', [`it is enforced, and without it everybody can call ${service}`]);
    if (before?.mode === 'enforce' && wanted.intention?.mode === undefined)
      return at(place, 'error', ['the stored mode is enforce, so say which mode you want: enforce or log']);
    if (wanted.intention?.lacksAllow && (entriesOf(before).length > 0 || plan.stored.problems.intention))
      return at(place, 'error', ['"allow" is missing, as in a file that was cut off; "allow: []" revokes all']);
    const cuts = after?.mode === 'enforce' && instances.has(service);
    const unknown = (after?.callers ?? []).filter((it) => !declared.has(it) && !before?.callers.includes(it));
    const unobserved = `nobody has observed the callers of ${service} yet, so enforce could cut some; apply the mode log first`;
    // The guards record only the callers that the stored intention does not allow.
    const kept = cuts && before?.mode === 'log' ? [...after.callers, ...after.networks] : undefined;
    const dropped = kept ? [...before!.callers, ...before!.networks].filter((it) => !kept.includes(it)) : [];
    const unwatched = `nobody has observed whether ${listed(dropped)} still calls ${service}; remove it in the mode log first`;
    const admitsNobody = wanted.intention?.lacksAllow && after?.mode === 'enforce';
    return [
      ...at(place, 'warning', admitsNobody ? [`"allow" is missing, so nobody can call ${service}`] : []),
      ...at(place, 'refusal', cuts && before === undefined ? [unobserved] : []),
      ...at(place, 'refusal', dropped.length > 0 ? [unwatched] : []),
      ...unknown.flatMap((caller) =>
        at(place, cuts && !instances.has(caller) ? 'refusal' : 'warning', [
          `no host declares the caller "${caller}", so this admits nobody yet; add it to --callers on its host`,
        ]),
      ),
    ];
  });
}

function revokedBy({ after, stored, wanted }: ServicePlan): string[] {
  if (wanted.intention === undefined || wanted.intention.lacksAllow) return [];
  return entriesOf(stored.records.intention).filter((it) => !entriesOf(after.intention).includes(it));
}

/** Names the revoked entries that have called in the last day, by the reports of use and those of the guards. */
async function checkRevocations(session: Session, plans: readonly ServicePlan[]): Promise<Objection[]> {
  const revoking = plans.filter((plan) => revokedBy(plan).length > 0);
  if (revoking.length === 0) return [];
  const [usage, records] = await Promise.all([readUsageIfAllowed(session), readGuardRecords(session)]);
  const [index, nowMs] = [usage && new UsageIndex({ usage, instances: [] }), session.clock.wallMs()];
  const owners = [...nodesByAddress(records, await recordedNodes(session))];
  return revoking.flatMap((plan) => {
    const [service, intention] = [plan.service, plan.after.intention!];
    const uses = index?.callers(service).filter(({ isInUse, lastMs }) => isInUse || nowMs - lastMs < dayMs) ?? [];
    const seen = refusedCallers(records, { service, intention, nowMs });
    const active = revokedBy(plan).filter((entry) => {
      const only = { ...intention, callers: [], networks: [], [entryOf(entry).list]: [entry] };
      const isListed = memberTest(only.networks);
      const hosts = records.callers.flatMap(({ name, node }) => (name === entry ? node : []));
      hosts.push(...owners.flatMap(([address, node]) => (isListed(address) ? node : [])));
      const hasAsked = uses.some(({ caller, host }) => caller?.service === entry || hosts.includes(host));
      return hasAsked || seen.some(admissionTest(records, service, only));
    });
    const texts = active.map((entry) => `this revokes ${entry}, which has called ${service} in the last day`);
    if (intention.mode === 'enforce' && active.length < revokedBy(plan).length)
      texts.push('a revoked caller may be at work unseen: hosts report lookups, but not allowed connections');
    return at(placeIn(plan, 'intention'), 'warning', texts);
  });
}

export function at(place: FilePosition, severity: Objection['severity'], messages: readonly string[]): Objection[] {
  return messages.map((message) => ({ ...place, severity, message }));
}
