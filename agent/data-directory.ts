// What an agent keeps on disk, which is all files of --data-dir.

import type { ClusterMemory } from '../common/client/endpoints/cluster-tracker.ts';
import type { DataHome } from '../common/runtime/disk/data-home.ts';
import type { Disk } from '../common/runtime/disk/disk.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import { type LeaseJournal, noLeaseJournal } from '../registry/publish/retired-leases.ts';
import type { Identity } from './identity.ts';
import { type CheckStates, noCheckStates, openCheckStates, reportsIn } from './store/check-states.ts';
import { openClusterMemory } from './store/cluster-memory.ts';
import { DataFiles } from './store/data-files.ts';
import { type FileVersionStore, noFileVersions, openFileVersions } from './store/file-versions.ts';
import { openLeaseJournal } from './store/lease-journal.ts';
import { defaultAddress01 } from './store/migrations.ts';
import { noRegistrationStore, type RegistrationStore } from './store/registration-store.ts';
import { SavedEntries } from './store/saved-entries.ts';
import { type DeliveryStore, noDeliveryStore, openDeliveryStore } from './webhooks/delivery-store.ts';

export interface DataDirectory {
  readonly store: RegistrationStore;
  readonly journal: LeaseJournal;
  readonly states: CheckStates;
  readonly fileVersions: FileVersionStore;
  readonly deliveries: DeliveryStore;
  readonly memory?: ClusterMemory;
  /** `DataHome.id`; undefined if it is not known. */
  readonly home?: string | undefined;
  /** Undefined without a data directory. */
  readonly files: DataFiles | undefined;
}

const noDataDirectory: Omit<DataDirectory, 'store'> = {
  journal: noLeaseJournal,
  states: noCheckStates,
  fileVersions: noFileVersions,
  deliveries: noDeliveryStore,
  files: undefined,
};

/** For a directory that does not exist. No later agent believes what is written there. */
const noHome: DataHome = { id: '', uptimeMs: () => 0 };

/**
 * Creates the directory if it does not exist. With `''`, nothing is kept. Never rejects: an agent
 * must not lose its services because a disk is full or has the wrong owner.
 */
export async function openDataDirectory(
  dataDir: string,
  { address = defaultAddress01(), node }: Identity,
  environment: RoleEnvironment & { readonly disk: Disk },
): Promise<DataDirectory> {
  if (dataDir === '') return { ...noDataDirectory, store: noRegistrationStore() };
  const { clock, disk, log, random } = environment;
  const files = new DataFiles({ ...environment, directory: dataDir });
  await files.create();
  const home = await disk.home(dataDir).catch(() => noHome);
  const store = await SavedEntries.open({ files, clock, random, home: home.id, address01: address });
  return {
    files,
    home: home.id || undefined,
    store,
    journal: await openLeaseJournal(files, { home, node }, log),
    states: await openCheckStates({ files, home, clock, log, random, reported: reportsIn(store.all()) }),
    memory: await openClusterMemory(files, log),
    fileVersions: await openFileVersions(files, log),
    deliveries: await openDeliveryStore(files, log),
  };
}
