// Adapter: the files of the guard, and the ports in the settings of sshd. The plan and the mark of an open
// machine are each in two places: on disk for a reboot, and beside the socket, which a full disk does not affect.

import { existsSync, statSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hostNetwork } from '../../../common/host/host-network.ts';
import { removeFile, replaceFile } from '../../../common/runtime/disk/durable-files.ts';
import { codeOf, messageOf } from '../../../common/runtime/error-text.ts';
import { checkedPlan, defaultGuardSocket, openMark, type Plan, sshPort } from '../plan.ts';
import type { RelayMachine } from '../relay-gate.ts';

const planFile = 'plan.json';
const sshSettings = '/etc/ssh/sshd_config';

export class GuardFiles {
  readonly #directories: readonly [run: string, data: string];

  constructor({ dataDir, socket }: Readonly<Record<'dataDir' | 'socket', string>>) {
    this.#directories = [dirname(socket), dataDir];
  }

  get isOpen(): boolean {
    return this.#paths(openMark).some((path) => existsSync(path));
  }

  async setOpen(isOpen: boolean): Promise<void> {
    if (isOpen) return this.#write(openMark, '');
    for (const path of this.#paths(openMark)) if (existsSync(path)) await removeFile(path);
  }

  /** Undefined if there is none. Rejects if no copy can be read. */
  async readPlan(): Promise<Plan | undefined> {
    let failure: Error | undefined;
    for (const path of this.#paths(planFile)) {
      try {
        return checkedPlan(JSON.parse(await readFile(path, 'utf8')));
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') failure = new Error(`${path}: ${messageOf(error)}`);
      }
    }
    if (failure !== undefined) throw failure;
    return undefined;
  }

  savePlan(plan: Plan): Promise<void> {
    return this.#write(planFile, JSON.stringify(plan));
  }

  async #write(name: string, content: string): Promise<void> {
    for (const path of this.#paths(name)) {
      await mkdir(dirname(path), { recursive: true, mode: 0o755 });
      await replaceFile(path, content);
      // For `relayMachine`. A plan has only numbers and addresses.
      if (dirname(path) === this.#directories[0]) await chmod(path, 0o644);
    }
  }

  #paths(name: string): string[] {
    return this.#directories.map((directory) => join(directory, name));
  }
}

/** Whether the host of this machine has given a plan to a guard at the usual place. */
export function hasGuardPlan(): boolean {
  return existsSync(join(dirname(defaultGuardSocket), planFile));
}

/** What other processes can read of a guard at the usual place, also while it is stopped. */
export function relayMachine(): RelayMachine {
  const directory = dirname(defaultGuardSocket);
  const files = new GuardFiles({ dataDir: directory, socket: defaultGuardSocket });
  return {
    user: process.getuid?.() ?? -1,
    planVersion() {
      const file = hasGuardPlan() ? statSync(join(directory, planFile), { throwIfNoEntry: false }) : undefined;
      return file === undefined ? '' : `${file.ino} ${file.ctimeMs} ${files.isOpen}`;
    },
    readPlan: async () => (files.isOpen ? undefined : files.readPlan()),
    addresses: hostNetwork.addresses,
    lookup: hostNetwork.lookup,
  };
}

/** Port 22, and those of `Port` and `ListenAddress`. A machine need not have these files. */
export async function readSshPorts(): Promise<number[]> {
  const names = await readdir(`${sshSettings}.d`).catch((): string[] => []);
  const paths = [sshSettings, ...names.flatMap((name) => (name.endsWith('.conf') ? `${sshSettings}.d/${name}` : []))];
  const texts = await Promise.all(paths.map((path) => readFile(path, 'utf8').catch(() => '')));
  const ports = texts
    .join('\n')
    .split('\n')
    .flatMap((line) => {
      const [keyword, value = ''] = line
        .trim()
        .toLowerCase()
        .split(/[\s="]+/);
      if (keyword === 'port') return value;
      return (keyword === 'listenaddress' && /^(?:\[[^\]]*\]|[^:[]*):(\d+)$/.exec(value)?.[1]) || [];
    });
  return [...new Set([sshPort, ...ports.map(Number).filter((port) => port > 0)])];
}
