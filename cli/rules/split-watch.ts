// `service split --watch`: sets a split, follows what the proxies report, and ends with the result.
// split-trial.ts judges, and split-rollback.ts takes the split back.

import { isDenied } from '../../common/client/is-denied.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { polled, sleep, waitUntil } from '../../common/runtime/wait.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { reportedKey, subscriptionRecords, trafficRecords } from '../../registry/records/reports/proxy-reports.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { noRules } from '../../registry/records/routing/service-rules.ts';
import { noSplit, type Split } from '../../registry/records/routing/split.ts';
import { emptiedServices, partName, wantedShares } from '../../registry/resolve/split-parts.ts';
import { trafficHosts } from '../../registry/usage/cluster-usage.ts';
import { TrafficLook } from '../../registry/usage/traffic-look.ts';
import { ExitError, exitCodes, ifAllowed } from '../exit-error.ts';
import { readAnySpelling } from '../reads/all-layouts.ts';
import { pagesOf } from '../reads/registry-read.ts';
import { readTroubles, readUsage } from '../reads/usage-read.ts';
import type { Session } from '../session.ts';
import { type Judgement, watchedTags } from './canary-judge.ts';
import { speaksHttp } from './rule-notes.ts';
import { hostsOf, readCallers } from './rule-reach.ts';
import { printChange } from './rules-output.ts';
import { changeRules, readOwnRules } from './rules-record.ts';
import {
  type Ending,
  hasSameSplit,
  isOutage,
  replacedText,
  rollBack,
  type SplitChange,
  splitWithoutCanaries,
  staysText,
} from './split-rollback.ts';
import { SplitTrial } from './split-trial.ts';

/** Finding frozen instances reads a record of every host, so not every look does it. */
const looksPerFrozenRead = 3;
const baselineLooks = 3;

export interface WatchOptions {
  readonly service: string;
  readonly split: Split;
  readonly forMs: number;
  /** At the start. Those of other datacenters are not read again. */
  readonly instances: readonly Instance[];
}

interface Watch extends WatchOptions {
  readonly change: SplitChange;
  /** The split that applied before, which may be that of `*`. */
  readonly earlier: Split;
  readonly tags: readonly string[];
  readonly look: TrafficLook;
  readonly signal: AbortSignal;
}

interface Result {
  readonly judgements: readonly Judgement[];
  /** At the end. */
  readonly instances: readonly Instance[];
  /** Why the watch was blind at its end. */
  readonly problem?: string;
}

/** Rejects with an ExitError unless the split has stayed for the whole time, and every watched tag has passed. */
export function watchSplit(session: Session, options: WatchOptions): Promise<void> {
  const { forMs, service, split } = options;
  const name = policyName(service);
  const interruption = new AbortController();
  const { signal } = interruption;
  session.onInterrupt(() => interruption.abort());
  return withConfirmedLook(session, name, async (look) => {
    const common = (await ifAllowed(readOwnRules(session, everyService))) ?? noRules;
    if ([...wantedShares(split, options.instances).values()].includes(1)) {
      session.out.complain('no other tag will have traffic to compare with, so measuring the present errors first');
      await sleep(session.clock, Math.min(forMs, baselineLooks * look.periodMs), signal);
    }
    if (signal.aborted) throw new ExitError(exitCodes.interrupted, 'interrupted; nothing has changed');
    const change = await changeRules(session, { name }, () => ({ split }));
    await printChange(session, name, change);
    const earlier = change.before.split ?? common.split ?? noSplit;
    const tags = watchedTags({ before: earlier, after: split });
    const watch = { ...options, change: { name, ...change }, earlier, tags, look, signal };
    session.out.complain(`watching ${tags.map(partName).join(', ')} for ${formatDuration(forMs)}`);
    if (hasSameSplit(change.before, change.after))
      session.out.complain('Note: the split is as before, so there is nothing to roll back to');
    if (!speaksHttp({ instances: options.instances, protocol: change.after.protocol ?? common.protocol })) {
      const blind = 'the error statuses on virtual names are not seen, so that traffic cannot approve a tag';
      const advice = `if ${name} speaks HTTP, run "rollcall service rules set ${name} --protocol http"`;
      session.out.complain(`Warning: without the protocol http or grpc, ${blind}; ${advice}`);
    }
    const xdsHosts = hostsOf(await readCallers(session), service, 'xds');
    if (xdsHosts !== '') {
      session.out.complain(`Warning: the xDS clients on ${xdsHosts} count every status as an error, also NOT_FOUND`);
    }
    await finish(session, watch, await follow(session, watch));
  });
}

