// Three members serve a fleet of hosts with `--follow used` (fleet/layout.ts). Five are real; the
// others replay a real host that is recorded first (fleet/rehearsal.ts). All start on an empty
// cluster; then they are idle; then instances change their health; then all hosts report errors of one
// service, and then the leader is killed, both while the changes go on. A joined fleet then gets that member
// back, and a new CA. No instance may be lost, and the real hosts' answers must agree with the store.

import { setTimeout as pause } from 'node:timers/promises';
import { spreadMs as complaintSpreadMs } from '../../../proxy/reports/complaints.ts';
import { jitterMsFor } from '../../../registry/records/keeper/keeper-keys.ts';
import { enoughReporters } from '../../../registry/records/reports/proxy-reports.ts';
import { Cleanup } from '../cleanup.ts';
import { reservePort } from '../fleet/access.ts';
import { type Core, leaderOf, runAsRoot, securityOf, startCore } from '../fleet/core.ts';
import { Figures } from '../fleet/figures.ts';
import { HealthChanges, type Load } from '../fleet/health-changes.ts';
import { FleetLayout, hostsMin } from '../fleet/layout.ts';
import { LightFleet } from '../fleet/light-fleet.ts';
import { RealHost } from '../fleet/real-host.ts';
import { Rehearsal } from '../fleet/rehearsal.ts';
import { type Script, scriptOf } from '../fleet/script.ts';
import { StoreObserver } from '../fleet/store-observer.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { rollcall } from '../products.ts';
import { median, percentile } from '../statistics.ts';
import { fleetPhases, type Run, type Suite, units } from '../suite.ts';
import { machineMs } from '../watch-orders.ts';

const realHosts = 5;
/**
 * The recording has the calls that a host makes once a minute. A new leader gives every lease its
 * full 15 s, so the last phase must be longer to show a loss.
 */
const seconds = { recording: 60, settling: 60, idle: 20, changes: 20, afterKill: 20 };
/** Even this recording must contain a renewal. */
const quickSeconds: typeof seconds = { recording: 12, settling: 0, idle: 2, changes: 3, afterKill: 3 };
const startMsMax = { least: 300_000, perHost: 240 };
const settlesWithinMs = 30_000;
const pollMs = 250;
const progressEveryMs = 10_000;
const problemsShownMax = 8;

export const fleet: Suite = {
  name: 'fleet',
  title: 'three members, hosts with 20 instances that use ten services',
  ceiling: false,
  onlyWhenNamed: true,
  limitMs: 7_200_000,
  async run(run: Run): Promise<void> {
    const layout = new FleetLayout(Math.max(run.hosts, hostsMin));
    const figures = new Figures(run, layout.hosts);
    figures.record('hosts', units.count, layout.hosts);
    await runPhases(run, layout, figures).catch((error) => figures.fail(error.stack ?? String(error)));
    if (figures.problems.length > 0) throw new Error(figures.problems.join('; '));
  },
};

interface Scene {
  readonly figures: Figures;
  readonly layout: FleetLayout;
  readonly core: Core;
  readonly store: StoreObserver;
  readonly light: LightFleet;
  /** The last hosts of the layout. */
  readonly real: RealHost[];
}

