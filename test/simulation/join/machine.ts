// What core nodes and hosts of the join simulator have in common: a disk, a clock, and one process after the
// other, which may die between any two of its writes.

import { createPublicKey } from 'node:crypto';
import { keyDigest } from '../../../access/trust/authority.ts';
import type { Exchange, Reply } from '../../../access/trust/join-exchange.ts';
import type { MachineDisk } from '../../../access/trust/machine-disk.ts';
import type { MachineEnvironment } from '../../../access/trust/machine-files.ts';
import { HttpTimeout } from '../../../common/http/http-error.ts';
import type { Timer } from '../../../common/runtime/clock.ts';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { StartError, UsageError } from '../../../common/runtime/role.ts';
import { decorated } from '../../../common/wire/api/decorated-service.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { MachinePath } from '../../../server/join/entrance.ts';
import { type Journal, JournalLogger } from '../journal.ts';
import { SimProcess } from '../process.ts';
import type { Timeline } from '../timeline.ts';
import type { SimCore } from './core.ts';
import { keyOf, leafOf, verdict } from './handshake.ts';

export interface World {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly journal: Journal;
  /** Timers of a tenth of a second or more fire on multiples of this, as on a busy machine. It keeps runs short. */
  readonly grainMs: number;
  /** Time that has passed for all wall clocks alike. */
  skippedMs: number;
  /** The core node that a machine reaches at `host:port` now. */
  reach(from: Machine, endpoint: string): SimCore | undefined;
  isCut(one: Machine, other: Machine): boolean;
  fail(error: Error): void;
}

const writingCalls =
  /^(put|deleteRange|txn|leaseRevoke|member(Add|Remove|Promote)|(user|role)(Add|Delete|Grant|Revoke).*)$/;

export const dataDir = '/data';
/** A shared promise would keep every run that has waited for it in memory. */
const never = (): Promise<never> => new Promise(() => {});

/** Calls `wrote` after each call that may have written something. The caller goes on only if that resolves. */
export function afterWrites(service: Service, wrote: () => Promise<void>): Service {
  const isWrite = (name: string, request): boolean =>
    writingCalls.test(name) &&
    (name !== 'txn' || request.success.some(({ requestRange }) => requestRange === undefined));
  return decorated(service, {
    unary: (handler, name) => async (request, call) => {
      const response = await handler(request, call);
      if (isWrite(name, request)) await wrote();
      return response;
    },
    stream: (open) => open,
  });
}

export class MachineProcess extends SimProcess {
  /** What its new connections use, by path. */
  readonly held: Record<string, string> = {};
  readonly machine: Machine;

  constructor(machine: Machine) {
    super({ timeline: machine.world.timeline, rate: 1, originMs: 0 });
    this.machine = machine;
  }

  override wallMs(): number {
    return super.wallMs() + this.machine.world.skippedMs + this.machine.clockErrorMs;
  }

  override after(delayMs: number, task: () => void): Timer {
    const { grainMs } = this.machine.world;
    const nowMs = this.monotonicMs();
    return super.after(delayMs < 100 ? delayMs : Math.ceil((nowMs + delayMs - 1) / grainMs) * grainMs - nowMs, task);
  }

  /** Resolves after `ms`, unless the process has ended. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Settles in this process, after the way through the network, or rejects after `timeoutMs`. */
  receive<T>(sent: Promise<T>, timeoutMs: number, late: () => Error): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.after(timeoutMs, () => reject(late()));
      const arrive = (settle: () => void): void => {
        timer.cancel();
        this.after(1, settle);
      };
      sent.then(
        (value) => arrive(() => resolve(value)),
        (error) => arrive(() => reject(error)),
      );
    });
  }
}

export abstract class Machine {
  readonly world: World;
  readonly label: string;
  /** Its data directory. */
  files = new Map<string, string>();
  isDiskFull = false;
  clockErrorMs = 0;
  /** Its process dies after so many further writes. */
  writesLeft = Number.POSITIVE_INFINITY;
  process: MachineProcess | undefined;
  /** Its service manager starts it again whenever it has ended. */
  isEnabled = false;
  /** Nothing starts it. */
  isInRepair = false;
  /** Why its last start has failed. */
  failure = '';
  /** Requests and connections that have reached a core node. */
  knocks = 0;
  /** The key and the issuer of each certificate that it has used. */
  readonly used = new Set<string>();
  /** The keys with which it has asked while it had no saved state. */
  readonly asStranger = new Set<string>();
  #boots = 0;

