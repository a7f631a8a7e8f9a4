// Members ask each other for their status, because a member can always reach the others, but not
// always over their client URLs.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type Member, StatusRequest, StatusResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import type { Replica } from '../replica/replica.ts';

interface Asker {
  readonly identity: { readonly memberId: bigint };
  readonly replica: Replica;
  readonly service: Service;
}

export const statusQuestionName = 'status';

const nothing = Buffer.alloc(0);

export async function statusAnswer(service: Pick<Service, 'status'>): Promise<Buffer> {
  return encode(StatusResponse, await service.status(StatusRequest.create(), outgoingCall()));
}

/** Rejects if the member does not answer in time. */
export async function statusOf({ identity, replica, service }: Asker, { id }: Member): Promise<StatusResponse> {
  if (id === identity.memberId) return service.status(StatusRequest.create(), outgoingCall());
  const answer = await replica.askMember(id, statusQuestionName, nothing).catch(() => {
    // The error is about the question, not about the member.
    throw new Error('no answer');
  });
  return decode(StatusResponse, answer);
}
