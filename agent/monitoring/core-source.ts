// How a host asks the core nodes about themselves, for the dashboard and for Consul's /v1/operator.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  type Member,
  MemberListRequest,
  StatusRequest,
  type StatusResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { ClusterSource } from '../../dashboard/cluster-watch.ts';

const timeoutMs = 3_000;

export interface CoreSource extends ClusterSource {
  /** By default, the view of any member is sufficient. With `linearizable`, only a cluster with a leader answers. */
  members(linearizable?: boolean): Promise<readonly Member[]>;
}

export function coreSource(cluster: ClusterClient): CoreSource {
  return {
    async members(linearizable = false) {
      return (await cluster.memberList(MemberListRequest.create({ linearizable }), outgoingCall({ timeoutMs })))
        .members;
    },
    statusOf: (member) => statusOf(cluster, member),
  };
}

/** Asks the member over the first of its client URLs that answers. */
async function statusOf(cluster: ClusterClient, { clientUrls }: Member): Promise<StatusResponse> {
  let problem: unknown = new Error('it has no client URL');
  for (const url of clientUrls) {
    try {
      const endpoint = cluster.forEndpoint(url);
      return await endpoint.status(StatusRequest.create(), outgoingCall({ timeoutMs }));
    } catch (error) {
      problem = error;
    }
  }
  throw problem;
}