  constructor(world: World, label: string) {
    this.world = world;
    this.label = label;
  }

  abstract run(process: MachineProcess, environment: MachineEnvironment): Promise<void>;
  abstract ended(isPowerLoss: boolean): void;

  start(): void {
    this.isEnabled = true;
    if (this.process !== undefined || this.isInRepair) return;
    const { journal, random } = this.world;
    const process = new MachineProcess(this);
    this.process = process;
    journal.note(`${this.label} starts`);
    const environment = {
      clock: process,
      random: seededRandom(random.below(2 ** 31)),
      log: new JournalLogger(journal, this.label),
      disk: this.#disk(process),
      exchange: (exchange: Exchange) => this.exchange(process, exchange),
    };
    this.run(process, environment).catch((error: Error) => {
      if (!process.isAlive) return;
      if (!(error instanceof StartError || error instanceof UsageError || error.message.includes('ENOSPC')))
        return this.world.fail(error);
      this.failure = error.message;
      journal.note(`${this.label} cannot start: ${error.message}`);
      this.crash();
    });
  }

  stop({ isPowerLoss = false, reboots = isPowerLoss } = {}): void {
    this.isEnabled = false;
    if (reboots) this.#boots++;
    if (this.process === undefined) return;
    this.world.journal.note(`${this.label} ends`);
    this.process.die();
    this.process = undefined;
    this.ended(isPowerLoss);
  }

  /** Ends the process, and starts the next one a moment later. */
  crash(isPowerLoss = false): void {
    if (this.process === undefined) return;
    this.stop({ isPowerLoss });
    this.isEnabled = true;
    this.world.timeline.after(4_000, () => this.isEnabled && this.start());
  }

  /** Never resolves if the process dies here. */
  async wrote(process: MachineProcess): Promise<void> {
    if (process.isAlive && --this.writesLeft === 0) this.crash(this.world.random.below(2) === 0);
    if (!process.isAlive) await never();
  }

  /** One request to the join routes, with the verdict of a handshake. */
  async exchange(process: MachineProcess, { connectMs, endpoint, path, post }: Exchange): Promise<Reply> {
    await process.sleep(1);
    const core = this.world.reach(this, endpoint);
    if (core === undefined) throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    const late = () => new HttpTimeout('no answer');
    if (core.process!.isPaused) return process.receive(never(), connectMs, late);
    this.knocks++;
    const { entrance } = core.duties!;
    if (post === undefined) return { status: 200, body: entrance.authorities() };
    const code = verdict({
      shown: core.tls.cert,
      trusted: post.trusted,
      nowMs: process.wallMs(),
      host: endpoint.split(':')[0]!,
    });
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    const caller = { publicKey: createPublicKey(post.key), from: this.label };
    if (!this.files.has(`${dataDir}/tls/machine.json`) && 'secret' in post.body)
      this.asStranger.add(keyDigest(caller.publicKey));
    const answering = core.process!;
    const reply = entrance.reply(path as MachinePath, JSON.parse(JSON.stringify(post.body)), caller).then(
      (sent) => (answering.isAlive && !this.world.isCut(this, core) ? JSON.parse(JSON.stringify(sent)) : never()),
      (error: Error) => (answering.isAlive ? Promise.resolve(this.world.fail(error)).then(never) : never()),
    );
    return process.receive(reply, 20_000, late);
  }

  get home(): string {
    return `${this.label} ${this.#boots}`;
  }

  #disk(process: MachineProcess): MachineDisk {
    return {
      read: async (path) => this.files.get(path),
      write: async (contents) => {
        for (const [path, text] of Object.entries(contents)) {
          await process.sleep(1);
          if (this.isDiskFull) throw new Error('ENOSPC: no space left on device');
          this.files.set(path, text);
          await this.wrote(process);
        }
      },
      remove: async (path) => void this.files.delete(path),
      use: (contents) => {
        const cert = contents[`${dataDir}/tls/cert.pem`];
        if (cert !== undefined) this.used.add(`${keyOf(cert)} ${leafOf(cert).issuer}`);
        Object.assign(process.held, contents);
      },
      home: async () => this.home,
      macs: () => [this.label],
    };
  }
}
