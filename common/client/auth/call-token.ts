// The token in a call's metadata. etcd's clients send `token`, the JSON gateway `authorization`.

import type { Call } from '../../wire/api/call.ts';

const scheme = 'Bearer ';

/**
 * Python's etcd3 sends the token twice, and repeated values arrive joined by commas, which no token
 * contains. As in etcd, the first one counts.
 */
export function callToken(metadata: ReadonlyMap<string, string>): string | undefined {
  const value = metadata.get('token') ?? metadata.get('authorization');
  if (value === undefined) return undefined;
  const start = value.startsWith(scheme) ? scheme.length : 0;
  const comma = value.indexOf(',', start);
  return comma < 0 ? value.slice(start) : value.slice(start, comma);
}

/** The same call with a token in its metadata. `passedMs` of its time have been spent on authenticating. */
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
