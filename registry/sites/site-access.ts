// What a reader needs to connect to another datacenter. access/trust/remote-access.ts provides it.

import type { ClientOptions, ClusterClient } from '../../common/client/cluster-client.ts';
import type { DatacenterRecord } from '../records/routing/datacenter-record.ts';

export interface RemoteAccess<Client = ClusterClient> {
  /** Equal for equal settings. It includes the password. */
  readonly fingerprint: string;
  /** Throws a UsageError. */
  open(options: Pick<ClientOptions, 'clock' | 'random' | 'log'> & Partial<ClientOptions>): Client;
}

/** The way into another datacenter. Throws a UsageError. */
export type AccessTo = (record: DatacenterRecord) => RemoteAccess;