async function follow(session: Session, watch: Watch): Promise<Result> {
  const { clock, out } = session;
  const { change, forMs, look, signal } = watch;
  const trial = new SplitTrial({ ...watch, looks: Math.ceil(forMs / look.periodMs) + 1 });
  const untilMs = clock.monotonicMs() + forMs;
  let { instances } = watch;
  let problem: string | undefined;
  for (let looks = 1; clock.monotonicMs() < untilMs; looks++) {
    await sleep(clock, look.periodMs, signal);
    if (signal.aborted) throw new ExitError(exitCodes.interrupted, `interrupted; ${staysText(change)}`);
    const wasBlind = problem !== undefined;
    let frozen = new Set<string>();
    try {
      instances = await readInstances(session, watch);
      if (looks % looksPerFrozenRead === 0) frozen = await readFrozen(session, instances);
      problem = look.problem?.text;
    } catch (error) {
      if ((error as Error).cause === undefined) throw error;
      problem = messageOf(error);
      if (!isOutage(error)) break;
    }
    const failure = trial.look({ instances, frozen, traffic: look.whole.instances });
    if (failure !== undefined) return { judgements: [failure], instances };
    if (problem !== undefined && !wasBlind) out.complain(`Warning: cannot watch at the moment: ${problem}`);
  }
  if (problem === undefined) return { judgements: trial.conclude(), instances };
  return { judgements: [], instances, problem: `could not watch to the end: ${problem}` };
}

/** Rejects, without a cause, if the split is no longer ours. */
async function readInstances(session: Session, { change, instances, service }: Watch): Promise<Instance[]> {
  const rules = await readOwnRules(session, change.name);
  if (!hasSameSplit(rules, change.after))
    throw new ExitError(exitCodes.error, `stopped watching: ${replacedText(rules)}`);
  return [...(await readAnySpelling(session, service)), ...instances.filter((it) => it.datacenter !== undefined)];
}

/** One host alone may have a fault of its network. */
async function readFrozen(session: Session, instances: readonly Instance[]): Promise<Set<string>> {
  const troubles = await readTroubles(session, instances, { isLocal: true });
  const avoided = troubles.filter((it) => 2 * it.avoidedBy > (it.isSample ? it.seenBy : it.usedBy));
  return new Set(avoided.filter(({ kind }) => kind === 'frozen').map(reportedKey));
}

async function finish(session: Session, watch: Watch, { instances, judgements, problem }: Result): Promise<void> {
  const { change, earlier, signal, split } = watch;
  const { out, printer } = session;
  const failure = judgements.find(({ outcome }) => outcome === 'failed');
  const doubt = problem ?? judgements.find(({ outcome }) => outcome !== 'passed')?.text;
  const objection = failure?.text ?? (doubt && `no verdict: ${doubt}`);
  let ending: Ending = { isRolledBack: false, text: staysText(change) };
  if (objection !== undefined && !hasSameSplit(change.before, change.after)) {
    const isHarmful = emptiedServices(earlier, instances).length > emptiedServices(split, instances).length;
    // A canary that has gone may come back.
    const gone = watch.instances.filter(({ slot }) => !instances.some((it) => it.slot === slot));
    const known = [...instances, ...gone.map((it) => ({ ...it, status: 'critical' as const }))];
    const hiding = splitWithoutCanaries({ ...watch, instances: known, failedTag: failure?.tag });
    const before = hiding === undefined ? change.before : { split: hiding };
    ending = isHarmful
      ? { ...ending, text: `the earlier split would hide every available instance, so ${ending.text}` }
      : await rollBack(session, { ...change, before }, objection, signal);
  }
  if (printer.format === 'json') {
    out.write(`${JSON.stringify({ service: change.name, judgements, isRolledBack: ending.isRolledBack })}\n`);
  } else if (objection === undefined) out.write([...judgements, ending].map(({ text }) => `${text}\n`).join(''));
  if (objection !== undefined) throw new ExitError(exitCodes.error, `${objection}; ${ending.text}`);
}

/** For the look to reach the proxies. */
const arrivalMs = 300;
const pollMs = 20;

/**
 * A look at the traffic of a service that is known to work before a command changes anything. The proxies must already
 * count by then, because they soon avoid an instance that fails.
 */
async function withConfirmedLook(
  session: Session,
  label: string,
  use: (look: TrafficLook) => Promise<void>,
): Promise<void> {
  const { client, clock, global, random } = session;
  const reports = RangeRequest.create({ ...trafficRecords.range, countOnly: true });
  const [usage] = await Promise.all([readUsage(session), pagesOf(session)(reports)]).catch((error: Error) => {
    const rights = `read ${usageRecords.prefix}* and ${trafficRecords.prefix}*, and to write ${subscriptionRecords.prefix}*`;
    throw isDenied(error.cause) ? cannotWatch(`${error.message}; this user needs to ${rights}`) : error;
  });
  const hosts = trafficHosts(usage).get(label)?.size ?? 0;
  await using look = new TrafficLook({ service: client, clock, random, label, hosts });
  const isMet = (): boolean => look.hasAsked || look.problem?.isDenied === true;
  await waitUntil(clock, { isMet, changes: polled(clock, pollMs), timeoutMs: global.commandTimeout });
  if (!look.hasAsked) throw cannotWatch(look.problem?.text ?? 'the cluster does not answer');
  await sleep(clock, arrivalMs);
  await use(look);
}

function cannotWatch(cause: string): ExitError {
  return new ExitError(exitCodes.error, `--watch cannot see the traffic, so nothing has changed: ${cause}`);
}
