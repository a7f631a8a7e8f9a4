// Adapter: finds the variables that a joined machine has written for client commands, so that the
// user who may read them needs no flags. It looks where the package keeps its data, and at the core
// nodes that this user runs in this network.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { namespaceOf, openFilesOf, ownerOf, type Pid, processIds, processName } from '../../common/linux/processes.ts';
import { attempt } from '../../common/runtime/attempt.ts';

export const packageData = '/var/lib/rollcall';
/** RocksDB keeps this file open (server/storage/data-directory.ts). */
const storeLock = /^(\/.*)\/member\/state\/\d{8}\/LOCK$/;

export interface MachineSettings {
  readonly path: string;
  readonly text: string;
}

/** `problem`: it would have to guess. */
export type FoundMachine = MachineSettings | { readonly problem: string } | undefined;

/** `variables`: those of the host's settings. */
export function findMachineSettings(variables: Readonly<Record<string, string>>): FoundMachine {
  const { ROLLCALL_DATA_DIR = `${packageData}/server`, ROLLCALL_HOST_DATA_DIR = `${packageData}/agent` } = variables;
  const [packaged] = read(ROLLCALL_DATA_DIR, 'admin.env');
  if (packaged !== undefined) return packaged;
  const [ofHost] = read(ROLLCALL_HOST_DATA_DIR, 'client.env');
  // The operator has named the cluster of this host, so another one on it does not count.
  if (variables.ROLLCALL_ENDPOINTS !== undefined || variables.ROLLCALL_DISCOVERY_SRV !== undefined) return ofHost;
  const running = runningServers().flatMap((directory) => read(directory, 'admin.env'));
  if (running.some((each) => !isSameCluster(each, running[0]!))) {
    const paths = running.map(({ path }) => path).join(', ');
    return { problem: `core nodes of several clusters run here; set the variables of one of these files: ${paths}` };
  }
  return running[0] ?? ofHost;
}

function read(directory: string, name: string): MachineSettings[] {
  const path = join(directory, name);
  return orNothing(() => [{ path, text: readFileSync(path, 'utf8') }]);
}

/** Core nodes of one cluster have a CA in common, also while it is being replaced. */
function isSameCluster(one: MachineSettings, other: MachineSettings): boolean {
  const [own, others] = [one, other].map(({ text }) => {
    const path = readEnvironmentFile(text).variables.ROLLCALL_CACERT ?? '';
    return orNothing(() => readFileSync(path, 'utf8').split(/(?=-----BEGIN )/));
  });
  return own!.some((certificate) => others!.includes(certificate));
}

/** Their data directories. The server of another user could collect what this one types. */
function runningServers(): string[] {
  const spaces = (pid: Pid): string => `${namespaceOf(pid, 'net')} ${namespaceOf(pid, 'mnt')}`;
  return processIds()
    .filter(
      (pid) => processName(pid) === 'rollcall' && ownerOf(pid) === process.getuid?.() && spaces(pid) === spaces('self'),
    )
    .flatMap((pid) =>
      openFilesOf(pid)
        .flatMap((file) => storeLock.exec(file)?.[1] ?? [])
        .slice(0, 1),
    );
}

/** The file may be missing or closed to this user, and a process may end at any time. */
function orNothing<T>(find: () => T[]): T[] {
  return attempt(find) ?? [];
}
