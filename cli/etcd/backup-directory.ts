// Adapter: a directory of snapshots that are named by their time, of which the newest are kept.
// Only files with such a name are ever deleted, and only if enough newer ones are whole, and are
// not those of a cluster that has lost its data.

import { createHash } from 'node:crypto';
import { open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory } from '../../common/runtime/disk/durable-files.ts';
import { openFileAccess } from '../../common/snapshot/bbolt/file-access.ts';
import { hasHash, hashBytes, withoutHash } from '../../common/snapshot/integrity-hash.ts';
import { type SnapshotStatus, snapshotStatus } from '../../common/snapshot/snapshot-status.ts';

const backupName = /^rollcall-\d{8}T\d{6}\.\d{3}Z\.db(?:\.part)?$/;

/** Creates the directory if it is missing. A stale backup has another name, so it never takes the place of a good one. */
export async function newBackupPath(directory: string, nowMs: number, isStale: boolean): Promise<string> {
  await makeDirectory(directory);
  return join(directory, `rollcall-${new Date(nowMs).toISOString().replace(/[-:]/g, '')}${isStale ? '.stale' : ''}.db`);
}

export interface Pruned {
  readonly removed: readonly string[];
  /** They do not count as kept. */
  readonly damaged: readonly string[];
  /** They stay, because they have a later revision than the new one. */
  readonly ahead: readonly string[];
}

/** `saved` always stays, even if the clock was wrong. It is one of the `keep` files. */
export async function pruneBackups(directory: string, saved: string, keep: number): Promise<Pruned> {
  const names = (await readdir(directory)).filter((name) => backupName.test(name));
  const paths = names.map((name) => join(directory, name)).filter((path) => path !== saved);
  const pruned = { removed: [] as string[], damaged: [] as string[], ahead: [] as string[] };
  let revision: bigint | undefined;
  let kept = 1;
  for (const path of paths.sort().reverse()) {
    // A newer part may belong to a download in progress.
    const isPart = path.endsWith('.part');
    if (kept >= keep && !(isPart && path > saved)) {
      revision ??= (await readSnapshotStatus(saved)).revision;
      const old = isPart ? undefined : await readSnapshotStatus(path).catch(() => undefined);
      const isAhead = old !== undefined && old.revision > revision;
      if (!isAhead) await rm(path, { force: true });
      pruned[isAhead ? 'ahead' : 'removed'].push(path);
    } else if (!isPart) {
      if (await isWhole(path).catch(() => false)) kept++;
      else pruned.damaged.push(path);
    }
  }
  return pruned;
}

export async function readSnapshotStatus(path: string): Promise<SnapshotStatus> {
  await using file = await openFileAccess(path);
  return await snapshotStatus(withoutHash(file));
}

async function isWhole(path: string): Promise<boolean> {
  await using file = await open(path);
  const { size } = await file.stat();
  if (!hasHash(size) || size <= hashBytes) return false;
  const { buffer: expected } = await file.read(Buffer.alloc(hashBytes), 0, hashBytes, size - hashBytes);
  const hash = createHash('sha256');
  for await (const chunk of file.createReadStream({ start: 0, end: size - hashBytes - 1, autoClose: false })) {
    hash.update(chunk as Buffer);
  }
  return hash.digest().equals(expected);
}
