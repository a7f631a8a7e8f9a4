// The cluster for an elected copy. All copies use the same lease, so that alone would let one that
// was paused and replaced write old states over new ones. Each write therefore compares the election key.

import { isRead } from '../common/client/retry-policy.ts';
import { withCalls } from '../common/client/with-calls.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Call } from '../common/wire/api/call.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { createdAt, putWith } from '../common/wire/api/txn.ts';
import { callsOf } from '../registry/keeper/term-writes.ts';

export interface Fence {
  /** The election key, and the revision at which this copy created it. */
  readonly key: string;
  readonly revision: number;
  readonly clock: Clock;
}

interface WaitingPut {
  readonly request: m.PutRequest;
  readonly call: Call;
  readonly resolve: (response: m.PutResponse) => void;
  readonly reject: (error: unknown) => void;
}

/** The puts of one turn share a transaction for each service, because a service is denied as a whole. */
export function fenced(service: Service, { clock, key, revision }: Fence): Service {
  const isElected = createdAt(key, revision);
  /** By their keys up to the last slash. */
  const waiting = new Map<string, WaitingPut[]>();
  const send = async (puts: readonly WaitingPut[]): Promise<void> => {
    try {
      const success = puts.map(({ request }) => putWith(request));
      const request = m.TxnRequest.create({ compare: [isElected], success });
      const { header, responses, succeeded } = await service.txn(request, puts[0]!.call);
      if (!succeeded) throw new Error('another copy has taken over');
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
    // The registrar's transactions write only if their comparisons succeed.
    txn: (request, call) =>
      service.txn(isRead('txn', request) ? request : { ...request, compare: [isElected, ...request.compare] }, call),
  });
}
