// The cluster for an elected copy. All copies use the same lease, so that alone would let one that
// was paused and replaced write old states over new ones. Each write therefore compares the election key.

import { isRead } from '../common/client/retry-policy.ts';
import { withCalls } from '../common/client/with-calls.ts';
import type { Call } from '../common/wire/api/call.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { createdAt, eitherOr, putWith } from '../common/wire/api/txn.ts';

export interface Fence {
  /** The election key. */
  readonly key: string;
  /** The revision at which this copy has created it. Writes wait for this. */
  readonly term: () => Promise<number>;
}

export function fenced(service: Service, { key, term }: Fence): Service {
  const write = async (success: m.RequestOp[], call: Call): Promise<m.TxnResponse> => {
    const response = await service.txn(m.TxnRequest.create({ compare: [createdAt(key, await term())], success }), call);
    if (!response.succeeded) throw new Error('the term of this copy has ended');
    return response;
  };
  return withCalls(service, {
    async put(request, call) {
      const { header, responses } = await write([putWith(request)], call);
      return { header, prevKv: responses[0]?.responsePut?.prevKv };
    },
    async txn(request, call) {
      if (isRead('txn', request)) return service.txn(request, call);
      const { header, responses } = await write([eitherOr(request.compare, request.success, request.failure)], call);
      return { ...responses[0]!.responseTxn!, header };
    },
  });
}
