// Reports the listeners of a process whose address the machine has not had yet. It only reports:
// bind.ts has opened their sockets already. DESIGN.md has the rules.

import { formatHostPort, type HostPort } from '../../config/host-port.ts';
import { Task, type TaskEnvironment } from '../../runtime/tasks/task.ts';

export interface AwaitedOptions extends TaskEnvironment {
  readonly hasAddress: (address: string) => Promise<boolean>;
  /** The flag whose value has this `host:port`, if there is one. */
  readonly flagOf: (place: string) => string | undefined;
}

interface Listener {
  readonly address: string;
  state: 'new' | 'missing' | 'seen';
}

const retry = { minMs: 500, maxMs: 5_000 } as const;
const missingText = 'no interface has the address of';

export class AwaitedAddresses {
  readonly #options: AwaitedOptions;
  readonly #task: Task;
  /** By `host:port`, as in the settings. */
  readonly #listeners = new Map<string, Listener>();
  #hasStarted = false;

  constructor(options: AwaitedOptions) {
    this.#options = options;
    const isReady = (): boolean => this.#hasStarted;
    this.#task = new Task(options, { name: 'listen on every address', retry, isReady, run: () => this.#look() });
  }

  /** `address` is the IP address that the host of `place` stands for. */
  add(place: HostPort, address: string): void {
    if (this.#listeners.has(formatHostPort(place))) return;
    this.#listeners.set(formatHostPort(place), { address, state: 'new' });
    this.#task.hurry();
  }

  delete(place: HostPort): void {
    this.#listeners.delete(formatHostPort(place));
  }

  /** Call it when all roles listen, so that one warning names all that is missing. */
  start(): Promise<void> {
    this.#hasStarted = true;
    return this.#task.runNow();
  }

  close(): Promise<void> {
    return this.#task.stop();
  }

  async #look(): Promise<void> {
    const { flagOf, hasAddress, log } = this.#options;
    const isPresent = new Map<string, boolean>();
    const missing: string[] = [];
    for (const [place, listener] of this.#listeners) {
      const { address, state } = listener;
      if (state === 'seen') continue;
      if (!isPresent.has(address)) isPresent.set(address, await hasAddress(address));
      listener.state = isPresent.get(address) ? 'seen' : 'missing';
      if (listener.state === 'seen') continue;
      missing.push(`${flagOf(place) ?? ''} ${place}`.trim());
      // The task logs only its first failure.
      if (state === 'new' && this.#task.failure) log.warn(`${missingText} ${missing.at(-1)}`);
    }
    if (missing.length === 0) return;
    throw Object.assign(new Error(`${missingText} ${missing.join(', ')}`), { code: 'ADDRESS_MISSING' });
  }
}
