// Adapter: the directory `tls` in the data directory of a machine that has joined. `machine.json`
// has what the machine knows, and is written in one step. The certificates beside it are ordinary
// files, which every connection reads like those of an operator.

import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { makeDirectory, removeFile, replaceFile, replaceFiles } from '../runtime/durable-files.ts';
import { messageOf } from '../runtime/error-text.ts';
import { objectIn } from '../runtime/json-in.ts';
import { StartError } from '../runtime/role.ts';
import type { MachineKind } from './join-token.ts';

const stateFile = 'machine.json';

/** The settings of a client that uses these files. */
export interface ClientFiles {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export class MachineFiles<State extends { readonly kind: MachineKind }> {
  readonly directory: string;
  readonly #dataDir: string;
  readonly #kind: State['kind'];
  /** By path: what this process has written last. */
  readonly #written = new Map<string, string>();

  constructor(dataDir: string, kind: State['kind']) {
    this.#dataDir = resolve(dataDir);
    this.#kind = kind;
    this.directory = join(this.#dataDir, 'tls');
  }

  /** `prefix` selects another certificate than the machine's own: `root-`. */
  paths(prefix = ''): ClientFiles {
    const [cacert, cert, key] = ['ca.pem', `${prefix}cert.pem`, `${prefix}key.pem`].map((name) => this.pathOf(name));
    return { cacert: cacert!, cert: cert!, key: key! };
  }

  pathOf(name: string): string {
    return join(this.directory, name);
  }

  /** Undefined if the machine has not joined. */
  async state(): Promise<State | undefined> {
    const bytes = await this.#read(stateFile);
    if (bytes === undefined) return undefined;
    const state = objectIn(bytes) as State | undefined;
    if (state?.kind === this.#kind) return state;
    if (state?.kind === undefined) {
      throw new StartError(`${this.pathOf(stateFile)} is damaged; to join again, remove ${this.directory}`);
    }
    const owner = state.kind === 'core' ? 'core node' : 'host';
    throw new StartError(`--data-dir ${this.#dataDir}: belongs to a ${owner}; choose another directory`);
  }

  /** Creates the key if it is missing. It is on disk before the cluster learns of it. */
  async key(prefix = ''): Promise<KeyObject> {
    const name = `${prefix}key.pem`;
    const found = await this.#read(name);
    try {
      if (found !== undefined) return createPrivateKey(found);
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      await this.adoptKey(privateKey, prefix);
      return privateKey;
    } catch (error) {
      throw new StartError(`${this.pathOf(name)}: ${messageOf(error)}`, { cause: error });
    }
  }

  adoptKey(key: KeyObject, prefix = ''): Promise<void> {
    return this.write({ [`${prefix}key.pem`]: String(key.export({ type: 'pkcs8', format: 'pem' })) });
  }

  save(state: State): Promise<void> {
    return this.write({ [stateFile]: `${JSON.stringify(state, null, 2)}\n` });
  }

  /** Undoes `save`. The other files mean nothing without that one. */
  discard(): Promise<void> {
    return removeFile(this.pathOf(stateFile));
  }

  /** Replaces those files that differ, in this order. */
  async write(contents: Readonly<Record<string, string>>): Promise<void> {
    const changed: Record<string, string> = {};
    for (const [name, text] of Object.entries(contents)) {
      if (await this.#differs(this.pathOf(name), text)) changed[name] = text;
    }
    if (Object.keys(changed).length === 0) return;
    await makeDirectory(this.directory);
    await replaceFiles(this.directory, changed);
    for (const [name, text] of Object.entries(changed)) this.#written.set(this.pathOf(name), text);
  }

  /** Writes the variables of client commands into the data directory, for systemd and for shells. */
  async writeEnvironment(
    name: string,
    endpoints: readonly string[],
    { cacert, cert, key }: ClientFiles,
  ): Promise<void> {
    const variables = { ENDPOINTS: endpoints.map(endpointUrl).join(), CACERT: cacert, CERT: cert, KEY: key };
    const lines = Object.entries(variables).map(([variable, value]) => `ROLLCALL_${variable}=${quoted(value)}\n`);
    const [path, text] = [join(this.#dataDir, name), lines.join('')];
    if (await this.#differs(path, text)) await replaceFile(path, text);
    this.#written.set(path, text);
  }

  /** A file that cannot be read differs, so writing it reports the problem. */
  async #differs(path: string, text: string): Promise<boolean> {
    return text !== (this.#written.get(path) ?? (await readFile(path, 'utf8').catch(() => undefined)));
  }

  #read(name: string): Promise<Buffer | undefined> {
    return readFile(this.pathOf(name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
      throw new StartError(`${this.pathOf(name)} cannot be read: ${error.message}`, { cause: error });
    });
  }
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
