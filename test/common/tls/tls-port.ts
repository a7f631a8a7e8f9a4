// A gateway with a TLS port, and a raw TLS client, for tests.

import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import type { ExecutionContext } from 'ava';
import { type LogFields, type Logger, silentLogger } from '../../../common/log.ts';
import type { ServeServiceOptions } from '../../../common/port/serve/serve-service.ts';
import { type ListenerTlsValues, readServerTls } from '../../../common/tls/server-tls.ts';
import type { CertificateFiles } from '../../harness/certificates.ts';
import { startServer, type TestServer } from '../port/gateway/gateway-server.ts';

/** The values of a listener's settings that make it use this certificate. */
export function listenerTls(
  { cert, key }: CertificateFiles,
  wishes: Partial<ListenerTlsValues> = {},
): ListenerTlsValues {
  return { certFile: cert, keyFile: key, trustedCaFile: '', clientCertAuth: false, ...wishes };
}

export function startTlsServer(
  t: ExecutionContext,
  values: ListenerTlsValues,
  log: Logger = silentLogger,
  options: Partial<ServeServiceOptions> = {},
): Promise<TestServer> {
  const tls = readServerTls(values);
  return startServer(t, { listen: [{ host: '127.0.0.1', port: 0, tls }], log, ...options });
}

/** Resolves with the connection once its handshake is complete; rejects if that fails. */
export function secured(t: ExecutionContext, port: number, options: ConnectionOptions): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, ...options });
    t.teardown(() => socket.destroy());
    socket.once('secureConnect', () => resolve(socket));
    socket.once('error', reject);
    socket.on('error', () => {});
  });
}

/** A logger that records its warnings. */
export function warnings(): { readonly log: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const warn = (message: string, fields?: LogFields): void => {
    lines.push(fields?.peer === undefined ? message : `${message} peer=${fields.peer}`);
  };
  return { log: { ...silentLogger, warn }, lines };
}
