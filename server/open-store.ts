// Opens the files of a core node: the data directory with its state store, and the log. Refuses an
// etcd data directory with the commands that migrate it.

import { ensureDirectory } from '../common/runtime/disk/durable-files.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { StartError, UsageError } from '../common/runtime/role.ts';
import { formatUrlsMap } from './bootstrap/urls-map.ts';
import type { ServerMetrics } from './metrics/server-metrics.ts';
import type { CoreNodeOptions } from './node/core-node-options.ts';
import type { ServerConfig } from './options/server-config.ts';
import { DataDirectory, EtcdDataDirectory } from './storage/data-directory.ts';
import { type EtcdMove, etcdRefusal } from './storage/etcd-data-directory.ts';
import { type ForceMark, openForceMark } from './storage/force-mark.ts';
import { LastBackup } from './storage/last-backup.ts';
import { openRocksdbStore } from './storage/rocksdb-store.ts';
import { refuseOlderLog } from './storage/second-log.ts';
import { openSpoolFile } from './storage/spool-file.ts';
import type { LogDisk } from './storage/wal/log-disk.ts';
import { openWorkerLogDisk } from './storage/wal/worker-log-disk.ts';

export interface NodeFiles {
  /** Passed on to the core node as they are. */
  readonly forNode: Pick<
    CoreNodeOptions,
    'store' | 'openNextStore' | 'openInterruptedStore' | 'openSpool' | 'recordBackup'
  >;
  readonly walPath: string;
  readonly forceMark: ForceMark;
  openLogDisk(): Promise<LogDisk>;
  /** Deletes the stores of aborted transfers, and those that were replaced by a snapshot. */
  removeOldStores(): Promise<void>;
}

/** Creates what is missing. Rejects with an error for the operator. */
export async function openStore(config: ServerConfig, metrics: ServerMetrics): Promise<NodeFiles> {
  const open: typeof openRocksdbStore = (options) =>
    openRocksdbStore({ ...options, onWrite: (durationMs) => metrics.storeWritten(durationMs) });
  try {
    const directory = await DataDirectory.prepare(config.dataDir);
    if (config.walDir !== undefined) await ensureDirectory(config.walDir);
    if (config.walDir !== undefined) await refuseOlderLog(config.walDir, directory.walPath);
    const store = await directory.openStore(open);
    const walPath = config.walDir ?? directory.walPath;
    const lastBackup = await LastBackup.open(directory.root);
    metrics.observeBackups(lastBackup);
    return {
      forNode: {
        store,
        openNextStore: async () => {
          const { generation, path } = await directory.beginNextStore();
          return {
            store: await open({ path }),
            commit: () => directory.switchTo(generation),
            removeOld: () => directory.removeOldStores(),
          };
        },
        openInterruptedStore: async () => {
          const next = await directory.openNextStore(open);
          return next === null ? null : { store: next.store, commit: () => directory.switchTo(next.generation) };
        },
        openSpool: () => openSpoolFile(directory.spoolPath),
        recordBackup: (atMs) => lastBackup.record(atMs),
      },
      walPath,
      forceMark: await openForceMark(directory.root),
      openLogDisk: () =>
        openWorkerLogDisk({
          path: walPath,
          onSync: (durationMs) => metrics.walSynced(durationMs),
          onWrite: (bytes) => metrics.walWritten(bytes),
        }),
      removeOldStores: () => directory.removeOldStores(),
    };
  } catch (error) {
    if (error instanceof EtcdDataDirectory) throw new StartError(etcdRefusal(error.root, moveOf(config)));
    throw startError(error);
  }
}

function moveOf({ name, bootstrap, advertisePeerUrls, node }: ServerConfig): EtcdMove {
  const { source, clusterToken: initialClusterToken } = bootstrap;
  const initialCluster = source.kind === 'static' ? formatUrlsMap(source.members) : undefined;
  return { name, initialCluster, initialClusterToken, advertisePeerUrls, advertiseClientUrls: node.clientUrls };
}

/** The error as a single line for the operator. */
export function startError(error: unknown): Error {
  if (error instanceof StartError || error instanceof UsageError) return error;
  return new StartError(messageOf(error), { cause: error });
}
