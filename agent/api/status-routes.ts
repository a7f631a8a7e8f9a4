// Consul's endpoints about its servers, for clients that use them as a health check. Ours are the
// members of the cluster.

import { reads } from '../../access/acl/route-needs.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { rollcallHeader } from '../../common/consul/consul-api.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { productVersion } from '../../common/version.ts';
import { MemberListRequest, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { Refusal } from '../refusal.ts';
import { peerAddress } from '../requests/consul-shapes.ts';

const timeoutMs = 5000;

export type ClusterStatus = Pick<Service, 'memberList' | 'status'>;

export function addStatusRoutes(router: Routes, cluster: ClusterStatus): void {
  router.get('/v1/status/leader', reads('nothing'), async (context) => {
    context.set(rollcallHeader, productVersion);
    // A string in JSON, empty without a leader.
    context.type = 'application/json';
    context.body = JSON.stringify(await asked(() => leaderOf(cluster)));
  });
  router.get('/v1/status/peers', reads('nothing'), async (context) => {
    setJsonBody(context, [...(await asked(() => membersOf(cluster))).values()].sort());
  });
}

async function leaderOf(cluster: ClusterStatus): Promise<string> {
  try {
    const { leader } = await cluster.status(StatusRequest.create(), outgoingCall({ timeoutMs }));
    return (await membersOf(cluster)).get(leader) ?? '';
  } catch (error) {
    if (!isDenied(error)) throw error;
    // etcd 3.6 tells only root who leads. Clients want to know whether there is a leader, and this
    // list comes from one.
    const [first = ''] = (await membersOf(cluster, true)).values();
    return first;
  }
}

/** `host:port` of each member, by id. By default, the view of any member is sufficient. */
async function membersOf(cluster: ClusterStatus, linearizable = false): Promise<ReadonlyMap<bigint, string>> {
  const request = MemberListRequest.create({ linearizable });
  const { members } = await cluster.memberList(request, outgoingCall({ timeoutMs }));
  return new Map(members.map((member) => [member.id, peerAddress(member)]));
}

async function asked<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    throw new Refusal(500, `No cluster leader: ${messageOf(error)}`);
  }
}
