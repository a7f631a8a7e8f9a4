// A machine whose agent serves the HTTP API to the programs beside it. Its path to each member can
// fall silent or refuse packets. It checks that requests succeed in calm times, and that waits end.

import { SimProcess } from '../../process.ts';
import { type Life, Machine, type Site } from '../machine.ts';
import type { BusyConnection, BusyConnectionOptions } from '../overload.ts';
import { Trouble } from '../trouble.ts';
import { failureExcuses, waitExcuses } from './excuses.ts';
import { type HostSettings, startHost } from './host-process.ts';
import { MemoryPort, type Reply, type Request } from './memory-port.ts';
import { apiRules, type Judge, recoveryMs } from './rules.ts';

const loopbackMs = 0.1;
const currentRead = /^(kv|session)\/(?!.*stale)/;

export interface ApiHostOptions {
  readonly site: Site;
  readonly judge: Judge;
  readonly settings: HostSettings;
  readonly isPortKept: boolean;
}

/** The way to one member. Several faults may block it at the same time. */
interface Path {
  readonly link: SimProcess;
  readonly connections: Set<BusyConnection>;
  silences: number;
  refusals: number;
}

export class ApiHost extends Machine {
  readonly port: MemoryPort;
  /** Its process is paused, so clients get neither answers nor errors. */
  readonly freeze = new Trouble(this.site.timeline);
  /** It cannot reach a majority at all. `trouble` has these times too, and all others that may stop a job. */
  readonly isolation = new Trouble(this.site.timeline);
  /** It has restarted without a majority, while requests waited at its kept port. */
  readonly blindRestart = new Trouble(this.site.timeline);
  readonly settings: HostSettings;
  /** The programs on this machine. They end when it loses power. */
  readonly onPowerLoss = new Set<() => void>();
  hasPower = true;
  requests = 0;
  readonly #options: ApiHostOptions;
  readonly #address: string;
  readonly #paths = new Map<string, Path>();
  /** Reads of keys and sessions without `?stale` that have no answer yet. */
  readonly #reads = new Set<{ readonly path: string; readonly sinceMs: number }>();

  constructor(number: number, options: ApiHostOptions) {
    super(`host-${number}`, options.site);
    const { core, timeline } = options.site;
    this.#options = options;
    this.settings = options.settings;
    this.#address = `10.0.0.${number}`;
    this.port = new MemoryPort(options.isPortKept);
    for (const { name } of core.members) {
      const link = new SimProcess({ timeline, rate: 1, originMs: 0 });
      this.#paths.set(name, { link, connections: new Set(), silences: 0, refusals: 0 });
    }
  }

  /** Whether neither this host nor any member has been disturbed for a while. */
  get isCalm(): boolean {
    return Math.min(this.trouble.calmMs, this.site.core.trouble.calmMs) > recoveryMs;
  }

  /** Never rejects. An object is sent as JSON. */
  ask(method: Request['method'], path: string, content?: string | object): Promise<Reply> {
    const { journal, timeline } = this.site;
    const body = typeof content === 'object' ? JSON.stringify(content) : content;
    const read = { path, sinceMs: timeline.nowMs };
    const wasCalm = this.isCalm;
    if (method === 'GET' && currentRead.test(path)) this.#reads.add(read);
    this.requests++;
    return new Promise((resolve) => {
      const done = (reply: Reply): void => {
        const { index, status, text } = reply;
        const line = `${this.name} ${method} ${path} of ${read.sinceMs.toFixed(0)}: ${status} @${index} ${text.slice(0, 100)}`;
        journal.note(line);
        this.#reads.delete(read);
        // Consul also answers a lock with an ended session with 500.
        const hasFailed = status === 0 || (status >= 500 && !text.includes('the lock was not changed'));
        const isCalmThroughout = wasCalm && this.trouble.calmMs > timeline.nowMs - read.sinceMs;
        const isCoreCalm = this.site.core.trouble.calmMs > timeline.nowMs - read.sinceMs;
        const isDisturbed = !isCalmThroughout || !isCoreCalm;
        const isExcused = journal.excuses.note(failureExcuses, hasFailed && isDisturbed && 'disturbed');
        this.#options.judge(apiRules.answers, !hasFailed || isExcused, () => line);
        resolve(reply);
      };
      timeline.after(loopbackMs, () => this.port.send({ method, path, body }, done));
    });
  }

  /** The host has been without a majority since `sinceMs`, for long enough to know. */
  checkWaits(sinceMs: number): void {
    const { journal, timeline } = this.site;
    const open = [...this.#reads].find((read) => read.sinceMs <= sinceMs);
    const wasAway = Math.min(this.freeze.calmMs, this.blindRestart.calmMs) < timeline.nowMs - sinceMs;
    if (journal.excuses.note(waitExcuses, open !== undefined && wasAway && 'frozenOrRestarted')) return;
    this.#options.judge(apiRules.waits, open === undefined, () => `${this.name} has not answered ${open!.path}`);
  }

  /** Blocks the path to a member, until the result is called. Silent packets arrive late, as with TCP. */
  block(member: string, how: 'silences' | 'refusals'): () => void {
    const path = this.#paths.get(member)!;
    path[how]++;
    if (how === 'silences') path.link.pause();
    else for (const connection of path.connections) connection.reset();
    return () => {
      path[how]--;
      if (path.silences === 0) path.link.resume();
    };
  }

  override kill(): void {
    super.kill();
    if (this.port.isKept && this.isolation.calmMs === 0) this.blindRestart.note();
    this.port.reset();
  }

  override losePower(): void {
    this.hasPower = false;
    for (const end of [...this.onPowerLoss]) end();
    super.losePower();
    this.port.losePower();
  }

  protected open(life: Life) {
    this.hasPower = true;
    return startHost({
      ...life,
      node: this.name,
      address: this.#address,
      settings: this.settings,
      cluster: this.connect(life),
      probes: this.probes(life),
      listener: this.port.listen(life.clock),
    });
  }

  protected override dial(options: BusyConnectionOptions): BusyConnection {
    const { connections, link, refusals } = this.#paths.get(options.member!.name)!;
    const connection = super.dial({ ...options, link, member: refusals > 0 ? undefined : options.member });
    connections.add(connection);
    connection.onClose(() => connections.delete(connection));
    return connection;
  }
}
