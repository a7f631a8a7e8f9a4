// Asks the leader what takes the room of its store. Only the leader knows when it last compacted early.

import type { AskedMember } from '../../common/client/cluster-facts.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { type SpaceReport, spaceReportIn, spaceReportName } from '../../common/wire/api/space-report.ts';
import type { Session } from '../session.ts';

/** The member looks at every key. */
const timeoutMs = 30_000;
/** Below this share of the quota, nothing is reported, and no history was compacted early. */
const shareMin = 0.25;

/** Undefined for a small store, for an etcd or an older release, and for a user who is not root. */
export async function readSpaceReport(
  session: Session,
  members: readonly AskedMember[],
): Promise<SpaceReport | undefined> {
  const leader = members.find(({ member, status }) => !(status instanceof Error) && status.leader === member.id);
  if (leader === undefined || leader.status instanceof Error) return undefined;
  const { dbSizeInUse, dbSizeQuota } = leader.status;
  if (dbSizeQuota === 0 || dbSizeInUse < shareMin * dbSizeQuota) return undefined;
  const call = outgoingCall({ metadata: new Map([[spaceReportName, 'true']]), timeoutMs });
  try {
    return spaceReportIn(await session.connect(leader.member.clientUrls).status(StatusRequest.create(), call));
  } catch {
    // The status of the members still shows how full they are.
    return undefined;
  }
}
