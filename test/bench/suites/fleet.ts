// Three members serve a fleet of hosts with `--follow used` (fleet-host.ts, fleet-layout.ts). All
// hosts start at once on an empty cluster; then instances change their health; then the leader is
// killed while the changes go on; then all members are away for longer than a lease lasts. Every
// change must reach every host that uses its service, and at the end, every answer of every
// host must agree with the store.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { type KeyValue, RangeRequest } from '../../../common/api/generated/messages.ts';
import { methods } from '../../../common/api/generated/service.ts';
import { copyOfKeyValue } from '../../../common/client/event-copy.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { servicesPrefix } from '../../../registry/model/key-layout.ts';
import { Cleanup } from '../cleanup.ts';
import { callTimeoutMs, openClient } from '../filling.ts';
import { Fleet } from '../fleet.ts';
import { leaseTtlSeconds } from '../fleet-host.ts';
import { answerText, commonService, FleetLayout, serviceName } from '../fleet-layout.ts';
import type { Milestone } from '../fleet-worker.ts';
import { median, percentile } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';
import { machineMs } from '../watch-orders.ts';

const changesPerSecond = 100;
/**
 * A new leader gives every lease its full TTL, so an instance is lost only after that time. The two
 * durations differ, or the second phase would undo the first and leave no critical instance.
 */
const seconds = {
  changes: 30,
  afterKill: leaseTtlSeconds + 5,
  outage: leaseTtlSeconds + 5,
  afterRestart: leaseTtlSeconds + 5,
};
const quickSeconds: typeof seconds = { changes: 3, afterKill: 2, outage: 0, afterRestart: 0 };
const startsWithinMs = 600_000;
const settlesWithinMs = 60_000;
const pollMs = 250;
const progressEveryMs = 10_000;
const pageKeys = 2_000;
/** A prime: its multiples visit all instances, and neighboring changes are on different hosts. */
const stride = 100_003;
const warningsShownMax = 8;

export const fleet: Suite = {
  name: 'fleet',
  title: 'three members, hosts with 20 instances that use ten services',
  ceiling: false,
  onlyWhenNamed: true,
  limitMs: 1_200_000,
  async run(run: Run): Promise<void> {
    const durations = run.quick ? quickSeconds : seconds;
    const target = await Target.start(run.product, 3, run.cleanup);
    const port = await listenForProbes(run.cleanup);
    const hosts = new Fleet(new FleetLayout(run.hosts), run.cleanup);
    const scene = { run, target, hosts, versions: new Map<number, number>() };
    // Starting the processes is not part of the measurement.
    await hosts.reports();
    run.record('hosts', units.count, run.hosts);
    await phase(scene, 'cold start', (title) => start(scene, title, port));
    await phase(scene, `${changesPerSecond} changes/s`, (title) => change(scene, title, durations.changes));

    const before = await readInstances(target);
    await (await target.leader()).end('SIGKILL');
    await phase(scene, 'leader killed', (title) => change(scene, title, durations.afterKill));
    await countLost(scene, 'leader killed', before);
    await until(settlesWithinMs, () => disagreement(scene));

    await Promise.all(target.members.map((member) => member.end('SIGKILL')));
    await pause(durations.outage * 1000);
    await Promise.all(target.members.map((member) => member.start()));
    await phase(scene, 'core restarted', (title) => comeBack(scene, title, durations.afterRestart));
    await countLost(scene, 'core restarted', before);
    await until(settlesWithinMs, () => disagreement(scene));
  },
};

interface Scene {
  readonly run: Run;
  readonly target: Target;
  readonly hosts: Fleet;
  /** The newest version of each instance that has been changed. */
  readonly versions: Map<number, number>;
}

