// For whom the v2 API makes its v3 calls. One request can lead to several, each with a deadline of
// its own.

import { type OutgoingCall, outgoingCall } from '../../client/outgoing-call.ts';
import type { Call } from '../../wire/api/call.ts';

export type V2Caller = Pick<Call, 'metadata' | 'peer' | 'certificateName'>;

export function callFor({ metadata, peer, certificateName }: V2Caller, timeoutMs?: number): OutgoingCall {
  return outgoingCall({ metadata, peer, certificateName, timeoutMs });
}
