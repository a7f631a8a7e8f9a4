// Disturbs machines and core, and ends each disturbance again. Each seed has its own selection.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import type { SimMember } from '../member.ts';
import type { DiskState } from './disk.ts';
import type { EdgeInvariants } from './invariants.ts';
import type { Machine, Site } from './machine.ts';
import { drawOverload } from './overload.ts';
import { leaseTtlMs } from './rules.ts';

const wallJumpMsMax = 3_600_000;
/** Shorter than anything notices, about a lease time, and longer. */
const durationsMs = [300, 2_500, 2_500, 15_000, 40_000];
const hostLossMs = 50_000;

type FaultyHost = Machine & { loseRegistrations(): void };

/** The invariants, as far as they must learn of faults. */
type Witness<Host> = Pick<EdgeInvariants, 'keeper' | 'look' | 'restored'> &
  Partial<Pick<EdgeInvariants, 'acls' | 'checksForgotten' | 'compacted' | 'syncs'>> & {
    expectRecovery?(host: Host): void;
  };

export interface EdgeFaultParts<Host> {
  readonly site: Site;
  readonly hosts: readonly Host[];
  readonly readers: readonly Machine[];
  readonly machines: readonly Machine[];
  readonly invariants: Witness<Host>;
  /** By name; undefined lets the seed choose. */
  readonly only: readonly string[] | undefined;
  /** The mean time between faults; undefined lets the seed choose. */
  readonly everyMs: number | undefined;
  /** Draws the time, kind and target of each fault, and nothing that depends on the state of the run. */
  readonly schedule: Random;
  /** Makes a change on this host, which the next fault may interrupt. */
  readonly provoke: (host: Host, random: Random) => void;
}

export class EdgeFaults<Host extends FaultyHost> {
  count = 0;
  readonly #parts: EdgeFaultParts<Host>;
  readonly #kinds: readonly [string, (machine: Machine, member: SimMember) => unknown][];
  /** Each ends a disturbance. */
  readonly #ends = new Set<() => void>();
  /** Waits for the next expiry of a lease. */
  #atExpiry: (() => void) | undefined;
  #isStopped = false;
  /** For the details of the latest fault. */
  #random = seededRandom(0);

