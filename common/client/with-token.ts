// The same call with a token in its metadata.

import type { Call } from '../wire/api/call.ts';

/** `passedMs` of its time have been spent on authenticating. */
export function withToken(call: Call, token: string | undefined, passedMs = 0): Call {
  const { metadata, timeoutMs } = call;
  return {
    metadata: token === undefined ? metadata : new Map([...metadata, ['token', token]]),
    timeoutMs: timeoutMs === undefined ? undefined : Math.max(0, timeoutMs - passedMs),
    peer: call.peer,
    isRepeatable: call.isRepeatable,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}
