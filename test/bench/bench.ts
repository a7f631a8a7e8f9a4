// `npm run bench -- [--only SUITE,…] [--rounds N] [--minutes N] [--hosts N] [--quick] [--profile]
// [--publish]`: compares Rollcall with the peers on PATH in one run, taking turns, with the same
// work from the same load generator. Or measures Rollcall alone and shows where its time goes.
// Prints one table per suite, then exits and cleans up.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg, release, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { sourceCommit } from '../../bin/source-commit.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { Cleanup } from './cleanup.ts';
import { goals } from './goals.ts';
import { headlines } from './headlines.ts';
import { type Plan, planOf, usage } from './plan.ts';
import { OtherWork } from './processor-time.ts';
import {
  canned,
  etcd,
  missingOf,
  type Product,
  packagedNode,
  rollcall,
  rollcallVersion,
  root,
  type Tool,
  tools,
  versionOf,
} from './products.ts';
import { describeProfiles, profiledRollcall } from './profile.ts';
import { plotFile, publication, suitePublication } from './publication.ts';
import { columns, Report } from './report.ts';
import type { Run, Suite } from './suite.ts';
import { suites } from './suites.ts';

const plan = planOf(process.argv.slice(2), suites);
if (plan !== 'help' && 'chosen' in plan) {
  for (const { missing, prepare } of plan.chosen) if (prepare && missing?.() === undefined) await prepare();
}
await enterOwnNetwork();

/** Above this load average, something else is running and affects the figures. */
const quietLoadMax = 0.5;
/**
 * Percent of one core, during a run. The kernel's own threads, which write synced data, take a few
 * percent.
 */
const otherWorkPercentMax = 20;

/** Read before the first table is written, which changes the checkout. */
const commit = sourceCommit(root);

/** What the figures depend on. */
function conditions(used: readonly Tool[] = tools): string[] {
  const versions = used.flatMap((tool) => {
    const version = versionOf(tool);
    return version === undefined ? [] : `${tool} ${version}`;
  });
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`;
  return [
    `Rollcall ${rollcallVersion()} (${commit}) on Node.js ${process.versions.node}, ${new Date().toISOString().slice(0, 10)}.`,
    `${versions.join(', ')}.`,
    `${availableParallelism()} cores (${cpus()[0]?.model}), ${memory}, Linux ${parseFloat(release())}.`,
  ];
}

/** Warns if the figures will be unreliable. */
function describeMachine(): void {
  const load = loadavg()[0]!;
  console.log(`${conditions().join('\n')}\nLoad average ${load.toFixed(2)}.`);
  if (load > quietLoadMax)
    console.log(`WARNING: the machine is busy (above ${quietLoadMax}): do not trust these figures`);
  if (process.version !== packagedNode()) console.log(`WARNING: the packages have Node.js ${packagedNode()}`);
  if (versionOf('etcd') === undefined) console.log('etcd is not on PATH (Debian: etcd-server): no comparison');
}

/** Of the suites that have run, by name. */
const reports = new Map<string, Report>();
/** The most that other processes took during a run, in percent of one core. */
let busiestPercent = 0;

/** Whether the run fills the main table. Otherwise, it has only suites with tables of their own. */
const hasHeadlines = ({ chosen }: Plan): boolean => chosen.some(({ tables }) => tables === undefined);

const roundsOf = ({ roundsMax = Infinity }: Suite, { rounds }: Plan): number => Math.min(rounds, roundsMax);

function publish(plan: Plan): void {
  const file = join(root, 'docs', 'reference', 'performance.md');
  const { chosen, quick } = plan;
  const method = (rounds: number): string =>
    `${rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`}${quick ? ' of `--quick`, too short for figures' : ''}. ` +
    `Other processes took at most ${busiestPercent.toFixed(0)} % of a core.`;
  for (const suite of chosen.filter(({ tables }) => tables)) {
    const own = [...conditions(suite.tools), method(roundsOf(suite, plan))];
    writeFileSync(file, suitePublication(readFileSync(file, 'utf8'), own, suite, reports.get(suite.name)!));
    console.log(`\nwrote the tables of ${suite.name} in ${file}`);
  }
  if (!hasHeadlines(plan)) return;
  const measured = headlines.map((headline) => ({ headline, report: reports.get(headline.suite)! }));
  const { page, plot } = publication(readFileSync(file, 'utf8'), [...conditions(), method(plan.rounds)], measured);
  writeFileSync(file, page);
  writeFileSync(join(root, 'docs', 'reference', plotFile), plot);
  console.log(`\nwrote ${file} and ${plotFile}`);
}

let current = new Cleanup();
let currentSuite = new Cleanup();
let interrupted = false;

async function runSuite(suite: Suite, products: readonly Product[], plan: Plan): Promise<void> {
  const report = new Report(goals[suite.name], suite.peer?.name);
  reports.set(suite.name, report);
  const rounds = roundsOf(suite, plan);
  let rule = 'cut short: what there was until then';
  let otherWorkPercent = 0;
  const begun = performance.now();
  try {
    for (let round = 0; round < rounds; round++)
      // The second product finds the machine as the first one left it, so the order changes from
      // round to round.
      for (const product of round % 2 === 0 ? products : products.toReversed()) {
        if (interrupted) return;
        console.error(`${suite.name}, round ${round + 1} of ${rounds}: ${product.name} …`);
        const others = new OtherWork();
        await runOnce(suite, product, plan, report);
        otherWorkPercent = Math.max(otherWorkPercent, others.percent());
        busiestPercent = Math.max(busiestPercent, otherWorkPercent);
      }
    rule = rounds === 1 ? 'one round' : `median of ${rounds} rounds ± half the range`;
  } finally {
    const [heading, names] = [`${suite.name}: ${suite.title}`, products.map(({ name }) => name)];
    const own = suite.printed?.(report).map(columns);
    const table = own ? [heading, ...own].join('\n\n') : report.table(heading, names);
    const took = `${((performance.now() - begun) / 60_000).toFixed(1)} min`;
    console.log(`\n${table}\n${rule}; ${took}${plan.quick ? '; --quick: too little work for figures' : ''}`);
    if (otherWorkPercent > otherWorkPercentMax)
      console.log(
        `WARNING: other processes took up to ${otherWorkPercent.toFixed(0)} % of a core meanwhile: do not trust these figures`,
      );
  }
  // With --quick, the counts differ, and so do the row titles that include them.
  if (!plan.quick && report.unmeasured.length > 0)
    throw new Error(`goals without a row: ${report.unmeasured.join('; ')}`);
}

/** `compared`: Rollcall, and etcd if there is one. */
function productsOf({ peer, ceiling, isAlone, limit }: Suite, compared: readonly Product[]): readonly Product[] {
  if (isAlone) return [rollcall];
  return [...(peer ? [rollcall, peer] : compared), ...(ceiling ? [canned] : []), ...(limit ? [limit] : [])];
}

async function runOnce(suite: Suite, product: Product, plan: Plan, report: Report): Promise<void> {
  const { quick, minutes, hosts, fleet, jobs } = plan;
  current = new Cleanup();
  const record: Run['record'] = (title, unit, value) => {
    if (product !== canned || unit.of !== 'server') report.add(product.name, title, unit, value);
  };
  try {
    const limitMs = suite.limitMs + (suite.lastsMinutes ? minutes * 60_000 : 0);
    const run: Run = {
      product,
      quick,
      minutes,
      hosts,
      fleet,
      jobs,
      cleanup: current,
      suiteCleanup: currentSuite,
      record,
    };
    await within(limitMs, suite.run(run));
  } finally {
    await current.run();
  }
}

async function profileSuite(suite: Suite, plan: Plan): Promise<void> {
  const parent = plan.profileDir ?? tmpdir();
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, 'rollcall-bench-profile-'));
  if (plan.profileDir === undefined) currentSuite.teardown(() => rmSync(directory, { recursive: true, force: true }));
  try {
    await runSuite(suite, [profiledRollcall(directory)], plan);
  } finally {
    // The profile of a run that failed shows what limited it.
    console.log(`\n${describeProfiles(directory)}`);
  }
}

