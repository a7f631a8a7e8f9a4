// The cluster for an elected copy. All copies use the same lease, so that alone would let one that
// was paused and replaced write old states over new ones. Each write therefore compares the election key.

import * as m from '../common/api/generated/messages.ts';
import type { Service } from '../common/api/generated/service.ts';
import { isRead } from '../common/client/retry-policy.ts';
import { withCalls } from '../common/client/with-calls.ts';

/** `election`: the key, and the revision at which this copy created it. */
export function fenced(service: Service, election: { readonly key: string; readonly revision: number }): Service {
  const isElected = m.Compare.create({
    key: Buffer.from(election.key),
    target: m.CompareCompareTarget.CREATE,
    result: m.CompareCompareResult.EQUAL,
    createRevision: election.revision,
  });
  return withCalls(service, {
    async put(requestPut, call) {
      const request = m.TxnRequest.create({ compare: [isElected], success: [m.RequestOp.create({ requestPut })] });
      const { header, responses, succeeded } = await service.txn(request, call);
      if (!succeeded) throw new Error('another copy has taken over');
      return m.PutResponse.create({ ...responses[0]?.responsePut, header });
    },
    // The registrar's transactions write only if their comparisons succeed.
    txn: (request, call) =>
      service.txn(isRead('txn', request) ? request : { ...request, compare: [isElected, ...request.compare] }, call),
  });
}
