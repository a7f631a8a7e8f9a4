// Opens the HTTP port of the proxy: one address for HTTP/1.1, WebSocket, CONNECT and HTTP/2 without
// TLS, which gRPC uses.

import { keepAlive } from '../../common/port/listener/kernel-tcp.ts';
import { type ClientPort, listen, type Sides } from '../../common/port/serve/client-port.ts';
import { type RoleEnvironment, UsageError } from '../../common/runtime/role.ts';
import { readServerTls, wantsTls } from '../../common/tls/server-tls.ts';
import { httpPortLimits } from '../attempts/socket-shares.ts';
import type { ProxyValues } from '../options.ts';
import { rulesProblem } from './access-rules.ts';

export type HttpPortValues = Pick<
  ProxyValues,
  'domain' | 'httpAllowHost' | 'httpListen' | 'httpTls' | 'certFile' | 'keyFile' | 'trustedCaFile' | 'clientCertAuth'
>;

/** Rejects with a UsageError for invalid settings, and a StartError for an unusable address. */
export async function openHttpPort(
  { http, http2 }: Sides,
  values: HttpPortValues,
  { clock, log }: RoleEnvironment,
): Promise<ClientPort> {
  const problem = rulesProblem({ domains: values.domain, allowedHosts: values.httpAllowHost });
  if (problem !== undefined) throw new UsageError(problem);
  if (values.httpTls && !wantsTls(values)) throw new UsageError('--http-tls needs --cert-file and --key-file');
  const tls = values.httpTls ? { tls: readServerTls(values) } : {};
  const port = { ...values.httpListen!, ...tls, option: '--http-listen', ...httpPortLimits };
  return listen({ ...port, http, http2, clock, log, keepAlive });
}
