// Decides whether a node runs as a member or as a proxy. Its data directory must agree with its
// settings. etcd 3.3 goes by the directory alone and ignores the settings; here they are compared,
// because a proxy that its operator takes for a member is a member less.

import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { readDataFormat } from '../../common/runtime/disk/data-format.ts';
import { StartError } from '../../common/runtime/role.ts';
import { isEtcdMember } from '../storage/etcd-data-directory.ts';
import { segmentsOf } from '../storage/wal/segment-file.ts';

export interface ModeWishes {
  readonly proxy: 'off' | 'on' | 'readonly';
  readonly dataDir: string;
  /** Empty if the log is within the data directory. */
  readonly walDir: string;
  /** The node may have become a proxy because its cluster was full (--discovery-fallback). */
  readonly mayFallBack: boolean;
}

/**
 * Rejects with a StartError if the data directory belongs to the other kind of node, or has a newer
 * format.
 */
export async function runsAsProxy({ proxy, dataDir, walDir, mayFallBack }: ModeWishes): Promise<boolean> {
  const root = resolve(dataDir);
  // First, because a newer format may have another layout.
  for (const part of ['member', 'proxy']) await readDataFormat(join(root, part));
  const isProxys = (await namesIn(join(root, 'proxy'))).length > 0;
  const isMembers = await holdsMember(root, walDir);
  if (isProxys && isMembers) {
    throw new StartError(
      `${root}: invalid datadir, both member and proxy directories exist: remove ${join(root, 'proxy')} to run the member`,
    );
  }
  if (proxy !== 'off') {
    if (!isMembers) return true;
    throw new StartError(
      `${root} holds the data of a member, which cannot run as a proxy: set --proxy off to start the member, ` +
        'or remove it from the cluster ("rollcall member remove") and choose another --data-dir for the proxy',
    );
  }
  if (!isProxys || mayFallBack) return isProxys;
  throw new StartError(
    `${root} is the data directory of a proxy, but --proxy is off: set --proxy on, or, to make this node a member, ` +
      `add it to the cluster ("rollcall member add") and remove ${join(root, 'proxy')}`,
  );
}

export async function holdsMember(root: string, walDir: string): Promise<boolean> {
  const wal = await namesIn(walDir === '' ? join(root, 'member', 'wal') : walDir);
  return segmentsOf(wal).length > 0 || isEtcdMember(wal, await namesIn(join(root, 'member', 'snap')));
}

/** Empty if it is no directory. Starting the node reports what cannot be read. */
async function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch(() => []);
}
