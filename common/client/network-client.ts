// Adapter: a cluster client whose connections are real sockets. Simulations call `createClient` with
// a `Dial` of their own instead.

import { defaultClientTls } from '../tls/client-tls.ts';
import { type ClientOptions, type ClusterClient, connectTimeoutDefaultMs, createClient } from './cluster-client.ts';
import { tcpDial } from './endpoints/dial.ts';

const keepAliveDefaultMs = 10_000;
const keepAliveTimeoutDefaultMs = 5_000;

/** Throws UsageError for a bad endpoint list. Connects on the first call. */
export function networkClient(options: ClientOptions): ClusterClient {
  const dial = tcpDial({
    keepsStandby: options.keepsStandby,
    clock: options.clock,
    tls: options.tls ?? defaultClientTls,
    connectTimeoutMs: options.connectTimeoutMs ?? connectTimeoutDefaultMs,
    whyNotConnect: options.whyNotConnect,
    keepAliveMs: options.keepAliveMs ?? keepAliveDefaultMs,
    keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? keepAliveTimeoutDefaultMs,
    ...(options.requestBytesMax === undefined ? {} : { requestBytesMax: options.requestBytesMax }),
    ...(options.responseBytesMax === undefined ? {} : { responseBytesMax: options.responseBytesMax }),
    ...(options.sockets === undefined ? {} : { sockets: options.sockets }),
  });
  return createClient({ ...options, dial });
}
