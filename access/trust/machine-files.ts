// The directory `tls` in the data directory of a machine that has joined. `machine.json` has what the
// machine knows, and is written in one step; the other files follow from it. The process uses new
// contents at once, and a task saves them for commands and for the next start, whenever the disk allows.

import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { join, resolve } from 'node:path';
import type * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { jsonAs, objectIn } from '../../common/runtime/json-in.ts';
import { StartError } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { MachineKind } from '../../registry/records/access/join-records.ts';
import type { JoinEnvironment } from './join-exchange.ts';
import { type FileContents, type MachineDisk, machineDisk } from './machine-disk.ts';

const stateFile = 'machine.json';

/** The settings of a client that uses these files. */
export interface ClientFiles {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export interface MachineEnvironment extends JoinEnvironment {
  /** Default: the real one. */
  readonly disk?: MachineDisk;
}

export class MachineFiles<State extends { readonly kind: MachineKind }> {
  readonly directory: string;
  readonly #dataDir: string;
  readonly #kind: State['kind'];
  readonly #schema: field.Field<State>;
  readonly #disk: MachineDisk;
  readonly #task: Task;
  /** By path: what the files should contain, and what they were last seen to contain. */
  #wanted: FileContents = {};
  readonly #saved = new Map<string, string | undefined>();
  #failure: unknown;

  constructor(dataDir: string, kind: State['kind'], schema: field.Field<State>, environment: MachineEnvironment) {
    this.#dataDir = resolve(dataDir);
    this.#kind = kind;
    this.#schema = schema;
    this.#disk = environment.disk ?? machineDisk(environment);
    this.directory = join(this.#dataDir, 'tls');
    this.#task = new Task(environment, { name: 'save the certificate of this machine', run: () => this.#save() });
  }

  /** Whether the next start would find the state that was kept last. */
  get isSaved(): boolean {
    return this.#saved.get(this.pathOf(stateFile)) === this.#wanted[this.pathOf(stateFile)];
  }

  /** `prefix` selects another certificate than the machine's own: `root-`. */
  paths(prefix = ''): ClientFiles {
    const [cacert, cert, key] = ['ca.pem', `${prefix}cert.pem`, `${prefix}key.pem`].map((name) => this.pathOf(name));
    return { cacert: cacert!, cert: cert!, key: key! };
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  home(): Promise<string> {
    return this.#disk.home(this.#dataDir);
  }

  macs(): readonly string[] {
    return this.#disk.macs?.() ?? [];
  }

  /** Throws a StartError if another process runs on these files. */
  demandUnused(): void {
    const user = this.#disk.otherUser?.(this.#dataDir);
    if (user !== undefined) throw new StartError(`--data-dir ${this.#dataDir}: is in use by the process ${user}`);
  }

  /** Undefined if the machine has not joined. */
  async state(): Promise<State | undefined> {
    const text = await this.#disk.read(this.pathOf(stateFile));
    if (text === undefined) return undefined;
    const state = jsonAs(this.#schema, text);
    if (state !== undefined) return state;
    const { kind = this.#kind } = objectIn(text) ?? {};
    if (kind === this.#kind) {
      throw new StartError(`${this.pathOf(stateFile)} is damaged; to join again, remove ${this.directory}`);
    }
    const owner = kind === 'core' ? 'core node' : 'host';
    throw new StartError(`--data-dir ${this.#dataDir}: belongs to a ${owner}; choose another directory`);
  }

  /** Creates the key if it is missing. It is on disk before the cluster learns of it. */
  async key(prefix = ''): Promise<KeyObject> {
    const path = this.paths(prefix).key;
    const found = await this.#disk.read(path);
    try {
      return found === undefined ? await this.replaceKey(prefix) : createPrivateKey(found);
    } catch (error) {
      throw new StartError(`${path}: ${messageOf(error)}`, { cause: error });
    }
  }

  /** Only for a machine without a certificate. */
  async replaceKey(prefix = ''): Promise<KeyObject> {
    const key = newKey();
    await this.#disk.write({ [this.paths(prefix).key]: pemOf(key) });
    return key;
  }

  /** Resolves after one attempt to save the state and the files that follow from it, also if that fails. */
  keep(state: State, files: FileContents): Promise<void> {
    this.#wanted = { [this.pathOf(stateFile)]: `${JSON.stringify(state, null, 2)}\n`, ...files };
    this.#disk.use(files);
    return this.#task.runNow();
  }

  /** Throws a StartError unless `isSaved`. */
  demandSaved(): void {
    if (this.isSaved) return;
    throw new StartError(`${this.directory} cannot be written: ${messageOf(this.#failure)}`, { cause: this.#failure });
  }

  /** The file with the variables of client commands, for systemd and for shells. */
  environmentFile(name: string, endpoints: readonly string[], { cacert, cert, key }: ClientFiles): FileContents {
    const variables = { ENDPOINTS: endpoints.map(endpointUrl).join(), CACERT: cacert, CERT: cert, KEY: key };
    const lines = Object.entries(variables).map(([variable, value]) => `ROLLCALL_${variable}=${quoted(value)}\n`);
    return { [join(this.#dataDir, name)]: lines.join('') };
  }

  /** Closes, and makes the next start find a machine that has not joined. */
  async discard(): Promise<void> {
    await this.close();
    await this.#disk.remove(this.pathOf(stateFile));
  }

  close(): Promise<void> {
    return this.#task.stop();
  }

  async #save(): Promise<void> {
    const wanted = Object.entries(this.#wanted);
    for (const [path] of wanted) {
      // A file that cannot be read differs, so writing it reports the problem.
      if (!this.#saved.has(path)) this.#saved.set(path, await this.#disk.read(path).catch(() => undefined));
    }
    const changed = wanted.filter(([path, text]) => this.#saved.get(path) !== text);
    // After a failure, some of them may have been replaced.
    for (const [path] of changed) this.#saved.delete(path);
    await this.#disk.write(Object.fromEntries(changed)).catch((error: unknown) => {
      this.#failure = error;
      throw error;
    });
    for (const [path, text] of changed) this.#saved.set(path, text);
  }
}

export function newKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
}

export function pemOf(privateKey: KeyObject): string {
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}

export function endpointUrl(endpoint: string): string {
  return `https://${endpoint}`;
}

/** `host:port` of the URLs that lead to TCP ports. A joined core node speaks TLS on all of them. */
export function endpointsOf(urls: readonly string[]): string[] {
  const places = urls.filter((url) => !/^unixs?:/.test(url)).map((url) => url.replace(/^https?:\/\/|\/$/g, ''));
  return [...new Set(places)];
}

function quoted(value: string): string {
  return /^[\w./:,[\]@%+=-]*$/.test(value) ? value : `"${value.replace(/["\\`$]/g, '\\$&')}"`;
}