/** Records what the work costs. Prints the hosts' warnings, also if it fails. */
async function phase(
  { run, target, hosts }: Scene,
  title: string,
  work: (title: string) => Promise<void>,
): Promise<void> {
  const members = target.members.filter(({ running }) => running);
  const meter = async () => ({
    members: sum(members.map((member) => member.cpuSeconds())),
    hosts: hosts.cpuSeconds(),
    leasesLost: sum((await hosts.reports()).map(({ leasesLost }) => leasesLost)),
    atMs: machineMs(),
  });
  const before = await meter();
  hosts.stallMs = 0;
  try {
    await work(title);
    const after = await meter();
    const busyPercent = ((after.hosts - before.hosts) / (after.atMs - before.atMs)) * 100_000;
    const residentBytes = Math.max(...members.map((member) => member.residentBytes()));
    run.record(`${title}: leases that hosts gave up`, units.times, after.leasesLost - before.leasesLost);
    run.record(`${title}: processor time, all members`, units.seconds, after.members - before.members);
    run.record(`${title}: resident, largest member`, units.megabytes, residentBytes / 1e6);
    run.record(`${title}: all hosts, busy`, units.generatorPercent, busyPercent);
    run.record(`${title}: all hosts, longest stall of a process`, units.generatorMs, hosts.stallMs);
    run.record(`${title}: all hosts, resident`, units.generatorMegabytes, hosts.residentBytes() / 1e6);
  } finally {
    const commonest = [...hosts.warnings].sort(([, a], [, b]) => b - a).slice(0, warningsShownMax);
    for (const [line, count] of commonest) console.error(`  ${title}: hosts logged ${count} × ${line}`);
    hosts.warnings.clear();
  }
}

async function start({ run, target, hosts }: Scene, title: string, port: number): Promise<void> {
  const begunMs = machineMs();
  hosts.start({ endpoints: target.members.map(({ endpoint }) => endpoint), port });
  for (const [milestone, what] of [
    ['answersAtMs', 'answer'],
    ['registeredAtMs', 'are registered'],
    ['completeAtMs', 'answer with all instances'],
  ] satisfies [Milestone, string][]) {
    let times: number[] = [];
    await until(begunMs + startsWithinMs - machineMs(), async () => {
      times = (await hosts.reports()).flatMap(({ milestones }) => milestones[milestone]);
      if (times.length === run.hosts) return undefined;
      const stall = `the longest stall of their processes was ${hosts.stallMs.toFixed(0)} ms`;
      return `only ${times.length} of ${run.hosts} hosts ${what}; ${stall}`;
    });
    run.record(`${title}: until all hosts ${what}`, units.seconds, (percentile(times, 100) - begunMs) / 1000);
  }
}

/** Lasts at least `forSeconds`, so that a lease that nobody renews expires. */
async function comeBack({ run, hosts }: Scene, title: string, forSeconds: number): Promise<void> {
  const begunMs = machineMs();
  await until(startsWithinMs, async () => {
    const away = sum((await hosts.reports()).map((report) => report.away));
    return away === 0 ? undefined : `${away} hosts are not back`;
  });
  run.record(`${title}: until all hosts are back`, units.seconds, (machineMs() - begunMs) / 1000);
  await pause(Math.max(0, begunMs + forSeconds * 1000 - machineMs()));
}

async function countLost({ run, target }: Scene, title: string, before: readonly KeyValue[]): Promise<void> {
  const kept = new Set((await readInstances(target)).map(identity));
  run.record(`${title}: instances lost`, units.count, before.filter((kv) => !kept.has(identity(kv))).length);
}

/**
 * Changes instances at a fixed rate, one of the common service in each second. Times count from
 * when a change was due, so a busy process cannot hide a delay by sending late.
 */
