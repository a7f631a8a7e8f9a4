// The keys of `check perf` and `check datascale`. They are created under a prefix that must be
// empty, and deleted afterwards. Compacting their history and defragmenting are optional.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Random } from '../../common/runtime/random.ts';
import {
  CompactionRequest,
  DefragmentRequest,
  DeleteRangeRequest,
  PutRequest,
} from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { Session } from '../session.ts';

/**
 * Time limit for each of: deleting the keys of the largest load, compacting, and defragmenting one
 * endpoint.
 */
const cleanupMsMax = 300_000;

export interface KeySizes {
  /** Without the prefix. */
  readonly keyBytes: number;
  readonly valueBytes: number;
}

export interface CleanupOptions {
  readonly prefix: string;
  readonly autoCompact: boolean;
  readonly autoDefrag: boolean;
}

export async function refuseUsedPrefix(session: Session, prefix: string): Promise<void> {
  const { kvs } = await askCluster(session, 'range', { ...prefixRange(bytesOf(prefix)), limit: 1 });
  if (kvs.length === 0) return;
  throw new ExitError(
    exitCodes.invalidInput,
    `prefix ${JSON.stringify(prefix)} has keys. Delete with 'rollcall del --prefix ${prefix}' first`,
  );
}

/**
 * Creates random keys. Duplicates are as unlikely as with etcdctl, and only overwrite each other.
 */
export function randomPuts(prefix: string, { keyBytes, valueBytes }: KeySizes, random: Random): () => PutRequest {
  const start = bytesOf(prefix);
  const value = Buffer.alloc(valueBytes);
  return () => {
    const suffix = Buffer.alloc(keyBytes);
    suffix.writeBigUInt64BE(random.bits64());
    return PutRequest.create({ key: Buffer.concat([start, suffix]), value });
  };
}

/** Deletes the keys. Compaction and defragmentation follow only if that succeeded. */
export async function cleanUp(session: Session, { prefix, autoCompact, autoDefrag }: CleanupOptions): Promise<void> {
  const { client, out } = session;
  const request = DeleteRangeRequest.create(prefixRange(bytesOf(prefix)));
  const deleted = await client.deleteRange(request, session.call(cleanupMsMax));
  if (autoCompact) {
    const revision = deleted.header?.revision ?? 0;
    out.write(`Compacting with revision ${revision}\n`);
    const compaction = CompactionRequest.create({ revision, physical: true });
    await orExit(client.compact(compaction, session.call(cleanupMsMax)));
    out.write(`Compacted with revision ${revision}\n`);
  }
  if (!autoDefrag) return;
  for (const endpoint of session.endpoints) {
    out.write(`Defragmenting ${JSON.stringify(endpoint)}\n`);
    const call = client.forEndpoint(endpoint).defragment(DefragmentRequest.create(), session.call(cleanupMsMax));
    await orExit(call);
    out.write(`Defragmented ${JSON.stringify(endpoint)}\n`);
  }
}
