// etcd's Lock service (v3lockpb): the first in a waiting line holds the lock until its key is
// deleted, by Unlock or because its lease ends.

import type { Call } from '../../common/wire/api/call.ts';
import {
  DeleteRangeRequest,
  type LockRequest,
  type LockResponse,
  type UnlockRequest,
  type UnlockResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { type InnerService, innerCall } from './inner-call.ts';
import { asEtcdTells, type LinePosition, PlaceLost, WaitingLine } from './waiting-line.ts';

export class LockService implements Pick<Service, 'lock' | 'unlock'> {
  readonly #service: InnerService;

  /** Uses the KV, Lease and Watch calls of `service`. */
  constructor(service: InnerService) {
    this.#service = service;
  }

  /** If the lease already holds the lock, returns at once with the same key. */
  async lock({ name, lease }: LockRequest, call: Call): Promise<LockResponse> {
    const line = new WaitingLine(this.#service, call, name);
    let place: LinePosition | undefined;
    try {
      place = await line.join(lease, emptyBytes);
      line.checkCancelled();
      const header = place.first ? place.header : await line.turn(place);
      line.checkCancelled();
      return { header, key: place.key };
    } catch (error) {
      if (!place?.held) await line.leave(place);
      throw error instanceof PlaceLost ? new ApiError(Status.UNKNOWN, 'mutex: session is expired') : asEtcdTells(error);
    }
  }

  async unlock({ key }: UnlockRequest, call: Call): Promise<UnlockResponse> {
    try {
      const { header } = await this.#service.deleteRange(DeleteRangeRequest.create({ key }), innerCall(call));
      return { header };
    } catch (error) {
      throw asEtcdTells(error);
    }
  }
}
