// The cluster for an elected copy. All copies use the same lease, so that alone would let one that
// was paused and replaced write old states over new ones. Each write therefore compares the election key.

import { isRead } from '../common/client/retry-policy.ts';
import { withCalls } from '../common/client/with-calls.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Call } from '../common/wire/api/call.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { createdAt, eitherOr, putWith } from '../common/wire/api/txn.ts';
import { callsOf } from '../registry/model/call-limits.ts';

export interface Fence {
  /** The election key. */
  readonly key: string;
  /** The revision at which this copy has created it. Writes wait for this. */
  readonly term: () => Promise<number>;
  readonly clock: Clock;
}

interface WaitingPut {
  readonly request: m.PutRequest;
  readonly call: Call;
  readonly resolve: (response: m.PutResponse) => void;
  readonly reject: (error: unknown) => void;
}

/** The puts of one turn share a transaction for each service, because a service is denied as a whole. */
export function fenced(service: Service, { clock, key, term }: Fence): Service {
  const write = async (success: m.RequestOp[], call: Call): Promise<m.TxnResponse> => {
    const response = await service.txn(m.TxnRequest.create({ compare: [createdAt(key, await term())], success }), call);
    if (!response.succeeded) throw new Error('the term of this copy has ended');
    return response;
  };
  /** By their keys up to the last slash. */
  const waiting = new Map<string, WaitingPut[]>();
  const send = async (puts: readonly WaitingPut[]): Promise<void> => {
    try {
      const success = puts.map(({ request }) => putWith(request));
      const { header, responses } = await write(success, puts[0]!.call);
      for (const [at, put] of puts.entries()) put.resolve({ header, prevKv: responses[at]?.responsePut?.prevKv });
    } catch (error) {
      for (const put of puts) put.reject(error);
    }
  };
  const flush = (): void => {
    const all = [...waiting.values()];
    waiting.clear();
    for (const puts of all) for (const part of callsOf(puts, ({ request }) => request.value.length)) void send(part);
  };
  return withCalls(service, {
    put: (request, call) =>
      new Promise((resolve, reject) => {
        if (waiting.size === 0) clock.atTurnEnd(flush);
        const group = request.key.toString('latin1', 0, request.key.lastIndexOf('/'));
        waiting.set(group, [...(waiting.get(group) ?? []), { request, call, resolve, reject }]);
      }),
    async txn(request, call) {
      if (isRead('txn', request)) return service.txn(request, call);
      const { header, responses } = await write([eitherOr(request.compare, request.success, request.failure)], call);
      return { ...responses[0]!.responseTxn!, header };
    },
  });
}
