// Disturbs machines and core, and ends each disturbance again. Each seed has its own selection.

import type { SimMember } from '../member.ts';
import type { DiskState } from './disk.ts';
import type { SimHost } from './host.ts';
import type { EdgeInvariants } from './invariants.ts';
import type { Machine, Site } from './machine.ts';

const wallJumpMsMax = 3_600_000;
/** Shorter than anything notices, about a lease time, and longer. */
const durationsMs = [300, 2_500, 2_500, 15_000, 40_000];
const hostLossMs = 50_000;

export interface EdgeFaultParts {
  readonly site: Site;
  readonly hosts: readonly SimHost[];
  readonly machines: readonly Machine[];
  readonly invariants: EdgeInvariants;
  /** By name; undefined lets the seed choose. */
  readonly only: readonly string[] | undefined;
  /** Makes a change on this host, which the next fault may interrupt. */
  readonly provoke: (host: SimHost) => void;
}

export class EdgeFaults {
  count = 0;
  readonly #parts: EdgeFaultParts;
  readonly #kinds: readonly [string, (machine: Machine, member: SimMember) => unknown][];
  /** Each ends a disturbance. */
  readonly #ends = new Set<() => void>();
  #isStopped = false;

  constructor(parts: EdgeFaultParts) {
    this.#parts = parts;
    const { site, hosts, invariants } = parts;
    const { core, random } = site;
    const all: Record<string, (machine: Machine, member: SimMember) => unknown> = {
      kill: (machine) => this.#interrupt(machine, () => machine.kill()),
      'power loss': (machine) => this.#interrupt(machine, () => machine.losePower()),
      'long loss of a host': () => {
        const host = hosts[random.below(hosts.length)]!;
        host.losePower();
        this.#later(() => host.start(), hostLossMs);
      },
      SIGTERM: (machine) => this.#interrupt(machine, () => machine.stop('SIGTERM')),
      SIGINT: (machine) => this.#interrupt(machine, () => machine.stop('SIGINT')),
      pause: (machine) => this.#pause(machine),
      partition: (machine) => this.#cut([machine]),
      'partition of all agents': () => this.#cut(hosts),
      'full disk': (machine) => this.#spoil(machine, 'full'),
      'read-only disk': (machine) => this.#spoil(machine, 'readOnly'),
      'unreadable disk': (machine) => this.#spoil(machine, 'unreadable'),
      'damaged file': (machine) =>
        this.#interrupt(machine, () => {
          machine.kill();
          const file = machine.damageDisk();
          site.journal.note(`${machine.name} has a damaged ${file}`);
          if (file === 'checks.json') invariants.checksForgotten(machine);
        }),
      'deleted registrations': () => {
        const host = hosts[random.below(hosts.length)]!;
        invariants.expectRecovery(host);
        host.kill();
        host.loseRegistrations();
        host.start();
      },
      'clock jump': (machine) => machine.jumpClock(Math.floor((2 * random.next() - 1) * wallJumpMsMax)),
      compaction: () => {
        invariants.compactions.note();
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
      'backup or restore': () => (core.hasBackup ? this.#restore() : core.backUp()),
    };
    this.#kinds = Object.entries(all).filter(([name]) => parts.only?.includes(name) ?? random.below(2) === 0);
    if (this.#kinds.length > 0) this.#next([3_000, 6_000, 15_000][random.below(3)]!);
  }

  stop(): void {
    this.#isStopped = true;
    this.#parts.site.journal.note('no more faults');
    for (const end of this.#ends) end();
  }

  #next(everyMs: number): void {
    const { machines, site } = this.#parts;
    const { core, journal, random, timeline } = site;
    timeline.after(2 * random.next() * everyMs, () => {
      if (this.#isStopped) return;
      const [name, inject] = this.#kinds[random.below(this.#kinds.length)]!;
      const machine = machines[random.below(machines.length)]!;
      const member = core.members[random.below(core.size)]!;
      journal.note(`FAULT ${name} (${machine.name}, ${member.name})`);
      this.count++;
      void inject(machine, member);
      this.#parts.invariants.look();
      this.#next(everyMs);
    });
  }

  #later(task: () => void, delayMs?: number): void {
    const { random, timeline } = this.#parts.site;
    const end = (): void => {
      if (this.#ends.delete(end)) task();
    };
    this.#ends.add(end);
    timeline.after(
      this.#isStopped ? 0 : (delayMs ?? random.next() * durationsMs[random.below(durationsMs.length)]!),
      end,
    );
  }

  /** Ends a process, often in the middle of a change, and starts the next one later. */
  #interrupt(machine: Machine, end: () => unknown): void {
    const { hosts, invariants, provoke, site } = this.#parts;
    const host = hosts.find((each) => each === machine);
    if (host !== undefined && site.random.below(2) === 0) provoke(host);
    site.timeline.after(site.random.next() * 30, async () => {
      const ending = end();
      invariants.look();
      await ending;
      this.#later(() => machine.start());
    });
  }

  #pause(machine: Machine): void {
    const { process } = machine;
    if (!machine.isServing) return;
    process?.pause();
    this.#later(() => process?.resume());
  }

  #cut(machines: readonly Machine[]): void {
    for (const { link } of machines) link.pause();
    this.#later(() => {
      this.#parts.site.journal.note(`the partition of ${machines.map(({ name }) => name)} ends`);
      for (const { link } of machines) link.resume();
    });
  }

  #spoil(machine: Machine, state: DiskState): void {
    const { hosts, provoke, site } = this.#parts;
    machine.disk.state = state;
    const host = hosts.find((each) => each === machine);
    if (host !== undefined) provoke(host);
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
