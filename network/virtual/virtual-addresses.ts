// The virtual addresses of one host, which its DNS responder gives out and its proxy serves. It finds
// the set-up of the machine, opens the table, and waits for both if they are not there yet.

import { join, resolve } from 'node:path';
import * as v from 'valibot';
import { isLoopback } from '../../common/config/host-port.ts';
import * as field from '../../common/records/fields.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import type { Random } from '../../common/runtime/random.ts';
import { type RoleEnvironment, StartError } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TaskStatus } from '../../common/runtime/tasks/task-status.ts';
import { AddressTable } from './address-table.ts';
import { admission, type IpRoute, type Link, overlapsOf, overlapText, type Setup, setupIn } from './machine-setup.ts';
import type { Standing } from './name-standing.ts';
import type { VirtualRange } from './range.ts';
import type { VirtualName } from './virtual-name.ts';

/** How the machine is read. `network-tools.ts` is the real one. */
export interface VirtualMachine {
  hasBridge(): boolean;
  readLinks(): Promise<Link[]>;
  readRoutes(): Promise<IpRoute[]>;
  /** Writes the claim unless there is one, and resolves with the one that counts. */
  claim(setup: Setup, claim: string): Promise<string>;
  disclaim(setup: Setup): Promise<void>;
  /** Makes the place of the ledger unless it is there. */
  prepareLedger(setup: Setup): Promise<void>;
  openLedger(setup: Setup, random: Random): Promise<DurableMap>;
}

export interface VirtualOptions extends RoleEnvironment {
  readonly range: VirtualRange;
  /** Empty if the host has none. */
  readonly dataDir: string;
  /** Where its DNS responder listens. */
  readonly dnsPlace: string;
  readonly disk: Disk;
  readonly machine: VirtualMachine;
}

const tableFile = 'virtual-addresses.log';
/** The one entry of that file that is no address. */
const idKey = 'table';
const latelyMax = 1_024;
/** The set-up is read again after this time, and sooner if a query suggests that it has changed. */
const setupAgeMs = { usual: 60_000, inDoubt: 250 } as const;
const retry = { minMs: 200, maxMs: 5_000 } as const;
/** A query waits this long for the disk or for `ip`. */
const waitMsMax = 2_000;

export class VirtualAddresses {
  readonly range: VirtualRange;
  /** Undefined while the machine is not prepared. No name has an address then. */
  setup: Setup | undefined;
  /** Another process has the proxy's port. It may be a host with another table, so this one gives out nothing. */
  isPortTaken = false;
  /** Called after each reading that has found a set-up. */
  onSetup: () => void = () => {};
  /** Called when a client has looked up or dialed an address. */
  onUse: (address: string, name: VirtualName) => void = () => {};
  /** Set when the registry is open. */
  standingOf: (name: VirtualName) => Standing = () => 'unread';
  readonly #options: VirtualOptions;
  readonly #reading: Task;
  readonly #saving: TaskStatus;
  #saved: DurableMap | undefined;
  #ledger: { readonly id: string; readonly file: DurableMap } | undefined;
  /** Whose a set-up was found to be. A claim that is deleted changes nothing while this process runs. */
  #claim: { readonly id: string; readonly otherOwner: string | undefined } | undefined;
  #table: AddressTable | undefined;
  #admits: (client: string) => boolean = isLoopback;
  #readAtMs = 0;
  #lookedAtMs = 0;
  #rereading: Promise<boolean> | undefined;

  private constructor(options: VirtualOptions) {
    this.range = options.range;
    this.#options = options;
    this.#reading = new Task(options, { name: 'serve virtual addresses', retry, run: () => this.#read() });
    this.#saving = new TaskStatus(options, { name: 'give a name a virtual address' });
  }