  constructor(parts: EdgeFaultParts<Host>) {
    this.#parts = parts;
    const { site, hosts, invariants, machines, readers, schedule } = parts;
    const { core } = site;
    const all: Record<string, (machine: Machine, member: SimMember) => unknown> = {
      kill: (machine) => this.#interrupt(machine, () => machine.kill()),
      'power loss': (machine) => this.#interrupt(machine, () => machine.losePower()),
      'long loss of a host': () => {
        const host = hosts[this.#random.below(hosts.length)]!;
        host.losePower();
        this.#later(() => host.start(), hostLossMs);
      },
      SIGTERM: (machine) => this.#interrupt(machine, () => machine.stop('SIGTERM')),
      SIGINT: (machine) => this.#interrupt(machine, () => machine.stop('SIGINT')),
      pause: (machine) => this.#pause(machine),
      partition: (machine) => this.#cut([machine]),
      'partition of all agents': () => this.#cut(hosts),
      'long partition of agents': () => this.#expire(undefined),
      'refused calls': (machine) => this.#overload(this.#random.below(2) === 0 ? [machine] : machines, 'refused'),
      'slow calls': (machine) => this.#overload(this.#random.below(2) === 0 ? [machine] : machines, 'slow'),
      'change of keeper': () => this.#depose(),
      'change of keeper at an expiry': () => this.#expire(() => this.#depose()),
      'busy core at an expiry': () =>
        this.#expire(() => {
          const { keeper } = invariants;
          const isAlone = keeper !== undefined && this.#random.below(2) === 0;
          this.#overload(isAlone ? [keeper] : machines, this.#random.below(3) === 0 ? 'slow' : 'refused');
        }),
      'start of a reader at an expiry': () =>
        this.#expire(() => {
          if (this.#random.below(2) === 0) this.#depose();
          const reader = readers[this.#random.below(readers.length)]!;
          reader.kill();
          reader.start();
        }),
      'start of a reader without the core': () => {
        const reader = readers[this.#random.below(readers.length)]!;
        reader.kill();
        this.#cut([reader], leaseTtlMs);
        reader.start();
      },
      'full disk': (machine) => this.#spoil(machine, 'full'),
      'read-only disk': (machine) => this.#spoil(machine, 'readOnly'),
      'unreadable disk': (machine) => this.#spoil(machine, 'unreadable'),
      'damaged file': (machine) =>
        this.#interrupt(machine, () => {
          machine.kill();
          const file = machine.damageDisk();
          site.journal.note(`${machine.name} has a damaged ${file}`);
          if (file === 'checks.json') invariants.checksForgotten?.(machine);
        }),
      'deleted registrations': () => {
        const host = hosts[this.#random.below(hosts.length)]!;
        invariants.expectRecovery?.(host);
        host.kill();
        host.loseRegistrations();
        host.start();
      },
      'clock jump': (machine) => machine.jumpClock(Math.floor((2 * this.#random.next() - 1) * wallJumpMsMax)),
      compaction: () => {
        if (core.leader !== undefined) invariants.compacted?.();
        core.compact();
      },
      'power loss in the core': (_, member) => {
        member.end('powerLoss');
        this.#later(() => this.#startCore());
      },
      'pause in the core': (_, { process }) => {
        process?.pause();
        this.#later(() => process?.resume());
      },
      'partition in the core': (_, member) => {
        for (const { id } of core.members.filter((other) => other !== member)) {
          core.network.cut(id, member.id);
          core.network.cut(member.id, id);
        }
        this.#later(() => core.network.heal());
      },
      'outage of the sources': () => {
        invariants.syncs?.sources.setDown(true);
        this.#later(() => invariants.syncs?.sources.setDown(false));
      },
      'loss of the ACLs': () => {
        invariants.acls?.lose(this.#random.below(2) === 0 ? 'all' : 'mode');
        this.#later(() => void invariants.acls?.operator.restore());
      },
      'backup or restore of Consul': () => invariants.syncs?.sources.backUpOrRestore(),
      'backup or restore': () => (core.hasBackup ? this.#restore() : core.backUp()),
    };
    this.#kinds = Object.entries(all).filter(([name]) => parts.only?.includes(name) ?? schedule.below(5) < 2);
    if (this.#kinds.length > 0) this.#next(parts.everyMs ?? [3_000, 6_000, 15_000][schedule.below(3)]!);
  }

  stop(): void {
    this.#isStopped = true;
    this.#parts.site.journal.note('no more faults');
    for (const end of this.#ends) end();
  }

  /** The lease of an agent has just expired in the store. Nobody else knows yet. */
  expired(): void {
    const { invariants, site } = this.#parts;
    const task = this.#atExpiry;
    this.#atExpiry = undefined;
    if (task === undefined) return;
    // Before the keeper hears of it, or while it decides.
    site.timeline.after(this.#random.below(2) * this.#random.next() * 30, () => {
      if (this.#isStopped) return;
      task();
      invariants.look();
    });
  }

  #next(everyMs: number): void {
    const { machines, schedule, site } = this.#parts;
    const { core, journal, timeline } = site;
    timeline.after(2 * schedule.next() * everyMs, () => {
      if (this.#isStopped) return;
      const [name, inject] = this.#kinds[schedule.below(this.#kinds.length)]!;
      const machine = machines[schedule.below(machines.length)]!;
      const member = core.members[schedule.below(core.size)]!;
      this.#random = seededRandom(schedule.below(2 ** 31));
      journal.note(`FAULT ${name} (${machine.name}, ${member.name})`);
      this.count++;
      void inject(machine, member);
      this.#parts.invariants.look();
      this.#next(everyMs);
    });
  }

  #later(task: () => void, delayMs?: number): void {
    const { timeline } = this.#parts.site;
    const end = (): void => {
      if (this.#ends.delete(end)) task();
    };
    this.#ends.add(end);
    timeline.after(
      this.#isStopped ? 0 : (delayMs ?? this.#random.next() * durationsMs[this.#random.below(durationsMs.length)]!),
      end,
    );
  }

  /** Ends a process, often in the middle of a change, and starts the next one later. */
  #interrupt(machine: Machine, end: () => unknown): void {
    const { hosts, provoke, site } = this.#parts;
    const host = hosts.find((each) => each === machine);
    if (host !== undefined && this.#random.below(2) === 0) provoke(host, this.#random);
    site.timeline.after(this.#random.next() * 30, () => void this.#restart(machine, end));
  }

  async #restart(machine: Machine, end: () => unknown): Promise<void> {
    const ending = end();
    this.#parts.invariants.look();
    await ending;
    this.#later(() => machine.start());
  }

  /** Cuts off some agents for longer than a lease time, and runs `task` at the first expiry. */
  #expire(task: (() => void) | undefined): void {
    const { hosts } = this.#parts;
    const spared = hosts[this.#random.below(2 * hosts.length)];
    const silent = hosts.filter((host) => host !== spared);
    this.#cut(silent, leaseTtlMs * (1 + this.#random.next()));
    this.#atExpiry = task;
  }

  #depose(): void {
    const { invariants, site } = this.#parts;
    const { keeper } = invariants;
    if (keeper === undefined) return;
    const way = (['kill', 'stop', 'pause', 'cut off'] as const)[this.#random.below(4)];
    site.journal.note(`FAULT ${way} the keeper (${keeper.name})`);
    if (way === 'pause') this.#pause(keeper);
    else if (way === 'cut off') this.#cut([keeper]);
    else void this.#restart(keeper, () => (way === 'kill' ? keeper.kill() : keeper.stop('SIGTERM')));
  }

  #overload(machines: readonly Machine[], kind: 'refused' | 'slow'): void {
    const { journal } = this.#parts.site;
    const overload = drawOverload(kind, this.#random);
    const names = machines.map(({ name }) => name);
    journal.note(`FAULT ${JSON.stringify(overload)} for ${names}`);
    for (const machine of machines) machine.overload = overload;
    this.#later(() => {
      journal.note(`the overload for ${names} ends`);
      for (const machine of machines) if (machine.overload === overload) machine.overload = undefined;
    });
  }

  #pause(machine: Machine): void {
    const { process } = machine;
    if (!machine.isServing) return;
    process?.pause();
    this.#later(() => process?.resume());
  }

  #cut(machines: readonly Machine[], forMs?: number): void {
    this.#parts.site.journal.note(`the partition of ${machines.map(({ name }) => name)} begins`);
    for (const { link } of machines) link.pause();
    this.#later(() => {
      this.#parts.site.journal.note(`the partition of ${machines.map(({ name }) => name)} ends`);
      for (const { link } of machines) link.resume();
    }, forMs);
  }

  #spoil(machine: Machine, state: DiskState): void {
    const { hosts, provoke, site } = this.#parts;
    machine.disk.state = state;
    const host = hosts.find((each) => each === machine);
    if (host !== undefined) provoke(host, this.#random);
    this.#later(() => {
      site.journal.note(`${machine.name} has a sound disk`);
      machine.disk.state = 'sound';
    });
  }

  async #restore(): Promise<void> {
    const { invariants, site } = this.#parts;
    invariants.restored();
    await site.core.restore();
    this.#later(() => this.#startCore());
  }

  #startCore(): void {
    for (const member of this.#parts.site.core.members) if (member.process?.isAlive !== true) member.start();
  }
}