async function change({ run, hosts, versions }: Scene, title: string, forSeconds: number): Promise<void> {
  const { layout } = hosts;
  const readers = layout.readers();
  const common = layout.instancesOf(commonService);
  const sent = new Map<string, { readonly dueMs: number; readonly isCommon: boolean; readonly delaysMs: number[] }>();
  let expected = 0;
  let other = 0;
  const nextOther = (): number => {
    do other = (other + stride) % layout.instances;
    while (layout.serviceOf(other) === commonService);
    return other;
  };
  const begunMs = machineMs();
  for (let i = 0; i < forSeconds * changesPerSecond; i++) {
    const dueMs = begunMs + (i * 1000) / changesPerSecond;
    while (machineMs() < dueMs) await pause(dueMs - machineMs());
    const isCommon = i % changesPerSecond === 0;
    const instance = isCommon ? common[(i / changesPerSecond) % common.length]! : nextOther();
    const version = (versions.get(instance) ?? 0) + 1;
    versions.set(instance, version);
    sent.set(`${instance}/${version}`, { dueMs, isCommon, delaysMs: [] });
    expected += readers[layout.serviceOf(instance)]!;
    hosts.change({ instance, version });
  }
  await until(settlesWithinMs, async () => {
    await hosts.reports();
    const { length } = hosts.arrivals;
    return length === expected ? undefined : `${title}: ${length} of ${expected} changes have reached their readers`;
  });
  for (const { instance, version, atMs } of hosts.arrivals.splice(0)) {
    const { dueMs, delaysMs } = sent.get(`${instance}/${version}`)!;
    delaysMs.push(atMs - dueMs);
  }
  const changes = [...sent.values()];
  const toOne = changes.flatMap(({ isCommon, delaysMs }) => (isCommon ? [] : delaysMs));
  const toAll = changes.flatMap(({ isCommon, delaysMs }) => (isCommon ? percentile(delaysMs, 100) : []));
  run.record(`${title}: change to reader, median`, units.tenthMs, median(toOne));
  run.record(`${title}: change to reader, p99`, units.tenthMs, percentile(toOne, 99));
  run.record(`${title}: common service to all hosts, median`, units.tenthMs, median(toAll));
  run.record(`${title}: common service to all hosts, worst`, units.tenthMs, percentile(toAll, 100));
}

/** Undefined if the store has all instances, and all hosts answer with those that pass. */
async function disagreement({ target, hosts }: Scene): Promise<string | undefined> {
  const { layout } = hosts;
  const stored = await readInstances(target);
  if (stored.length !== layout.instances) return `the store has ${stored.length} of ${layout.instances} instances`;
  const serving = new Map<string, { slot: string; modRevision: number }[]>();
  for (let service = 0; service < layout.services; service++) serving.set(serviceName(service), []);
  for (const { value, modRevision } of stored) {
    const { service, id, status } = JSON.parse(value.toString()) as Record<'service' | 'id' | 'status', string>;
    if (status === 'passing') serving.get(service)!.push({ slot: id, modRevision });
  }
  const expected = Object.fromEntries([...serving].map(([name, instances]) => [name, answerText(instances)]));
  const wrong = (await hosts.reports(expected)).flatMap((report) => report.wrong);
  return wrong.length === 0 ? undefined : `${wrong.length} hosts answer wrongly; ${wrong[0]}`;
}

async function readInstances(target: Target): Promise<KeyValue[]> {
  const scope = new Cleanup();
  try {
    const client = openClient((await target.leader()).address, scope);
    const all: KeyValue[] = [];
    let range = prefixRange(servicesPrefix());
    for (;;) {
      const request = RangeRequest.create({ ...range, limit: pageKeys });
      const { kvs, more } = await client.unary(methods.range, request, { timeoutMs: callTimeoutMs });
      all.push(...kvs.map(copyOfKeyValue));
      if (!more) return all;
      range = { ...range, key: Buffer.concat([all.at(-1)!.key, Buffer.of(0)]) };
    }
  } finally {
    await scope.run();
  }
}

/** An instance that expired and was registered again has a new one. */
function identity({ key, createRevision }: KeyValue): string {
  return `${key}@${createRevision}`;
}

/** Resolves with a port that accepts connections, as that of a running instance does. */
async function listenForProbes(cleanup: Cleanup): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  cleanup.teardown(() => server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Waits until there is no problem; rejects with the last one. */
async function until(withinMs: number, findProblem: () => Promise<string | undefined>): Promise<void> {
  const deadlineMs = machineMs() + withinMs;
  let printedMs = machineMs();
  for (let problem = await findProblem(); problem !== undefined; problem = await findProblem()) {
    if (machineMs() > deadlineMs) throw new Error(problem);
    if (machineMs() > printedMs + progressEveryMs) {
      printedMs = machineMs();
      console.error(`  waiting: ${problem}`);
    }
    await pause(pollMs);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