  /**
   * Rejects with a StartError if a range that has never worked here overlaps a network. Otherwise a
   * missing set-up is only reported, because agent and DNS must start anyway.
   */
  static async open(options: VirtualOptions): Promise<VirtualAddresses> {
    const opened = new VirtualAddresses(options);
    await opened.#reading.runNow();
    const { failure } = opened.#reading;
    if (failure?.code === 'OVERLAP' && !(await opened.#hasTableFile())) {
      await opened.close();
      throw new StartError(`--virtual-range: ${failure.error}`);
    }
    return opened;
  }

  /** Whether the set-up belongs to another table. */
  get isOfOther(): boolean {
    return this.#claim?.otherOwner !== undefined;
  }

  /** Whether this client may learn addresses. With a promise, ask again when it resolves. */
  admits(client: string, mayWait: boolean): boolean | Promise<boolean> {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#lookedAtMs >= setupAgeMs.inDoubt) {
      this.#lookedAtMs = nowMs;
      // Without the bridge, an address would leave the machine by its default route.
      if (!this.#options.machine.hasBridge()) this.setup = undefined;
    }
    const isAdmitted = this.#admits(client);
    if (isAdmitted && this.setup !== undefined) return true;
    if (nowMs - this.#readAtMs >= setupAgeMs.inDoubt) {
      this.#rereading ??= this.#inTime(this.#reading.runNow()).finally(() => {
        this.#rereading = undefined;
      });
    }
    return (mayWait && this.#rereading) || isAdmitted;
  }

  /** The address of a name, if it has one. With `isUse`, it keeps the address for another 35 days. */
  addressOf(name: VirtualName, isUse: boolean): string | undefined {
    if (this.setup === undefined || this.isPortTaken) return undefined;
    const address = isUse ? this.#table?.addressOf(name) : this.#table?.peek(name);
    if (isUse && address !== undefined) this.nameAt(address);
    return address;
  }

  /** Resolves with whether the name has an address now. Never rejects. */
  async allocate(name: VirtualName, options: { readonly isOfTemplate: boolean }): Promise<boolean> {
    if (this.setup === undefined || this.isPortTaken) return false;
    const save = (): Promise<void> => this.#table!.allocate(name, options);
    const saved = save()
      .catch(async (error: unknown) => {
        // The ledger is gone: with its set-up, or with the other files of a user who has logged out.
        if (codeOf(error) === 'ENOENT') await this.#reading.runNow();
        if (codeOf(error) !== 'ENOENT' || this.setup === undefined) throw error;
        await save();
      })
      .then(
        () => this.#saving.worked(),
        (error: unknown) => this.#saving.failed(error),
      );
    await this.#inTime(saved);
    return this.addressOf(name, false) !== undefined;
  }

  /** What a client that has dialed this address means. */
  nameAt(address: string): VirtualName | undefined {
    const name = this.#table?.nameAt(address);
    if (name !== undefined) this.onUse(address, name);
    return name;
  }

  /** Keeps the address for its name until the result is called, and for 35 days after that. */
  connected(address: string): () => void {
    return this.#table?.connected(address) ?? (() => {});
  }

  /** How many addresses belong to a name. */
  get size(): number {
    return this.#table?.size ?? 0;
  }

  /** Addresses that programs may have got from an earlier process. */
  lately(): ReturnType<AddressTable['lately']> {
    return this.#table?.lately(latelyMax) ?? [];
  }

