// Distinguishes a lagging member from a cluster that was wiped or restored from a backup. Both
// report a revision lower than one already seen. Only in the second case is that history gone, and
// waiting for the cluster to "catch up" would silently lose every event until then.

import { RangeRequest, type ResponseHeader } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { outgoingCall } from '../outgoing-call.ts';

/** The latest point of a cluster's history that the client has seen. */
export interface HistoryMark {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly raftTerm: number;
}

export type HistoryVerdict = 'continues' | 'doubtful' | 'broken';

/** Compares one header, from any member, with the history known so far. */
export function judgeHeader(mark: HistoryMark, header: ResponseHeader): HistoryVerdict {
  // etcd's grpc-proxy confirms some watches without asking the cluster.
  if (header.clusterId !== mark.clusterId) return header.clusterId === 0n ? 'doubtful' : 'broken';
  return header.revision < mark.revision || header.raftTerm < mark.raftTerm ? 'doubtful' : 'continues';
}

export function advanceMark(mark: HistoryMark | undefined, header: ResponseHeader): HistoryMark {
  if (mark === undefined || mark.clusterId !== header.clusterId) return header;
  return {
    clusterId: header.clusterId,
    revision: Math.max(mark.revision, header.revision),
    raftTerm: Math.max(mark.raftTerm, header.raftTerm),
  };
}

/**
 * Resolves a doubt with a linearizable read: its revision is at least that of everything ever
 * acknowledged, so a lower one proves that the cluster has lost history. Rejects if the read fails.
 */
export async function historyIsBroken(
  service: Service,
  mark: HistoryMark,
  options: { readonly key: Buffer; readonly metadata: ReadonlyMap<string, string>; readonly timeoutMs: number },
): Promise<boolean> {
  const { header } = await service.range(
    RangeRequest.create({ key: options.key, countOnly: true }),
    outgoingCall({ metadata: options.metadata, timeoutMs: options.timeoutMs }),
  );
  return header !== undefined && judgeHeader(mark, header) !== 'continues';
}
