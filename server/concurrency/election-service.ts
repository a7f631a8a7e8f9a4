// etcd's Election service (v3electionpb): the leader is the first in a waiting line, and it
// proclaims a value by writing it to its key. Proclaim and Resign take effect only if that is still
// the key that won the election.

import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import {
  type CampaignRequest,
  type CampaignResponse,
  type LeaderKey,
  type LeaderRequest,
  type LeaderResponse,
  type ProclaimRequest,
  type ProclaimResponse,
  PutRequest,
  RangeRequestSortOrder,
  type ResignRequest,
  type ResignResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { createdAt, putWith } from '../../common/wire/api/txn.ts';
import { type InnerService, innerCall } from './inner-call.ts';
import { Observation } from './observation.ts';
import { asEtcdTells, inCreationOrder, type LinePosition, linePrefix, PlaceLost, WaitingLine } from './waiting-line.ts';

type ElectionCalls = 'campaign' | 'proclaim' | 'leader' | 'observe' | 'resign';

const unknown = (message: string): ApiError => new ApiError(Status.UNKNOWN, message);

export class ElectionService implements Pick<Service, ElectionCalls> {
  readonly #service: InnerService;

  /** Uses the KV, Lease and Watch calls of `service`. */
  constructor(service: InnerService) {
    this.#service = service;
  }

  /** Returns once the caller is the leader. As in etcd, the header is that of joining the line. */
  async campaign({ name, lease, value }: CampaignRequest, call: Call): Promise<CampaignResponse> {
    const line = new WaitingLine(this.#service, call, name);
    let place: LinePosition | undefined;
    try {
      place = await line.join(lease, value);
      line.checkCancelled();
      const leader = { name, key: place.key, rev: place.createRevision, lease: place.lease };
      // A leader that campaigns again with another value proclaims that value.
      if (!place.value.equals(value)) await this.#proclaim(line, leader, value);
      if (!place.first) await line.turn(place);
      line.checkCancelled();
      return { header: place.header, leader };
    } catch (error) {
      if (!place?.held) await line.leave(place);
      // etcd returns OK if the place was lost, with a leader key that does not exist.
      throw error instanceof PlaceLost ? unknown('election: session is expired') : asEtcdTells(error);
    }
  }

  async proclaim({ leader, value }: ProclaimRequest, call: Call): Promise<ProclaimResponse> {
    const known = given(leader);
    const line = new WaitingLine(this.#service, call, known.name);
    try {
      // Lease 0 requests a new session, as in etcd; the key then ends with it.
      const lease = await line.session(known.lease);
      return { header: (await this.#proclaim(line, { ...known, lease }, value)).header };
    } catch (error) {
      // etcd does not clean up the session.
      await line.leave(undefined);
      throw asEtcdTells(error);
    }
  }

  async #proclaim(line: WaitingLine, { key, rev, lease }: LeaderKey, value: Buffer) {
    const requestPut = PutRequest.create({ key, value, lease });
    const response = await line.txn({
      compare: [createdAt(key, rev)],
      success: [putWith(requestPut)],
    });
    if (!response.succeeded) throw unknown('election: not leader');
    return response;
  }

  /**
   * A caller that is not (or no longer) the leader has nothing to resign from; that is not an
   * error.
   */
  async resign({ leader }: ResignRequest, call: Call): Promise<ResignResponse> {
    const { name, key, rev } = given(leader);
    try {
      return { header: (await new WaitingLine(this.#service, call, name).remove(key, rev)).header };
    } catch (error) {
      throw asEtcdTells(error);
    }
  }

  async leader({ name }: LeaderRequest, call: Call): Promise<LeaderResponse> {
    try {
      const first = inCreationOrder(linePrefix(name), RangeRequestSortOrder.ASCEND);
      const { header, kvs } = await this.#service.range(first, innerCall(call));
      if (kvs[0] === undefined) throw unknown('election: no leader');
      return { header, kv: kvs[0] };
    } catch (error) {
      throw asEtcdTells(error);
    }
  }

  observe(call: Call, out: Outbound<LeaderResponse>): Inbound<LeaderRequest> {
    return new Observation(this.#service, call, out);
  }
}

function given(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw unknown('"leader" field must be provided');
  return leader;
}
