// Adapter: --from-backup. Restores a snapshot as the data of a cluster of one. The data directory gets it in
// one step, and only after the CA has been found to fit, so a start that fails or is cut short changes nothing.

import { readdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { reconciled } from '../../access/identity/core-machine.ts';
import { syncDirectory } from '../../common/runtime/disk/durable-files.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { type RoleEnvironment, StartError } from '../../common/runtime/role.ts';
import { openFileAccess } from '../../common/snapshot/bbolt/file-access.ts';
import { checkHash } from '../../common/snapshot/integrity-hash.ts';
import { keyChangesOf } from '../../common/snapshot/key-changes.ts';
import { type Authority, authorityRecord } from '../../registry/records/access/join-records.ts';
import type { ServerConfig } from '../options/server-config.ts';
import type { ServerValues } from '../options/server-options.ts';
import { restoreSnapshot } from '../snapshot-file/restore-snapshot.ts';
import { segmentsOf } from '../storage/wal/segment-file.ts';
import type { GivenAuthority } from './first-secrets.ts';
import { otherAuthorityText } from './upkeep.ts';

export interface Restoring extends RoleEnvironment {
  readonly given: ServerValues;
  readonly config: ServerConfig;
  readonly own: GivenAuthority;
}

/** Rejects with a StartError. */
export async function restoreFounder({ clock, config, given, log, own, random }: Restoring): Promise<void> {
  const { fromBackup: file, initDir, replaceCa, walDir } = given;
  if (walDir !== '') throw new StartError('--from-backup: does not go with --wal-dir; use "rollcall snapshot restore"');
  const stored = await authorityIn(file).catch((error: unknown) => {
    throw new StartError(`--from-backup ${file}: ${messageOf(error)}`, { cause: error });
  });
  if (stored !== undefined && reconciled(stored, own, replaceCa) === undefined)
    throw new StartError(otherAuthorityText(initDir, 1));
  const { advertisePeerUrls: urls, name } = config;
  const [root, temporary] = [resolve(config.dataDir), resolve(config.dataDir, 'restoring')];
  await rm(temporary, { recursive: true, force: true });
  const report = await restoreSnapshot(
    {
      file,
      name,
      dataDir: temporary,
      walDir,
      initialCluster: urls.map((url) => `${name}=${url}`).join(),
      initialAdvertisePeerUrls: urls.join(),
      // Another id tells hosts that the cluster was restored.
      initialClusterToken: randomMark(random),
      skipHashCheck: false,
    },
    { clock, log },
  );
  await discardMember(root, '');
  await rename(join(temporary, 'member'), join(root, 'member'));
  await rm(temporary, { recursive: true });
  await syncDirectory(root);
  for (const warning of report.warnings) log.warn(warning);
  log.info('restored a backup', { file, revision: report.revision });
}

/** Deletes the log and the state of a member. The log goes first: without it, there is no member. */
export async function discardMember(dataDir: string, walDir: string): Promise<void> {
  const [member, old] = [resolve(dataDir, 'member'), resolve(dataDir, 'discarded')];
  for (const { file } of segmentsOf(walDir === '' ? [] : await readdir(walDir)).reverse()) await rm(join(walDir, file));
  await rm(old, { recursive: true, force: true });
  await rename(member, old).catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)));
  await rm(old, { recursive: true, force: true });
}

async function authorityIn(path: string): Promise<Authority | undefined> {
  await using file = await openFileAccess(path);
  await checkHash(file).catch((error: unknown) => {
    throw new Error(`it is incomplete, damaged, or no snapshot: ${messageOf(error)}`, { cause: error });
  });
  let value: Buffer | undefined;
  for await (const { isDeletion, key, kv } of keyChangesOf(file)) {
    if (key === authorityRecord.key()) value = isDeletion ? undefined : Buffer.from(kv.value);
  }
  return authorityRecord.parse(value);
}