async function runPhases(run: Run, layout: FleetLayout, figures: Figures): Promise<void> {
  const { cleanup } = run;
  const durations = run.quick ? quickSeconds : seconds;
  const includes = (name: Run['fleet']['until']) => fleetPhases.indexOf(name) <= fleetPhases.indexOf(run.fleet.until);
  const port = await reservePort(cleanup);
  const script = await record(run, figures, { port, idleMs: durations.recording * 1000 });
  const core = await startCore(run);
  const { access } = core;
  const light = new LightFleet(layout.hosts - realHosts, cleanup);
  const scene: Scene = { figures, layout, core, store: new StoreObserver(access, cleanup), light, real: [] };
  // Starting the workers is not part of the measurement.
  await light.refresh();
  await scene.store.term();

  const hasStarted = await phase(scene, 'cold start', async (title) => {
    const begunMs = machineMs();
    const spreadMs = run.fleet.spreadSeconds * 1000;
    const start = (i: number) => RealHost.start(layout.identity(light.size + i), access, port, cleanup);
    scene.real.push(...(await Promise.all(Array.from({ length: realHosts }, (_, i) => start(i)))));
    light.start({ script, access, hosts: layout.hosts, spreadMs });
    const withinMs = Math.max(startMsMax.least, layout.hosts * startMsMax.perHost) + spreadMs;
    const problem = await until(withinMs, () => unstarted(scene));
    figures.record(`${title}: light clients that are registered and read`, units.count, light.ready);
    if (problem === undefined) figures.record(`${title}: time`, units.seconds, (machineMs() - begunMs) / 1000);
    return problem;
  });
  if (!hasStarted || !includes('idle')) return;
  const changes = new HealthChanges(layout, light, scene.real);
  await verify(scene, 'cold start');
  await pause(durations.settling * 1000);
  await phase(scene, 'idle', () => pause(durations.idle * 1000, undefined));
  if (!includes('changes')) return;
  const loads = run.fleet.changesPerSecond.map((rate) => ({ changesPerSecond: rate, forSeconds: durations.changes }));
  for (const load of loads) {
    const title = `${load.changesPerSecond} changes/s`;
    await phase(scene, title, () => change(scene, changes, title, load));
    await verify(scene, title);
  }
  if (!includes('errors')) return;
  await phase(scene, 'errors for all hosts', async (title) => {
    const jitterMs = jitterMsFor(layout.hosts, undefined);
    const turns = pause(Math.max(complaintSpreadMs, jitterMs));
    light.complain();
    const problem = await change(scene, changes, title, loads[0]!);
    await turns;
    const needed = jitterMs === 0 ? light.size : enoughReporters;
    const lack = await until(settlesWithinMs, async () => {
      const count = await scene.store.reporters();
      if (count < needed) return `${count} of ${needed} hosts report errors`;
      return void figures.record(`${title}: hosts that have written a report`, units.count, count);
    });
    return problem ?? lack;
  });
  if (!includes('kill')) return;
  const leader = await leaderOf(core);
  await leader.end('SIGKILL');
  const afterKill = { ...loads[0]!, forSeconds: durations.afterKill };
  await phase(scene, 'leader killed', (title) => change(scene, changes, title, afterKill));
  await verify(scene, 'leader killed');
  if (!includes('rotate') || access.joined === undefined) return;
  await leader.start();
  await phase(
    scene,
    'cert rotate',
    async (title) => (await rotate(scene, title)) ?? change(scene, changes, title, afterKill),
  );
  await verify(scene, 'cert rotate');
}

/** Says which hosts have no certificate of the new CA when the old one is retired. */
async function rotate({ core, figures }: Scene, title: string): Promise<string | undefined> {
  const begunMs = machineMs();
  const output = await runAsRoot(core.access, 'cert', 'rotate');
  figures.record(`${title}: time`, units.seconds, (machineMs() - begunMs) / 1000);
  return /^The others get one.*/m.exec(output)?.[0];
}

async function record(run: Run, figures: Figures, options: { port: number; idleMs: number }): Promise<Script> {
  const scope = new Cleanup();
  run.cleanup.teardown(() => scope.run());
  console.error(`  recording a real host, with ${options.idleMs / 1000} s of idle time`);
  // This member must not be among the profiled ones.
  const product = run.product.name === 'rollcall' ? rollcall : run.product;
  const [hasUsers, isJoined] = [securityOf(run) === 'users', securityOf(run) === 'joined'];
  const rehearsal = await Rehearsal.start({ ...options, product, hasUsers, isJoined }, scope);
  const recording = await rehearsal.record(scope, { withErrors: true });
  await scope.run();
  for (const name of ['start', 'idle'] as const) {
    const { requests, sentBytes, receivedBytes } = recording[name];
    figures.record(`recorded host, ${name}: requests`, units.count, requests.length);
    figures.record(`recorded host, ${name}: bytes`, units.kilobytes, (sentBytes + receivedBytes) / 1000);
  }
  const script = scriptOf(recording);
  figures.record('recorded host, errors: writes', units.count, script.errors.length);
  return script;
}