function within(ms: number, work: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout;
  const late = new Promise<void>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`the suite takes longer than ${ms / 1000} s`)), ms);
  });
  // Errors after the time limit are ignored: the run has already failed.
  work.catch(() => {});
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

function missingToPublish(plan: Plan): string | undefined {
  const reasons = [
    hasHeadlines(plan) ? missingOf(...tools) : undefined,
    ...plan.chosen.map(({ missing }) => missing?.()),
  ];
  return reasons.find((reason) => reason !== undefined);
}

async function main(): Promise<void> {
  if (plan === 'help') {
    console.log(usage(suites));
    return;
  }
  if ('wrong' in plan) {
    console.error(`${plan.wrong}\n\n${usage(suites)}`);
    process.exitCode = 1;
    return;
  }
  const lacking = plan.publish ? missingToPublish(plan) : missingOf('h2load');
  if (lacking !== undefined) {
    console.error(`${lacking} (test/bench/README.md says where to get each tool)`);
    process.exitCode = 1;
    return;
  }
  describeMachine();
  const available = versionOf('etcd') === undefined ? [rollcall] : [rollcall, etcd];
  const compared = plan.on === undefined ? available : [{ rollcall, etcd }[plan.on]];
  for (const suite of plan.chosen) {
    const missing = suite.missing?.();
    if (missing !== undefined) {
      console.log(`\n${suite.name} is left out: ${missing}`);
      continue;
    }
    currentSuite = new Cleanup();
    try {
      if (plan.profile) await profileSuite(suite, plan);
      else await runSuite(suite, productsOf(suite, compared), plan);
    } catch (error) {
      if (interrupted) return;
      console.error(`\n${suite.name} failed:`, error);
      process.exitCode = 1;
    } finally {
      await currentSuite.run();
    }
  }
  if (plan.publish && process.exitCode === undefined) publish(plan);
}

/** Ends the run early, after stopping and removing everything that it started. */
async function interrupt(exitCode: number): Promise<void> {
  interrupted = true;
  process.exitCode = exitCode;
  await current.run();
  await currentSuite.run();
  process.exit();
}

process.on('SIGINT', () => void interrupt(130));
process.on('SIGTERM', () => void interrupt(143));
process.on('SIGHUP', () => void interrupt(129));
process.on('uncaughtException', (error) => {
  console.error(error);
  void interrupt(1);
});
await main();
// Clients of an unfinished run must not keep the process alive.
process.exit();
