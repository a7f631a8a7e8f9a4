// Serializable reads that the cache cannot answer: read-only transactions and range streams. The
// member that answers may lag, but no connection may go back in time, so the proxy then asks for a
// linearizable answer.

import type { OpenStream } from '../../common/client/service-stream.ts';
import { type Call, withChange, withSend } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type {
  RangeRequest,
  RangeStreamResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import type { SeenRevisions } from './seen-revisions.ts';

type Txn = (request: TxnRequest, call: Call) => Promise<TxnResponse>;

/** For transactions that only read. `forward` notes what the client has seen. */
export async function steadyTxn(
  forward: Txn,
  seen: SeenRevisions,
  request: TxnRequest,
  call: Call,
): Promise<TxnResponse> {
  const seenRevision = seen.of(call.peer);
  try {
    const response = await forward(request, call);
    if ((response.header?.revision ?? 0) >= seenRevision) return response;
  } catch (error) {
    // A transaction that reads an old revision may ask for one that the member does not have yet.
    if (!isApiError(error, 'futureRevision')) throw error;
  }
  const hasOps = request.success.length + request.failure.length > 0;
  const response = await forward(hasOps ? linearizable(request) : withLinearizableRead(request), call);
  const { header } = response;
  // Older than what was acknowledged: the cluster has another history (wiped, or restored).
  if (header !== undefined && header.revision < seenRevision) {
    seen.reset(header);
    seen.saw(call.peer, header.revision);
  }
  return hasOps ? response : { ...response, responses: [] };
}

/** One linearizable read makes the whole transaction linearizable. */
function linearizable(request: TxnRequest): TxnRequest {
  const strict = (op: RequestOp): RequestOp =>
    op.requestRange === undefined ? op : { ...op, requestRange: { ...op.requestRange, serializable: false } };
  return { ...request, success: request.success.map(strict), failure: request.failure.map(strict) };
}

/** For a transaction that only compares: counts a compared key, which the client may read. */
function withLinearizableRead(request: TxnRequest): TxnRequest {
  const [compared] = request.compare;
  if (compared === undefined) return request;
  const ops = [get({ key: compared.key, countOnly: true })];
  return { ...request, success: ops, failure: ops };
}

/**
 * The revision of a range stream comes with its last message, when it is too late to ask again. So
 * the stream is linearizable from the start if the client has seen a revision before.
 */
export function steadyRangeStream(
  forward: OpenStream<RangeRequest, RangeStreamResponse>,
  seen: SeenRevisions,
): OpenStream<RangeRequest, RangeStreamResponse> {
  return (call, out) => {
    const noting = withSend(out, (response) => {
      const revision = response.rangeResponse?.header?.revision;
      if (revision !== undefined) seen.saw(call.peer, revision);
      return out.send(response);
    });
    return withChange(forward(call, noting), (request) =>
      seen.of(call.peer) > 0 ? { ...request, serializable: false } : request,
    );
  };
}
