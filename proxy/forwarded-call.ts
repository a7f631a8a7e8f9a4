// The parts of a client's call that are forwarded to the cluster: its deadline, its cancellation,
// the metadata that etcd servers read, and its path through proxies. Everything else (user-agent,
// cookies, headers of HTTP intermediaries) is removed.

import { callToken } from '../common/client/auth/call-token.ts';
import type { Call } from '../common/wire/api/call.ts';
import { discoveryLeaseName } from '../common/wire/api/discovery-lease.ts';
import { extendProxyClients, extendProxyPath, proxyClientsName, proxyPathName } from '../common/wire/api/proxy-path.ts';

/**
 * Besides the token: etcd's WithRequireLeader and client version, and trace context
 * (w3.org/TR/trace-context), and the mark of a lease for service discovery.
 */
const forwarded = ['hasleader', 'client-api-version', 'traceparent', 'tracestate', discoveryLeaseName] as const;

/**
 * etcd takes the common name of a certificate for the user of a call without a token, unless the
 * call has this mark of its own gateway (server/auth/store.go, AuthInfoFromTLS). Core nodes go by
 * the path through proxies.
 */
const gatewayMark = ['grpcgateway-accept', '*/*'] as const;

/**
 * `proxy`: the name of this proxy; `peer`: the address of its client, unless the call is made for
 * several. Throws the refusal of a call that runs in a loop.
 */
export function forwardedMetadata(
  metadata: ReadonlyMap<string, string>,
  proxy: string,
  peer?: string,
): ReadonlyMap<string, string> {
  const kept = new Map<string, string>([[proxyPathName, extendProxyPath(metadata.get(proxyPathName), proxy)]]);
  kept.set(...gatewayMark);
  if (peer !== undefined) kept.set(proxyClientsName, extendProxyClients(metadata.get(proxyClientsName), peer));
  const token = callToken(metadata);
  if (token !== undefined) kept.set('token', token);
  for (const name of forwarded) {
    const value = metadata.get(name);
    if (value !== undefined) kept.set(name, value);
  }
  return kept;
}

/**
 * The call in the form that the cluster gets. `timeoutMaxMs` limits its deadline or adds one.
 * Throws like `forwardedMetadata`.
 */
export function forwardCall(call: Call, proxy: string, timeoutMaxMs?: number): Call {
  const { timeoutMs } = call;
  return {
    metadata: forwardedMetadata(call.metadata, proxy, call.peer),
    timeoutMs: timeoutMaxMs === undefined ? timeoutMs : Math.min(timeoutMaxMs, timeoutMs ?? timeoutMaxMs),
    peer: call.peer,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}
