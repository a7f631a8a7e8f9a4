// `move-leader ID`: asks the leader, which must be one of the endpoints, to transfer leadership.

import { MoveLeaderRequest, MoveLeaderResponse, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { badArgs, orExit } from '../exit-error.ts';
import { hexId, parseUint64 } from '../format/go-number.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';

export const moveLeader = defineVerb({
  name: 'move-leader',
  usage: 'ID',
  summary: 'transfers leadership to another member',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 1) throw badArgs('move-leader command needs 1 argument');
    let target: bigint;
    try {
      target = parseUint64(args[0]!, 16);
    } catch (error) {
      throw badArgs((error as Error).message);
    }
    const { endpoint, id } = await leaderOf(session);
    const request = MoveLeaderRequest.create({ targetId: target });
    const response = await orExit(session.client.forEndpoint(endpoint).moveLeader(request, session.call()));
    session.printer.plain({
      type: MoveLeaderResponse,
      response,
      text: `Leadership transferred from ${hexId(id)} to ${hexId(target)}`,
    });
    return 0;
  },
});

async function leaderOf(session: Session): Promise<{ readonly endpoint: string; readonly id: bigint }> {
  for (const endpoint of session.endpoints) {
    const call = session.client.forEndpoint(endpoint).status(StatusRequest.create(), session.call());
    const { header, leader } = await orExit(call);
    if (header?.memberId === leader) return { endpoint, id: leader };
  }
  throw badArgs(`no leader endpoint given at [${session.endpoints.join(' ')}]`);
}
