// Adapter: sends a check of a held instance in place of its silent agent. The keeper is on another
// host, so it may be refused where the agent is not. That says nothing about the instance.

import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { formatHostPort } from '../../common/config/host-port.ts';
import { askHttp } from '../../common/http/ask-http.ts';
import { healthMethods, servingStatus } from '../../common/port/operations/grpc-health.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { createGrpcClient } from '../../common/wire/grpc/client.ts';
import { type HoldCheck, type HttpHoldCheck, holdCheckTimeoutMs } from '../records/instances/hold-terms.ts';
import { reachTimeoutMs } from './tcp-reach.ts';

/** Refusals that may be meant for the keeper alone. */
const refusals: readonly number[] = [401, 403, 429];

/** Resolves with whether the instance at `address` fails the check. Never rejects. */
export async function failsCheck(address: string, check: HoldCheck, clock: Clock): Promise<boolean> {
  const time = new AbortController();
  const socket = open(address, check);
  let isConnected = false;
  let timer = clock.after(reachTimeoutMs, () => time.abort());
  socket.on('error', () => {});
  socket.once('connect', () => {
    isConnected = true;
    timer.cancel();
    timer = clock.after(holdCheckTimeoutMs, () => time.abort());
  });
  try {
    if (check.kind === 'http') return isFailure(await httpCode(socket, check, time.signal), check);
    const authority = check.serverName || formatHostPort({ host: address, port: check.port });
    const scheme = check.serverName === undefined ? 'http' : 'https';
    const client = createGrpcClient({ connect: () => socket, authority, scheme, clock, responseBytesMax: 1024 });
    const answer = client.unary(healthMethods.check, { service: check.service }, { signal: time.signal });
    return ((await answer.finally(() => client.close())) as { status: number }).status !== servingStatus.serving;
  } catch {
    // A firewall may close the port of a check. But what accepts the connection must speak HTTP.
    return isConnected && check.kind === 'http' && !check.isLocal;
  } finally {
    timer.cancel();
    socket.destroy();
  }
}

function open(host: string, { kind, port, serverName }: HoldCheck): Socket {
  if (serverName === undefined) return connect({ host, port });
  return connectTls({
    host,
    port,
    // This host may trust other authorities than the agent's, and the request has no secrets.
    rejectUnauthorized: false,
    ...(serverName === '' || isIP(serverName) !== 0 ? {} : { servername: serverName }),
    ...(kind === 'grpc' ? { ALPNProtocols: ['h2'] } : {}),
  });
}

async function httpCode(
  socket: Socket,
  { method, path, headers }: HttpHoldCheck,
  signal: AbortSignal,
): Promise<number> {
  const lists = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value]]));
  const question = { method, path, headers: { host: [], ...lists }, body: '', bodyBytesMax: 1, signal };
  return (await askHttp(socket, question)).code;
}

/** Redirects are not followed, because they may lead to any host. */
function isFailure(code: number, { isLocal }: HttpHoldCheck): boolean {
  return code >= 500 || (code >= 400 && !isLocal && !refusals.includes(code));
}
