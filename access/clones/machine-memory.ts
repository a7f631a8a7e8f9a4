// Keeps the file that says on which machine, and under which name, the data directory was used last. From it, an
// agent knows its former name, or the addresses of the machine of which it is a copy.
// saved-machine.ts decides.

import { attempt } from '../../common/runtime/attempt.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import {
  addressName,
  isSameMachine,
  machineFile,
  originalsOfCopy,
  type SavedMachine,
  savedMachineSchema,
} from './saved-machine.ts';

const lookEveryMs = 5_000;
/** A host of containers may have hundreds, which come and go. The machine's own come first. */
const addressesMax = 64;

/** Of the data directory. */
interface DataFiles {
  read(name: string): Promise<string | undefined>;
  write(name: string, text: string): Promise<unknown>;
}

export interface Machine {
  readonly node: string;
  /** The `DataHome.id`; empty if it is unknown. */
  readonly home: string;
  readonly macs: readonly string[];
  /** Its addresses at the moment, and its host name. */
  readonly addresses: () => readonly string[];
}

export class MachineMemory {
  /** Called when `isOfOriginal` has other results. */
  onChange: () => void = () => {};
  /** The name that this machine had before, if its last agent had another. */
  readonly formerNode: string | undefined;
  /** The last agent of this directory ran on another machine. */
  readonly isCopy: boolean;
  readonly #files: DataFiles;
  readonly #machine: Machine;
  readonly #task: Task;
  #originals: readonly string[];
  /** The name in the file. */
  #node: string;
  #text: string | undefined;

  static async open(files: DataFiles, machine: Machine, environment: TaskEnvironment): Promise<MachineMemory> {
    const text = await files.read(machineFile);
    const saved = text === undefined ? undefined : attempt(() => parseJson(savedMachineSchema, text));
    if (text !== undefined && !saved) environment.log.warn('cannot read on which machine --data-dir was used last');
    return new MachineMemory({ files, machine, saved }, environment);
  }

  private constructor(
    { files, machine, saved }: { files: DataFiles; machine: Machine; saved: SavedMachine | undefined },
    environment: TaskEnvironment,
  ) {
    this.#files = files;
    this.#machine = machine;
    this.isCopy = saved !== undefined && !isSameMachine(saved, machine);
    this.#node = (this.isCopy ? undefined : saved?.node) ?? machine.node;
    this.formerNode = this.#node === machine.node ? undefined : this.#node;
    const own = this.#ownAddresses();
    const originals = saved === undefined ? [] : this.isCopy ? originalsOfCopy(saved) : saved.originals;
    this.#originals = originals.filter((address) => !own.includes(address));
    this.#task = new Task(environment, { name: 'note the addresses of this machine', run: () => this.#look() });
  }

  isOfOriginal(address: string): boolean {
    return this.#originals.length > 0 && this.#originals.includes(addressName(address));
  }

  /** Keeps the file up to date from now on. The former name is forgotten, so its drains must have been copied. */
  begin(): Promise<void> {
    this.#node = this.#machine.node;
    return this.#task.runNow();
  }

  close(): void {
    void this.#task.stop();
  }

  #ownAddresses(): readonly string[] {
    return this.#machine.addresses().map(addressName);
  }

  /** An address that this machine gets later, such as a floating one, is its own too. */
  async #look(): Promise<number> {
    const { home, macs } = this.#machine;
    const [own, before] = [this.#ownAddresses(), this.#originals];
    this.#originals = before.filter((address) => !own.includes(address));
    if (this.#originals.length < before.length) this.onChange();
    const addresses = own.filter((address) => !/^(?:127\.|::1$|fe80:|localhost$)/.test(address)).slice(0, addressesMax);
    const saved: SavedMachine = { node: this.#node, home, macs, addresses, originals: this.#originals };
    const text = `${JSON.stringify(saved)}\n`;
    if (text !== this.#text) await this.#files.write(machineFile, text);
    this.#text = text;
    return lookEveryMs;
  }
}
