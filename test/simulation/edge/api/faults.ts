// Disturbs hosts, their paths and the core, and notes which promises each disturbance suspends. In one
// run of three, only one member at a time is lost, or the leader for a moment, so that no job may stop.

import { type Random, seededRandom } from '../../../../common/runtime/random.ts';
import type { SimMember } from '../../member.ts';
import { drawOverload } from '../overload.ts';
import type { AgedReads } from './aged-reads.ts';
import type { ApiHost } from './api-host.ts';
import type { JobInvariants } from './job-invariants.ts';
import type { Jobs } from './jobs.ts';
import { noticeMs } from './rules.ts';
import { pick, type World } from './world.ts';

/** Shorter than anything notices, about the time of a wait, and longer than a session with its lock delay. */
const durationsMs = [1_000, 6_000, 14_000, 30_000, 60_000];
/** A member that is lost sooner after another one counts as the second of two. */
const memberRestMs = 8_000;
/** A service manager that keeps the port starts the next process within this time. */
const restartMs = 3_000;
/** With the election after it, this is less than the 7 s for which a host waits for a leader. */
const briefOutageMs = 3_000;
const wallJumpMsMax = 3_600_000;
const memberLosses = ['kill', 'stop', 'pause', 'partition', 'vanish', 'silent path', 'refused path', 'hang'] as const;
const mildFaults = ['lost leader', 'lost leader', 'lost member', 'brief outage', 'hanging disk', 'end on purpose'];

type MemberLoss = (typeof memberLosses)[number];
type Undo = () => void;

export interface ApiFaultParts {
  readonly world: World;
  readonly jobs: Jobs;
  readonly reads: AgedReads;
  readonly invariants: JobInvariants;
  /** By name; undefined lets the seed choose. */
  readonly only: readonly string[] | undefined;
  /** Draws the time and kind of each fault, and nothing that depends on the state of the run. */
  readonly schedule: Random;
}

export class ApiFaults {
  count = 0;
  readonly #parts: ApiFaultParts;
  readonly #kinds: Readonly<Record<string, (host: ApiHost) => unknown>>;
  /** Each ends a disturbance. */
  readonly #ends = new Set<Undo>();
  /** Hosts and members whose process a fault has ended or paused. */
  readonly #taken = new Set<ApiHost | SimMember>();
  /** How many faults cut each member from the others. */
  readonly #partitions = new Map<SimMember, number>();
  #isStopped = false;
  /** For the details of the latest fault. */
  #random = seededRandom(0);