  async close(): Promise<void> {
    await this.#reading.stop();
    this.#saving.unlist();
    // A host that has given out no address, as after a failed start, leaves the set-up to the next one.
    // Any other host writes a deleted claim again. If either fails, the files below must still be closed.
    const { setup } = this;
    const isUnused = this.#ledger?.file.entries.size === 0;
    if (setup) await (isUnused ? this.#options.machine.disclaim(setup) : this.#claimSetup(setup)).catch(() => {});
    // This writes the table again if somebody has deleted it.
    await this.#saved?.check();
    await Promise.all([this.#saved?.close(), this.#ledger?.file.close()]);
  }

  async #read(): Promise<number> {
    const { clock, machine } = this.#options;
    const links = await machine.readLinks().finally(() => {
      this.#readAtMs = clock.monotonicMs();
    });
    const setup = setupIn(links);
    if (setup === undefined || String(setup.range) !== String(this.range)) {
      this.setup = undefined;
      throw await this.#unprepared(links, setup);
    }
    await this.#claimSetup(setup);
    await machine.prepareLedger(setup);
    if (setup.id !== this.#ledger?.id) await this.#openFiles(setup);
    // This writes it again if it was deleted.
    else await this.#ledger.file.check();
    this.#table?.useConnected();
    this.#admits = admission(links, setup);
    this.setup = setup;
    this.onSetup();
    return setupAgeMs.usual;
  }

  /** Rejects if the set-up belongs to another table. */
  async #claimSetup(setup: Setup): Promise<void> {
    if (this.#claim?.id !== setup.id || !this.isOfOther) {
      const host = await this.#claimant();
      const claim = await this.#options.machine.claim(setup, formatClaim(host));
      if (this.#claim?.id !== setup.id) this.#claim = { id: setup.id, otherOwner: otherOwner(claim, host) };
    }
    const owner = this.#claim?.otherOwner;
    if (owner === undefined) return;
    this.setup = undefined;
    this.onSetup();
    const advice = 'to give it to this one, run "rollcall virtual setup --undo", set up again, and restart all clients';
    throw Object.assign(new Error(`the set-up of this machine belongs to ${owner}; ${advice}`), { code: 'CLAIMED' });
  }

  async #claimant(): Promise<Claimant> {
    const { dataDir, disk, dnsPlace: dns, random } = this.#options;
    if (dataDir === '') return { dns };
    this.#saved ??= await DurableMap.open({ path: join(dataDir, tableFile), disk, random });
    // On a full disk, the directory alone identifies the table.
    if (!this.#saved.entries.has(idKey)) await this.#saved.set(idKey, random.bits64().toString(16)).catch(() => {});
    return { table: this.#saved.entries.get(idKey), dataDir: resolve(dataDir), dns };
  }

  async #unprepared(links: readonly Link[], other: Setup | undefined): Promise<Error> {
    const overlaps = overlapsOf(this.range, links, await this.#options.machine.readRoutes());
    const state = other === undefined ? 'is not set up for virtual addresses' : `is set up for ${other.range}`;
    const [code, message] =
      overlaps.length > 0
        ? ['OVERLAP', overlapText(this.range, overlaps)]
        : [
            'NOT_SET_UP',
            `this machine ${state}; run "rollcall virtual setup --range ${this.range}" or restart rollcall-virtual`,
          ];
    return Object.assign(new Error(message), { code });
  }

  async #openFiles(setup: Setup): Promise<void> {
    const { clock, log, machine, random, range } = this.#options;
    const [before, file] = [this.#ledger, await machine.openLedger(setup, random)];
    const saved = this.#saved;
    const lost = saved === undefined ? 0 : file.entries.size - saved.entries.size + Number(saved.entries.has(idKey));
    if (this.#table === undefined && lost > 0) {
      log.warn('the table has lost virtual addresses: they fail until their names are looked up again', { lost });
    }
    this.#ledger = { id: setup.id, file };
    this.#table ??= new AddressTable({ clock, range, saved, standingOf: (name) => this.standingOf(name) });
    await this.#table.useLedger(file).catch((error: unknown) => this.#saving.failed(error));
    await before?.file.close();
  }

  async #hasTableFile(): Promise<boolean> {
    const { dataDir, disk } = this.#options;
    return dataDir !== '' && (await disk.list(dataDir).catch((): string[] => [])).includes(tableFile);
  }

  async #inTime(done: Promise<unknown>): Promise<true> {
    await atMost(this.#options.clock, waitMsMax, done);
    return true;
  }
}

const claimantSchema = v.object({
  /** Random, and kept in the table. It lets a host move its data directory. */
  table: field.optionalString,
  /** Absolute. It lets a host lose its table. */
  dataDir: field.optionalString,
  /** Where its DNS responder listens, which is all that tells hosts without a data directory apart. */
  dns: field.optionalString,
});
type Claimant = field.Value<typeof claimantSchema>;

function formatClaim({ dataDir, dns, table }: Claimant): string {
  return `${JSON.stringify(dataDir === undefined ? { dns } : { table, dataDir })}\n`;
}

/**
 * Which table of addresses a set-up belongs to. The first host that uses the set-up claims it, and every other one
 * serves no virtual addresses, because an address may mean another service in its table. Undefined if the claim is
 * this host's. Otherwise it says whose it is: `the host with --data-dir /srv/a`.
 */
function otherOwner(claim: string, host: Claimant): string | undefined {
  const owner = jsonAs(claimantSchema, claim) ?? {};
  const fields = ['table', 'dataDir', 'dns'] as const;
  if (fields.some((name) => owner[name] !== undefined && owner[name] === host[name])) return undefined;
  if (owner.dataDir !== undefined) return `the host with --data-dir ${JSON.stringify(owner.dataDir)}`;
  return owner.dns === undefined ? 'another host' : `the host with --dns-listen ${JSON.stringify(owner.dns)}`;
}
