// The endpoints that `endpoint …` and `defrag` query one by one: --endpoints or, with --cluster,
// all client URLs of the member list.

import { MemberListRequest } from '../../common/wire/api/generated/messages.ts';
import { exitCodes, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { flag } from '../verb.ts';

export const clusterFlag = flag('use all client URLs of the member list instead of --endpoints');

export async function endpointsOf(session: Session, wholeCluster: boolean): Promise<readonly string[]> {
  if (!wholeCluster) return session.endpoints;
  const call = session.client.memberList(MemberListRequest.create({ linearizable: true }), session.call());
  const { members } = await orExit(call, exitCodes.error, 'failed to fetch endpoints from etcd cluster member list');
  return members.flatMap(({ clientUrls }) => clientUrls);
}