  constructor(parts: ApiFaultParts) {
    this.#parts = parts;
    const { only, schedule, world } = parts;
    const { core } = world;
    this.#kinds = {
      'silent host': (host) => this.#cut(host, 'silences'),
      'refused host': (host) => this.#cut(host, 'refusals'),
      'flapping host': (host) => this.#flap(host, pick(this.#random, ['silences', 'refusals'] as const), 4),
      'host with a minority': (host) => this.#strand(host),
      'lost leader': () => this.#loseOne(core.leader),
      'lost member': () => this.#loseOne(pick(this.#random, core.members)),
      'lost majority': () => this.#loseMajority(pick(this.#random, core.members)),
      'brief outage': () => this.#interruptCore(),
      'hanging disk': () => this.#hangFollower(),
      'slow disk': () => this.#slowDown(pick(this.#random, core.members)),
      'lagging survivor': () => this.#leaveLagging(),
      'refused calls': (host) => this.#overload(host, 'refused'),
      'slow calls': (host) => this.#overload(host, 'slow'),
      kill: (host) => this.#restart(host, () => host.kill()),
      'power loss': (host) => this.#restart(host, () => host.losePower()),
      SIGTERM: (host) => this.#restart(host, () => host.stop('SIGTERM')),
      SIGINT: (host) => this.#restart(host, () => host.stop('SIGINT')),
      'restart of a cut-off host': (host) => this.#restartCutOff(host),
      pause: (host) => this.#pause(host),
      'clock jump': (host) => host.jumpClock(Math.floor((2 * this.#random.next() - 1) * wallJumpMsMax)),
      compaction: () => core.compact(),
      'end on purpose': () => this.#endJob(false),
      'end on purpose of a cut-off job': () => this.#endJob(true),
    };
    const isMild = only?.every((name) => mildFaults.includes(name)) ?? (schedule.below(3) === 0 && core.size > 1);
    const chosen = ['silent host', 'end on purpose', ...Object.keys(this.#kinds).filter(() => schedule.below(5) < 2)];
    this.#next(only ?? (isMild ? mildFaults : chosen), isMild ? undefined : pick(schedule, [4_000, 8_000, 15_000]));
  }

  stop(): void {
    this.#isStopped = true;
    this.#parts.world.journal.note('no more faults');
    for (const end of this.#ends) end();
  }

  /** Without `everyMs`, the next fault waits until the core has rested. */
  #next(names: readonly string[], everyMs: number | undefined): void {
    const { invariants, schedule, world } = this.#parts;
    world.timeline.after(2 * schedule.next() * (everyMs ?? 2_000), () => {
      if (this.#isStopped) return;
      const name = pick(schedule, names);
      this.#random = seededRandom(schedule.below(2 ** 31));
      if (everyMs !== undefined || world.core.trouble.calmMs > memberRestMs) {
        const host = pick(this.#random, [...world.hosts, ...[...invariants.running.keys()].map((job) => job.host)]);
        world.journal.note(`FAULT ${name} (${host.name})`);
        this.count++;
        void this.#kinds[name]!(host);
      }
      this.#next(names, everyMs);
    });
  }

  #duration(): number {
    return pick(this.#random, durationsMs) * (0.5 + this.#random.next() / 2);
  }

  #later(what: string, undos: readonly Undo[], forMs: number): void {
    const { journal, timeline } = this.#parts.world;
    const end = (): void => {
      if (!this.#ends.delete(end)) return;
      journal.note(`FAULT ends: ${what}`);
      for (const undo of undos) undo();
    };
    this.#ends.add(end);
    timeline.after(this.#isStopped ? 0 : forMs, end);
  }

  // ---- hosts

  /** Notes that the host has no majority, until the result is called. */
  #isolate(host: ApiHost): Undo {
    const { timeline } = this.#parts.world;
    const sinceMs = timeline.nowMs;
    this.#parts.reads.question(host);
    const timer = timeline.after(noticeMs, () => host.checkWaits(sinceMs));
    return all([host.trouble.begin(), host.isolation.begin(), () => timer.cancel()]);
  }

  #changeWithout(host?: ApiHost): void {
    const { reads, world } = this.#parts;
    reads.changeAll(world.hosts.filter((other) => other !== host));
  }

  #cut(host: ApiHost, how: 'silences' | 'refusals'): void {
    this.#changeWithout(host);
    const blocks = this.#parts.world.core.members.map(({ name }) => host.block(name, how));
    this.#later(`the cut of ${host.name}`, [...blocks, this.#isolate(host)], this.#duration());
  }

  /** Between the cuts, some calls get through and others do not. */
  #flap(host: ApiHost, how: 'silences' | 'refusals', cuts: number): void {
    if (cuts === 0 || this.#isStopped) return;
    const { core, timeline } = this.#parts.world;
    const blocks = core.members.map(({ name }) => host.block(name, how));
    const gapMs = this.#random.next() * pick(this.#random, [30, 1_000]);
    const again = (): void => void timeline.after(gapMs, () => this.#flap(host, how, cuts - 1));
    const undos = [...blocks, host.trouble.begin(), host.isolation.begin(), again];
    this.#later(`a cut of ${host.name}`, undos, 3_000 + this.#random.below(6_000));
  }

  /** The host reaches only one member, which reaches no other. */
  #strand(host: ApiHost): void {
    const { core } = this.#parts.world;
    if (core.size === 1) return;
    this.#changeWithout(host);
    const kept = (this.#random.below(2) === 0 ? core.leader : undefined) ?? pick(this.#random, core.members);
    const blocks = core.members.filter((it) => it !== kept).map(({ name }) => host.block(name, 'silences'));
    const undos = [...blocks, this.#isolate(host), this.#lose(kept, 'partition')];
    this.#later(`the minority of ${host.name} and ${kept.name}`, undos, this.#duration());
  }

  #overload(host: ApiHost, kind: 'refused' | 'slow'): void {
    if (host.overload !== undefined) return;
    host.overload = drawOverload(kind, this.#random);
    this.#parts.world.journal.note(`FAULT ${JSON.stringify(host.overload)}`);
    const undo = (): void => {
      host.overload = undefined;
    };
    this.#later(`the overload of ${host.name}`, [undo, host.trouble.begin()], this.#duration());
  }

  async #restart(host: ApiHost, end: () => unknown): Promise<void> {
    if (this.#taken.has(host) || !host.isServing) return;
    this.#taken.add(host);
    const [longMs, shortMs] = [this.#duration(), this.#random.next() * restartMs];
    const troubled = host.trouble.begin();
    await end();
    const forMs = host.port.isKept && host.hasPower ? shortMs : longMs;
    this.#later(`the absence of ${host.name}`, [() => host.start(), () => this.#taken.delete(host), troubled], forMs);
  }

  /** The next process does not know for how long the last one has been without the cluster. */
  #restartCutOff(host: ApiHost): void {
    const end = pick(this.#random, [() => host.kill(), () => host.stop('SIGTERM')]);
    this.#cut(host, pick(this.#random, ['silences', 'refusals'] as const));
    this.#later(`the last moments of ${host.name}`, [() => void this.#restart(host, end)], this.#random.below(10_000));
  }

  #pause(host: ApiHost): void {
    if (this.#taken.has(host) || !host.isServing) return;
    this.#taken.add(host);
    host.process!.pause();
    this.#changeWithout(host);
    this.#parts.reads.question(host);
    const undos = [
      () => host.process!.resume(),
      () => this.#taken.delete(host),
      host.trouble.begin(),
      host.freeze.begin(),
    ];
    this.#later(`the pause of ${host.name}`, undos, this.#duration());
  }

  #endJob(isCutOff: boolean): void {
    const { invariants, jobs, world } = this.#parts;
    const running = [...invariants.running.keys()];
    if (running.length === 0) return;
    const job = pick(this.#random, running);
    if (isCutOff) this.#cut(job.host, pick(this.#random, ['silences', 'refusals'] as const));
    void jobs.endOnPurpose(
      job,
      pick(
        this.#random,
        world.hosts.filter((host) => !isCutOff || host !== job.host),
      ),
    );
  }

  // ---- the core

  #loseOne(member: SimMember | undefined): void {
    if (member === undefined) return;
    const undo = this.#lose(member, pick(this.#random, memberLosses));
    this.#later(`the loss of ${member.name}`, [undo], Math.min(this.#duration(), 20_000));
  }

  #loseMajority(survivor: SimMember): void {
    const { core, hosts } = this.#parts.world;
    const lost = core.members.filter((member) => member !== survivor || core.size === 1);
    if (lost.some((member) => this.#taken.has(member))) return;
    const losses = lost.map((member) => this.#lose(member, pick(this.#random, ['kill', 'pause', 'vanish'] as const)));
    this.#later('the loss of the majority', [...losses, ...hosts.map((host) => this.#isolate(host))], this.#duration());
  }

  #interruptCore(): void {
    const { members } = this.#parts.world.core;
    const how = pick(this.#random, ['kill', 'pause', 'partition'] as const);
    const undos = [this.#disturbCore(), ...members.map((member) => this.#disable(member, how))];
    this.#later('the brief outage', undos, this.#random.next() * briefOutageMs);
  }

  /** The member still renews leases through the leader, while its watches stand still. */
  #hangFollower(): void {
    const { core, hosts } = this.#parts.world;
    if (core.size === 1) return;
    const member = pick(
      this.#random,
      core.members.filter((it) => it !== core.leader),
    );
    this.#changeWithout();
    this.#parts.reads.question(pick(this.#random, hosts));
    this.#later(`the hang of ${member.name}`, [this.#lose(member, 'hang')], 5_000 + this.#random.below(35_000));
  }

  /** The member has a leader, but lags. If it is the leader, everything may wait for it. */
  #slowDown(member: SimMember): void {
    const { core, hosts, journal } = this.#parts.world;
    if (member.isDiskSlow) return;
    journal.note(`FAULT slow disk of ${member.name}${member === core.leader ? ', the leader' : ''}`);
    member.isDiskSlow = true;
    this.#changeWithout();
    const undo = (): void => {
      member.isDiskSlow = false;
    };
    const troubles = [core, ...hosts].map(({ trouble }) => trouble.begin());
    this.#later(`the slow disk of ${member.name}`, [undo, ...troubles], this.#duration());
  }

  /** A member misses changes for a while, and returns when nobody is left to bring it up to date. */
  #leaveLagging(): void {
    const { core } = this.#parts.world;
    const member = pick(this.#random, core.members);
    const undo = this.#lose(member, pick(this.#random, ['kill', 'pause', 'partition'] as const));
    this.#changeWithout();
    const loseOthers = (): void => void (this.#isStopped || this.#loseMajority(member));
    this.#later(`the lag of ${member.name}`, [loseOthers, undo], 5_000 + this.#random.below(20_000));
  }

  /** Jobs must survive this, unless it is the only member or the core has not rested. */
  #lose(member: SimMember, how: MemberLoss): Undo {
    return all([this.#disturbCore(this.#parts.world.core.size === 1), this.#disable(member, how)]);
  }

  #disturbCore(mayStopJobs = false): Undo {
    const { core, hosts } = this.#parts.world;
    const troubled = mayStopJobs || core.trouble.calmMs <= memberRestMs ? [core, ...hosts] : [core];
    return all(troubled.map(({ trouble }) => trouble.begin()));
  }

  #disable(member: SimMember, how: MemberLoss): Undo {
    const { core, hosts, journal } = this.#parts.world;
    journal.note(`FAULT ${how} of ${member.name}${member === core.leader ? ', the leader' : ''}`);
    const undos: Undo[] = [];
    const block = (way: 'silences' | 'refusals'): Undo[] => hosts.map((host) => host.block(member.name, way));
    if (how === 'vanish' || how === 'partition') undos.push(this.#partition(member));
    if (how === 'vanish' || how === 'silent path') undos.push(...block('silences'));
    if (how === 'hang') undos.push(member.logDevice.hang());
    if (how === 'refused path') undos.push(...block('refusals'));
    if (how === 'kill' || how === 'stop' || how === 'pause') undos.push(this.#halt(member, how));
    return all(undos);
  }

  #halt(member: SimMember, how: 'kill' | 'stop' | 'pause'): Undo {
    if (this.#taken.has(member)) return () => {};
    this.#taken.add(member);
    if (how === 'kill') member.end('powerLoss');
    else if (how === 'stop') member.stop();
    else member.process!.pause();
    return () => {
      this.#taken.delete(member);
      if (how === 'pause') return member.process!.resume();
      member.end('kill');
      member.start();
    };
  }

  #partition(member: SimMember): Undo {
    const { members, network } = this.#parts.world.core;
    const change = (by: number): void => {
      this.#partitions.set(member, (this.#partitions.get(member) ?? 0) + by);
      for (const other of members.filter((it) => it !== member)) {
        const act = this.#partitions.get(member) || this.#partitions.get(other) ? 'cut' : 'mend';
        network[act](member.id, other.id);
        network[act](other.id, member.id);
      }
    };
    change(1);
    return () => change(-1);
  }
}

function all(undos: readonly Undo[]): Undo {
  return () => {
    for (const undo of undos) undo();
  };
}
