// npm run simulate -- --seed N [--steps M] [--count K] [--proxied] [--secured] [--greedy] [--crowd] [--edge] [--api] [--sites] [--join] [--intentions] [--year]:
// runs seeds N, N+1, …, with a proxy in front of the cluster, with users, with agents and readers,
// with clients of the hosts' HTTP API, with two sites of agents and readers, with machines that join, with guards,
// or through a year of turnover.
// Prints what happened in them and, for the first failure, the reason, the last events and the
// command that replays it. It also fails if the seeds together use an excuse too often (excuse-counts.ts).

import { developerOptions, wholeNumber } from '../harness/developer-options.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import type { ApiOutcome } from './edge/api/simulation.ts';
import type { IntentionsOutcome } from './edge/intentions/simulation.ts';
import type { EdgeOutcome } from './edge/simulation.ts';
import { ExcuseCounts } from './excuse-counts.ts';
import { type JoinOutcome, simulateJoin } from './join/simulation.ts';
import { crowdedWorld, greedyWorld, proxiedWorld, securedWorld } from './options.ts';
import { defaultSteps, type RunOutcome, SimulationFailure, simulate } from './simulation.ts';
import type { YearOutcome } from './year/simulation.ts';

await enterOwnNetwork();

const values = developerOptions(
  'npm run simulate -- [--seed N] [--steps M] [--count K] [--proxied] [--secured] [--greedy] [--crowd] [--edge] [--api] [--sites] [--join] [--intentions] [--year] [--keep-going]',
  {
    seed: { type: 'string', default: '1' },
    steps: { type: 'string', default: String(defaultSteps) },
    count: { type: 'string', default: '1' },
    proxied: { type: 'boolean', default: false },
    secured: { type: 'boolean', default: false },
    greedy: { type: 'boolean', default: false },
    crowd: { type: 'boolean', default: false },
    edge: { type: 'boolean', default: false },
    api: { type: 'boolean', default: false },
    sites: { type: 'boolean', default: false },
    join: { type: 'boolean', default: false },
    intentions: { type: 'boolean', default: false },
    year: { type: 'boolean', default: false },
    'keep-going': { type: 'boolean', default: false },
  },
);
const seed = wholeNumber('seed', values.seed);
const steps = wholeNumber('steps', values.steps);
const count = wholeNumber('count', values.count);
const world = {
  ...(values.proxied ? proxiedWorld : {}),
  ...(values.secured ? securedWorld : {}),
  ...(values.crowd && crowdedWorld),
};
const edgeFlag = (['year', 'intentions', 'join', 'sites', 'api', 'edge'] as const).find((flag) => values[flag]);
const isEdge = edgeFlag !== undefined;
/** With --edge, one seed in so many also runs the API, which takes a little longer than the fleet. */
const seedsPerApiRun = 5;
const flags = isEdge
  ? ` --${edgeFlag}`
  : ` --steps ${steps}${values.proxied ? ' --proxied' : ''}${values.secured ? ' --secured' : ''}${values.greedy ? ' --greedy' : ''}${values.crowd ? ' --crowd' : ''}`;
const coreTotals = {
  /** Number of runs with an election, and with a crash. */
  withElection: 0,
  withCrash: 0,
  watchEvents: 0,
  elections: 0,
  crashes: 0,
  snapshots: 0,
  memberChanges: 0,
  leaseExpiries: 0,
  spaceAlarms: 0,
  leaseCheckpoints: 0,
  cachedReads: 0,
  userChanges: 0,
  lateRefusals: 0,
  modestAnswers: 0,
  resumedHosts: 0,
};
const totals = {
  runs: 0,
  failures: 0,
  events: 0,
  simulatedMs: 0,
  acknowledged: 0,
  ...(isEdge ? { faults: 0, failovers: 0 } : coreTotals),
  ...((edgeFlag === 'edge' || edgeFlag === 'api') && { requests: 0, jobs: 0, interruptedJobs: 0, oldAnswers: 0 }),
  ...(edgeFlag === 'intentions' && { admitted: 0, refused: 0, waitMsMax: 0, recoveryMsMax: 0 }),
};
const excuses = new ExcuseCounts();

function report(failure: SimulationFailure, failed: number): void {
  console.error(failure.last.join('\n'));
  console.error(`\n${failure.message}`);
  console.error((failure.cause as Error).stack);
  console.error(`replay: npm run simulate -- --seed ${failed}${flags}\n`);
}

type Outcome = RunOutcome | EdgeOutcome | ApiOutcome | JoinOutcome | IntentionsOutcome | YearOutcome;

async function run(next: number): Promise<readonly Outcome[]> {
  if (edgeFlag === 'join') return [await simulateJoin(next, count === 1 ? 5_000 : undefined)];
  if (edgeFlag === 'year') return [await (await import('./year/simulation.ts')).simulateYear(next)];
  if (edgeFlag === 'intentions')
    return [await (await import('./edge/intentions/simulation.ts')).simulateIntentions(next)];
  if (!isEdge)
    return [await simulate({ seed: next, steps, world: { ...world, ...(values.greedy && greedyWorld(next)) } })];
  const outcomes: Outcome[] = [];
  if (edgeFlag !== 'api') {
    outcomes.push(await (await import('./edge/simulation.ts')).simulateEdge(next, undefined, values.sites ? 2 : 1));
  }
  if (edgeFlag === 'api' || (edgeFlag === 'edge' && next % seedsPerApiRun === 0)) {
    outcomes.push(await (await import('./edge/api/simulation.ts')).simulateApi(next));
  }
  return outcomes;
}

function add(outcome: Outcome): void {
  excuses.add(outcome.excuses);
  if ('elections' in outcome && 'withElection' in totals) {
    if (outcome.elections > 0) totals.withElection++;
    if (outcome.crashes > 0) totals.withCrash++;
  }
  for (const name of Object.keys(totals) as (keyof typeof totals)[]) {
    if (!(name in outcome)) continue;
    const [total, value] = [totals[name]!, outcome[name as keyof typeof outcome] as number];
    totals[name] = name.endsWith('Max') ? Math.max(total, value) : total + value;
  }
}

// Only messages are printed then, and the stacks of expected errors take time.
if (values['keep-going'] && isEdge) Error.stackTraceLimit = 0;
const beganMs = performance.now();
for (let next = seed; next < seed + count; next++) {
  totals.runs++;
  try {
    for (const outcome of await run(next)) {
      add(outcome);
      if (count === 1) console.log(JSON.stringify({ ...outcome, excuses: undefined }, null, 2));
    }
  } catch (error) {
    if (!(error instanceof SimulationFailure)) throw error;
    totals.failures++;
    if (values['keep-going']) console.error(error.message);
    else {
      report(error, next);
      // A pipe takes a long report in parts, and an exit would cut off its end, which has the reason.
      await new Promise((resolve) => process.stderr.write('', resolve));
      process.exit(1);
    }
  }
}
const minutes = (performance.now() - beganMs) / 60_000;
console.log(excuses.table().sort().join('\n'));
console.log(JSON.stringify(totals), `${(totals.runs / minutes).toFixed(0)} seeds/minute`);
const excesses = excuses.excesses();
for (const excess of excesses) console.error(`excused too often: ${excess}`);
if (excesses.length > 0) console.error(`replay: npm run simulate -- --seed ${seed} --count ${count}${flags}`);
process.exitCode = totals.failures + excesses.length > 0 ? 1 : 0;
