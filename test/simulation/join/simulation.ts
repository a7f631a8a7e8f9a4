// One run of the join simulator: a cluster is founded and joined, suffers faults while its operator works, and
// is then healed in three stages. After each, the rules of server/join/DESIGN.md must hold within a time.

import { newGeneration } from '../../../access/trust/authority.ts';
import { type Random, randomMark, seededRandom } from '../../../common/runtime/random.ts';
import { always } from '../../../common/x509/issue-certificate.ts';
import { givenAuthority } from '../../../server/join/first-secrets.ts';
import { withLimits } from '../../harness/limited-authority.ts';
import { QuickTimeline } from '../edge/quick-timeline.ts';
import type { ExcuseCounts } from '../excuse-counts.ts';
import { demand, Journal } from '../journal.ts';
import { SimulationFailure } from '../simulation.ts';
import { balancer, type SimCore } from './core.ts';
import { lockOutExcuses, majorityExcuses } from './excuses.ts';
import { addHost, chooseActions, members, newHostToken, type Scene } from './faults.ts';
import {
  commandProblems,
  coreProblems,
  hostProblems,
  isIn,
  leftovers,
  linkProblems,
  lockOuts,
  stateOf,
  whyOut,
} from './final-rules.ts';
import { forgetCertificates } from './handshake.ts';
import { SimHost } from './host.ts';
import type { Machine, World } from './machine.ts';
import { Site } from './site.ts';

const hourMs = 3_600_000;
/** The longest pause of a task is a minute, and so is the patience of a rotation. */
const healingMs = 420_000;

export interface JoinOutcome {
  readonly events: number;
  readonly simulatedMs: number;
  readonly faults: number;
  readonly excuses: ExcuseCounts;
}

export async function simulateJoin(seed: number, linesKept = 80): Promise<JoinOutcome> {
  const run = new JoinRun(seed, linesKept);
  const onRejection = (reason: unknown): void => run.fail(reason instanceof Error ? reason : new Error(String(reason)));
  process.on('unhandledRejection', onRejection);
  try {
    return await run.toEnd();
  } catch (error) {
    throw new SimulationFailure({ seed }, error as Error, run.journal.last);
  } finally {
    process.off('unhandledRejection', onRejection);
    forgetCertificates();
  }
}

class JoinRun implements World {
  readonly timeline = new QuickTimeline();
  readonly random: Random;
  readonly journal: Journal;
  readonly grainMs: number;
  skippedMs = 0;
  readonly #scene: Scene;
  #failure: Error | undefined;
  #faults = 0;

  constructor(seed: number, linesKept: number) {
    this.random = seededRandom(seed);
    this.journal = new Journal(() => this.timeline.nowMs, linesKept);
    this.grainMs = this.random.below(10) === 0 ? 200 : 1_000;
    const far = this.random.below(4) === 0 ? new Site(this, 'far') : undefined;
    this.#scene = {
      world: this,
      site: new Site(this, 'home'),
      far,
      cuts: new Set(),
      links: new Map(),
      repairs: new Set(),
    };
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  isCut(one: Machine, other: Machine): boolean {
    const { cuts } = this.#scene;
    return cuts.size > 0 && cuts.has([one.label, other.label].sort().join());
  }

  reach(from: Machine, endpoint: string): SimCore | undefined {
    const { far, site } = this.#scene;
    const cores = [...site.cores, ...(far?.cores ?? [])].filter((core) => core.isServing && !this.isCut(from, core));
    if (!endpoint.startsWith(balancer))
      return from instanceof SimHost && from.isBeyondBalancer
        ? undefined
        : cores.find((core) => core.endpoint === endpoint);
    const behind = cores.filter((core) => members(site).includes(core));
    return behind[this.random.below(Math.max(1, behind.length))];
  }

  async toEnd(): Promise<JoinOutcome> {
    const { far, site } = this.#scene;
    site.station.process!.every(1_000, () => {
      site.peers.tick();
      for (const host of site.hosts) void host.connection?.isOpen;
    });
    let outcome: JoinOutcome | undefined;
    this.#story().then(
      (result) => (outcome = result),
      (error: Error) => this.fail(error),
    );
    try {
      while (outcome === undefined) {
        await this.timeline.step();
        demand(this.timeline.nowMs < hourMs, () => 'rule 1: a command never ends');
        if (this.#failure !== undefined) throw this.#failure;
      }
      return outcome;
    } finally {
      for (const machine of [...site.cores, ...site.hosts, site.station, ...(far?.cores ?? [])]) machine.process?.die();
    }
  }

