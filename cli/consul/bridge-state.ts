// Reads whether a copy of a sync runs, and what it reports.

import { readKeys } from '../../registry/kv/kv-reads.ts';
import { type SyncStatus, syncLeaderRecords, syncStatusRecords } from '../../registry/records/sync/sync-records.ts';
import { orExit } from '../exit-error.ts';
import type { Bridge } from './mode.ts';

export interface BridgeState {
  readonly isRunning: boolean;
  /** It may be that of an earlier copy. */
  readonly status: SyncStatus | undefined;
}

export async function readBridgeState({ node, session }: Bridge): Promise<BridgeState> {
  const { rows } = await orExit(readKeys(session.client, [syncLeaderRecords.key(node), syncStatusRecords.key(node)]));
  return {
    isRunning: rows.some(({ key }) => key === syncLeaderRecords.key(node)),
    status: syncStatusRecords.parse(rows.find(({ key }) => key === syncStatusRecords.key(node))?.value),
  };
}