/** Records what the work costs, also if it returns a problem. Resolves with whether it had none. */
async function phase(
  scene: Scene,
  title: string,
  work: (title: string) => Promise<string | undefined>,
): Promise<boolean> {
  const { figures, core, store, light, real } = scene;
  const members = core.members.filter(({ running }) => running);
  const meter = () => ({
    members: sum(members.map((member) => member.cpuSeconds())),
    light: sum(light.pids.map(processSeconds)),
    real: sum(real.map((host) => processSeconds(host.process.pid!))),
    driver: processSeconds(process.pid),
    seconds: machineMs() / 1000,
  });
  const before = meter();

  const problem = await work(title);
  const after = meter();
  await light.refresh();
  const cores = (of: keyof typeof after): number => (after[of] - before[of]) / (after.seconds - before.seconds);
  const largest = (field: 'VmRSS' | 'VmHWM') => Math.max(...members.map(({ pid }) => residentBytes(pid, field))) / 1e6;
  figures.record(`${title}: instances lost`, units.count, store.instancesLost);
  figures.record(`${title}: leases that light clients lost`, units.times, light.leasesLost);
  const [termBefore, term] = [store.lastTerm, await store.term()];
  figures.record(`${title}: terms begun`, units.times, term - termBefore);
  figures.record(`${title}: keepers elected`, units.times, store.keepersElected);
  figures.record(`${title}: all members, processor time`, units.seconds, after.members - before.members);
  figures.record(`${title}: all members, busy`, units.cores, cores('members'));
  figures.record(`${title}: largest member, resident`, units.megabytes, largest('VmRSS'));
  figures.record(`${title}: largest member, peak so far`, units.megabytes, largest('VmHWM'));
  figures.record(`${title}: light clients, busy`, units.generatorCores, cores('light'));
  figures.record(`${title}: light clients, longest stall`, units.generatorMs, light.stallMs);
  figures.record(`${title}: real hosts, busy`, units.generatorCores, cores('real'));
  figures.record(`${title}: driver, busy`, units.generatorCores, cores('driver'));
  for (const line of commonestProblems(light)) console.error(`  ${title}: light clients saw ${line}`);
  if (store.instancesLost > 0) figures.fail(`${title}: ${store.instancesLost} instances were lost`);
  if (problem !== undefined) figures.fail(`${title}: ${problem}`);
  light.problems.clear();
  [store.instancesLost, store.keepersElected, light.leasesLost, light.stallMs] = [0, 0, 0, 0];
  return problem === undefined;
}

function commonestProblems({ problems }: LightFleet): string[] {
  const commonest = [...problems].sort(([, a], [, b]) => b - a).slice(0, problemsShownMax);
  return commonest.map(([text, count]) => `${count} × ${text}`);
}

/** The real hosts use their services once those can be complete, so that asking costs little. */
async function unstarted({ light, real, store }: Scene): Promise<string | undefined> {
  await light.refresh();
  if (light.ready < light.size) {
    const progress = `${light.ready} of ${light.size} light clients have started`;
    return [progress, `${store.instancesLost} instances lost`, ...commonestProblems(light).slice(0, 2)].join('; ');
  }
  return (await Promise.all(real.map((host) => host.use()))).find((problem) => problem !== undefined);
}

async function change({ figures }: Scene, changes: HealthChanges, title: string, load: Load) {
  await changes.run(load);
  const problem = await until(settlesWithinMs, async () => {
    const unfinished = await changes.unfinished();
    return unfinished === 0 ? undefined : `${unfinished} changes have not reached all their readers`;
  });
  const { toReaderMs, toAllMs, sent, unfinished } = changes.take();
  figures.record(`${title}: changes`, units.count, sent);
  figures.record(`${title}: changes that did not arrive`, units.count, unfinished);
  figures.record(`${title}: change to reader, samples`, units.count, toReaderMs.length);
  figures.record(`${title}: change to reader, median`, units.tenthMs, median(toReaderMs));
  figures.record(`${title}: change to reader, p99`, units.tenthMs, percentile(toReaderMs, 99));
  figures.record(`${title}: change to all hosts, median`, units.tenthMs, median(toAllMs));
  figures.record(`${title}: change to all hosts, worst`, units.tenthMs, percentile(toAllMs, 100));
  return problem;
}

async function verify({ figures, layout, store, real }: Scene, title: string): Promise<void> {
  const problem = await until(settlesWithinMs, () => store.disagreement(layout.instances, real));
  if (problem !== undefined) figures.fail(`after ${title}: ${problem}`);
}

/** Waits until there is no problem; resolves with the last one if the time is up first. */
async function until(withinMs: number, findProblem: () => Promise<string | undefined>): Promise<string | undefined> {
  const deadlineMs = machineMs() + withinMs;
  for (let printedMs = machineMs(); ; await pause(pollMs)) {
    const problem = await findProblem();
    if (problem === undefined || machineMs() > deadlineMs) return problem;
    if (machineMs() < printedMs + progressEveryMs) continue;
    printedMs = machineMs();
    console.error(`  waiting: ${problem}`);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
