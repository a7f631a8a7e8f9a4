// A machine at the edge: a disk, a link to the core, a wall clock, and one process after the other
// with the real cluster client. Subclasses say which role the process runs.

import { type ClientOptions, type ClusterClient, createClient } from '../../../common/client/cluster-client.ts';
import type { Logger } from '../../../common/log.ts';
import type { Disk } from '../../../common/runtime/disk/disk.ts';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { defaultClientTls } from '../../../common/tls/client-tls.ts';
import type { Probes } from '../../../registry/keeper/probe-queue.ts';
import { withFormatGuard } from '../../../registry/records/format-guard.ts';
import { type Journal, JournalLogger } from '../journal.ts';
import { SimProcess } from '../process.ts';
import type { Timeline } from '../timeline.ts';
import type { EdgeCore } from './core.ts';
import { SimDisk } from './disk.ts';
import { BusyConnection, type BusyConnectionOptions, type Overload } from './overload.ts';
import { Trouble } from './trouble.ts';

/** Shared by all machines of one cluster. */
export interface Site {
  readonly timeline: Timeline;
  readonly journal: Journal;
  /** For delays, disks and processes. Faults and changes have streams of their own. */
  readonly random: Random;
  readonly core: EdgeCore;
  /** Whether its policies name another site. */
  readonly hasFallback: boolean;
  /** Whether an operator sets traffic rules. */
  readonly hasRules?: boolean;
  /** Whether a service accepts connections. */
  readonly isListening: (address: string, port: number) => boolean;
}

/** What a role gets from its machine. */
export interface Life {
  readonly clock: SimProcess;
  readonly random: Random;
  readonly log: Logger;
  readonly disk: Disk;
}

export type Signal = 'SIGTERM' | 'SIGINT';

export abstract class Machine {
  readonly name: string;
  readonly disk: SimDisk;
  /** Paused while the machine is cut off from the core: messages wait, as with TCP. */
  readonly link: SimProcess;
  readonly trouble: Trouble;
  process: SimProcess | undefined;
  /** What a busy core does to its calls. */
  overload: Overload | undefined;
  protected readonly site: Site;
  /** Undefined while the role starts or stops. */
  #stop: ((signal: Signal) => Promise<unknown>) | undefined;
  /** When its latest process began. */
  startedMs = 0;
  #wallErrorMs = 0;

  constructor(name: string, site: Site) {
    this.name = name;
    this.site = site;
    this.disk = new SimDisk(site.timeline, site.random);
    this.link = new SimProcess({ timeline: site.timeline, rate: 1, originMs: 0 });
    this.trouble = new Trouble(site.timeline);
  }

  /** Starts the role. Resolves with the function that stops it. */
  protected abstract open(life: Life): Promise<(signal: Signal) => Promise<unknown>>;

  /** Whether its latest process takes itself for the keeper. */
  get isKeeper(): boolean {
    return false;
  }

  get isServing(): boolean {
    return this.#stop !== undefined && this.process?.isPaused === false;
  }

  get isWhole(): boolean {
    return this.isServing && !this.link.isPaused && this.overload === undefined;
  }

  /** Does nothing while a process runs. */
  start(): void {
    if (this.process !== undefined) return;
    const { journal, random, timeline } = this.site;
    const clock = new SimProcess({ timeline, rate: 1, originMs: random.below(1_000_000) });
    clock.wallErrorMs = this.#wallErrorMs;
    this.process = clock;
    this.startedMs = timeline.nowMs;
    journal.note(`${this.name} starts`);
    const log = new JournalLogger(journal, this.name);
    void this.open({ clock, log, random: seededRandom(random.below(2 ** 31)), disk: this.disk.of(clock) }).then(
      (stop) => {
        if (clock.isAlive) this.#stop = stop;
      },
    );
  }

  /** Resolves when the process has ended by itself; never if it is killed before. */
  async stop(signal: Signal): Promise<void> {
    const stop = this.#stop;
    if (stop === undefined || !this.isServing) return;
    const { process } = this;
    this.#stop = undefined;
    await stop(signal);
    if (this.process === process) this.kill();
  }

  kill(): void {
    this.site.journal.note(`${this.name} ends`);
    this.trouble.note();
    this.process?.die();
    this.process = undefined;
    this.#stop = undefined;
  }

  losePower(): void {
    this.kill();
    this.disk.losePower();
  }

  /** While no process runs. */
  damageDisk(): string {
    return this.disk.damage();
  }

  jumpClock(byMs: number): void {
    this.#wallErrorMs += byMs;
    if (this.process !== undefined) this.process.wallErrorMs = this.#wallErrorMs;
  }

  protected get endpoints(): string[] {
    return Array.from({ length: this.site.core.size }, (_, index) => `http://m${index + 1}:2379`);
  }

  protected connect(life: Life, more: Partial<ClientOptions> = {}): ClusterClient {
    const { core, random, timeline } = this.site;
    const client = createClient({
      ...life,
      ...more,
      endpoints: this.endpoints,
      follow: true,
      // The shared default would keep every killed client, and its world, in memory.
      tls: { ...defaultClientTls, follow: () => () => {} },
      dial: ({ host }) => {
        const member = core.members.find(({ name }) => name === host);
        const way = { caller: core.caller, proxy: life.clock, link: this.link, overload: () => this.overload };
        return this.dial({ ...way, timeline, random, member });
      },
    });
    return withFormatGuard(client, life);
  }

  protected dial(options: BusyConnectionOptions): BusyConnection {
    return new BusyConnection(options);
  }

  /** A keeper reaches all services and members that run, also those of hosts that are cut off. */
  protected probes({ clock }: Life): Probes {
    const { core, isListening } = this.site;
    const accepts = (host: string, port: number): boolean =>
      core.members.find(({ name }) => name === host)?.isRunning ?? isListening(host, port);
    return {
      reach: (host, port) =>
        new Promise((settle) => clock.after(2, () => settle(accepts(host, port) ? 'alive' : 'dead'))),
      failsCheck: async () => false,
    };
  }
}
