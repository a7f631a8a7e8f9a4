// Adapter: the files of a machine that has joined, and the connections that use them.

import { readFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { hardwareAddresses } from '../../common/host/host-network.ts';
import { directoryUser } from '../../common/linux/directory-user.ts';
import { dataHome } from '../../common/runtime/disk/data-home.ts';
import { makeDirectory, removeFile, replaceFiles } from '../../common/runtime/disk/durable-files.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import { type CredentialsEnvironment, holdFiles } from '../../common/tls/credentials.ts';

/** Texts by path. */
export type FileContents = Readonly<Record<string, string>>;

export interface MachineDisk {
  /** Undefined if there is no such file. */
  read(path: string): Promise<string | undefined>;
  /** Replaces files durably, each in one step, and in this order. */
  write(contents: FileContents): Promise<void>;
  remove(path: string): Promise<void>;
  /** From now on, new connections of this process use these contents. */
  use(contents: FileContents): void;
  /** `DataHome.id`. */
  home(dataDir: string): Promise<string>;
  /** The hardware addresses of the machine, of which a copy of its disk has others. */
  macs?(): readonly string[];
  /** The id of another process that uses the data directory. */
  otherUser?(dataDir: string): number | undefined;
}

export function machineDisk(environment: CredentialsEnvironment): MachineDisk {
  return {
    read: (path) =>
      readFile(path, 'utf8').catch((error: unknown) => {
        if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return undefined;
        throw new StartError(`${path} cannot be read: ${messageOf(error)}`, { cause: error });
      }),
    async write(contents) {
      const files = Object.entries(contents);
      for (const directory of new Set(files.map(([path]) => dirname(path)))) {
        const own = files.flatMap(([path, text]) => (dirname(path) === directory ? [[basename(path), text]] : []));
        await makeDirectory(directory);
        await replaceFiles(directory, Object.fromEntries(own));
      }
    },
    remove: removeFile,
    use: (contents) => holdFiles(contents, environment),
    home: async (dataDir) => (await dataHome(dataDir)).id,
    macs: hardwareAddresses,
    otherUser: directoryUser,
  };
}