  #pick = <T>(items: readonly T[]): T => items[this.random.below(items.length)]!;

  #sleep(ms: number): Promise<void> {
    return this.#scene.site.station.process!.sleep(ms);
  }

  async #story(): Promise<JoinOutcome> {
    const { site } = this.#scene;
    await this.#found();
    const actions = chooseActions(this.random);
    for (
      const endMs = this.timeline.nowMs + 40_000 + this.random.below(100_000);
      this.timeline.nowMs < endMs;
      this.#faults++
    ) {
      await new Promise<void>((resolve) => this.timeline.after(this.#pick([5, 300, 3_000, 6_000, 12_000]), resolve));
      Promise.resolve(this.#pick(actions)(this.#scene, this.#pick)).catch((error: Error) => this.fail(error));
    }
    await this.#healWithMajority();
    await this.#healAll();
    await this.#restartAll();
    const { excuses } = this.journal;
    for (const host of site.hosts.filter(({ isEnabled, key }) => isEnabled && !site.truth.forgotten.has(key!)))
      excuses.note(lockOutExcuses, !isIn(site, host) && whyOut(site, host));
    return { events: this.timeline.happened, simulatedMs: this.timeline.nowMs, faults: this.#faults, excuses };
  }

  /** The clock of the founder may be wrong, and its CA may be one with limits. */
  async #found(): Promise<void> {
    const { far, links, repairs, site } = this.#scene;
    const given = (nowMs: number) => {
      const { certificate, key } = newGeneration(randomMark(this.random));
      const limits = this.#pick([
        always,
        always,
        { fromMs: nowMs - hourMs, toMs: nowMs + 48 * hourMs },
        { ...always, pathLength: 0 },
      ]);
      return givenAuthority([{ certificate: withLimits(certificate, key, limits) }], key, nowMs);
    };
    const clockErrorMs = this.#pick([0, 0, 0, 6 * hourMs, -100_000 * hourMs]);
    const founder = site.addCore({ name: 'core-1', given: given(site.station.process!.wallMs() + clockErrorMs) });
    founder.clockErrorMs = clockErrorMs;
    const { text: token } = await site.createToken({ kind: 'core', ...this.#pick([{}, { usesMax: 2 }]) });
    founder.clockErrorMs = 0;
    for (const name of ['core-2', 'core-3']) site.addCore({ name, token });
    if (this.random.below(5) === 0) {
      this.journal.note('FAULT a firewall drops the port for members');
      founder.isWalled = true;
      const open = () => {
        repairs.delete(open);
        founder.isWalled = false;
      };
      repairs.add(open);
      this.timeline.after(30_000 + this.random.below(40_000), open);
    }
    for (let count = 0; count < 2; count++) addHost(this.#scene, { token: await newHostToken(this.#scene) }).start();
    if (far !== undefined) {
      far.addCore({ name: 'core-1', given: given(site.station.process!.wallMs()) });
      links.set(far, await far.link(site)).set(site, await site.link(far));
    }
    await this.#sleep(this.#pick([0, 20_000, 20_000]));
  }

  /** Clocks and links are right again, but only a majority runs, and the disks of hosts stay full. */
  async #healWithMajority(): Promise<void> {
    const { repairs, site } = this.#scene;
    this.journal.note('HEALING with a majority');
    const spare = site.isReplacing ? undefined : this.#pick(members(site));
    const mayBeOff =
      site.cores.every(({ node }) => node === undefined || node.membership.voters.length === 3) &&
      members(site).every(({ settings }) => site.truth.hasVoted(settings.name));
    for (const repair of [...repairs]) repair();
    repairs.clear();
    site.isShaky = false;
    for (const machine of [...site.cores, ...site.hosts]) machine.writesLeft = Number.POSITIVE_INFINITY;
    const { excuses } = this.journal;
    if (!mayBeOff || spare === undefined || site.busy > 0) return void excuses.note(majorityExcuses, 'noSpare');
    spare.stop();
    // An open connection would hide a certificate that is of no use.
    for (const core of members(site)) if (core !== spare && this.random.below(2) === 0) core.crash();
    const joined = () => site.hosts.filter((host) => host.isEnabled && site.truth.nameOf(host.key) === host.node);
    const knowsOthers = (host: SimHost) =>
      members(site).some((core) => core !== spare && host.file('client.env')?.includes(core.endpoint));
    const mustGetIn = (host: SimHost): boolean => {
      const excuse = host.copiedKey === host.key ? 'copy' : !knowsOthers(host) && 'onlySpareKnown';
      return !excuses.note(majorityExcuses, !isIn(site, host) && excuse);
    };
    await this.#until(async () => lockOuts(site, joined().filter(mustGetIn)));
  }

  async #healAll(): Promise<void> {
    const { site } = this.#scene;
    this.journal.note('HEALING all');
    for (const machine of [...members(site), ...site.hosts]) machine.isDiskFull = false;
    for (const core of members(site)) core.start();
    await this.#until(async () => (site.busy > 0 || site.isReplacing ? ['rule 1: a command does not end'] : []));
    await this.#sleep(6_000);
    // Autoscaling: an ephemeral machine may be gone for good.
    for (const host of site.hosts) {
      if (host.token?.terms.forgetAfterMs !== undefined && this.random.below(3) === 0) host.stop();
      else host.start();
    }
    await this.#until(() => this.#problems());
    const removed = site.hosts.filter(
      (host) => site.truth.forgotten.has(host.key!) && host.joined?.refusal !== undefined && whyOut(site, host),
    );
    if (removed.length === 0) return;
    const before = removed.map(({ knocks }) => knocks);
    const informed = removed.filter(knowsOfRemoval);
    await this.#sleep(30_000);
    // A host that the cluster no longer remembers asks a few times a minute, in case a restore brings it back.
    for (const [at, host] of removed.entries()) {
      const knocksMax = informed.includes(host) ? 1 : 30;
      demand(host.knocks - before[at]! <= knocksMax, () => `rule 2: ${host.label} was removed, but keeps knocking`);
    }
  }

  /** What is on the disks must be enough, also without --endpoints. */
  async #restartAll(): Promise<void> {
    const { site } = this.#scene;
    this.journal.note('HEALING restarts all');
    const were = site.hosts.filter((host) => isIn(site, host));
    const out = site.hosts.filter((host) => site.truth.forgotten.has(host.key!) && knowsOfRemoval(host));
    for (const host of were) host.isToldOfBalancer = false;
    for (const machine of [...members(site), ...site.hosts]) machine.crash(true);
    for (const host of site.hosts) host.registeredMs = Number.NEGATIVE_INFINITY;
    await this.#until(() => this.#problems());
    for (const host of out)
      demand(!isIn(site, host), () => `rule 2: ${host.label} was removed, and is back without a new token`);
  }

  async #problems(): Promise<string[]> {
    const { far, links, site } = this.#scene;
    const running = site.hosts.filter(({ isEnabled }) => isEnabled);
    const first = [...lockOuts(site, running), ...coreProblems(site)];
    if (first.length > 0) return first;
    const records = await site.records();
    const problems = await leftovers(site, records);
    for (const host of running) problems.push(...(await this.#patiently(hostProblems(site, host, records))));
    for (const core of members(site)) problems.push(...(await commandProblems(core, 'admin.env', 'root-cert.pem')));
    for (const [from, token] of links)
      problems.push(...(await linkProblems(from, from === site ? far! : site, token, from.truth.oldLinks)));
    return problems;
  }

  /** The process that makes a check may end during it. */
  #patiently(check: Promise<string[]>): Promise<string[]> {
    return Promise.race([
      check,
      new Promise<string[]>((resolve) => this.timeline.after(30_000, () => resolve(['a check did not end']))),
    ]);
  }

  async #until(problems: () => Promise<readonly string[]>): Promise<void> {
    for (const endMs = this.timeline.nowMs + healingMs; ;) {
      await this.#sleep(5_000);
      const found = await problems();
      if (found.length === 0) return;
      demand(this.timeline.nowMs < endMs, () => found.join('; '));
    }
  }
}

/** It has been told, and has got neither another token nor another name since. */
function knowsOfRemoval(host: SimHost): boolean {
  const state = stateOf(host);
  return state?.isRemoved === true && state.node === host.node && (host.token?.id ?? state.tokenId) === state.tokenId;
}
