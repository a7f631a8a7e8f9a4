// Decides from which members a snapshot is taken. A member that is cut off still gives one, of an old state.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { RangeRequest, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import type { Session } from '../session.ts';

export interface SnapshotSource {
  readonly endpoint: string;
  readonly client: ClusterClient;
}

/**
 * Those that have a leader come first, and of them the one with the longest log. Rejects if none answers, or if they
 * are of different clusters.
 */
export async function snapshotSources(session: Session): Promise<readonly SnapshotSource[]> {
  const { endpoints, out } = session;
  if (endpoints.length === 1) return [{ endpoint: endpoints[0]!, client: session.client }];
  const asked = await Promise.all(
    endpoints.map(async (endpoint) => {
      const client = session.connect([endpoint]);
      try {
        const { header, leader, raftIndex } = await client.status(StatusRequest.create(), session.call());
        return [{ endpoint, client, lacksLeader: leader === 0n, cluster: header?.clusterId, index: Number(raftIndex) }];
      } catch (error) {
        out.complain(`Warning: ${endpoint} does not answer: ${messageOf(error)}`);
        return [];
      }
    }),
  );
  const sources = asked.flat();
  if (sources.length === 0) throw new Error(`none of the endpoints answers [${endpoints.join(' ')}]`);
  if (new Set(sources.map(({ cluster }) => cluster)).size > 1) {
    throw new Error(`the endpoints belong to different clusters [${endpoints.join(' ')}]`);
  }
  return sources.sort((a, b) => Number(a.lacksLeader) - Number(b.lacksLeader) || b.index - a.index);
}

/** A member answers a linearizable read only when it has applied every write that was acknowledged before. */
export async function requireCurrent(session: Session, { client, endpoint }: SnapshotSource): Promise<void> {
  // A member that cannot be reached gives no stale snapshot either, so it fails here, without that advice.
  await client.status(StatusRequest.create(), session.call());
  try {
    await client.range(RangeRequest.create({ key: Buffer.of(0), countOnly: true }), session.call());
  } catch (error) {
    if (isApiError(error, 'permissionDenied') || isApiError(error, 'userEmpty')) throw error;
    const cause = `${endpoint} cannot confirm with a leader that it has all writes (${messageOf(error)})`;
    throw new Error(`${cause}; to rescue the state that it has, add --stale`, { cause: error });
  }
}
