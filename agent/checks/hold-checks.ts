// Chooses the checks of a service that the keeper of the registry may repeat while this agent is
// silent: those that ask the instance itself, change nothing, and have no secrets. Pure.

import { isLoopback } from '../../common/config/host-port.ts';
import {
  type HoldCheck,
  holdChecksMax,
  holdCheckTimeoutMs,
  holdFallMax,
  isHoldCheck,
} from '../../registry/records/instances/hold-terms.ts';
import type { CheckDefinition } from './check-definition.ts';
import { atHome } from './check-home.ts';
import { isPublic } from './check-secrets.ts';
import { requestHeaders, socketTarget } from './http-probe.ts';
import type { SocketTarget } from './probe-socket.ts';

interface Home {
  readonly address: string;
  readonly port: number;
}

export function holdChecksOf(checks: readonly CheckDefinition[], home: Home): readonly HoldCheck[] {
  return checks
    .filter(({ schedule, tag }) => tag === undefined && schedule.timeoutMs <= holdCheckTimeoutMs)
    .map((check) => published(atHome(check, home)!, home))
    .filter(isHoldCheck)
    .slice(0, holdChecksMax);
}

/** Undefined, or no valid `HoldCheck`, if the keeper cannot repeat it. */
function published({ target, schedule }: CheckDefinition, home: Home): unknown {
  const fall = Math.min(schedule.fall, holdFallMax);
  if (target.kind === 'grpc') {
    return isOfInstance(target, home) ? { kind: 'grpc', ...wayTo(target), fall, service: target.service } : undefined;
  }
  if (target.kind !== 'http' || !isPublic(target)) return undefined;
  const url = new URL(target.url);
  const socket = socketTarget(target, { ...target, url });
  if (!isOfInstance(socket, home)) return undefined;
  const headers = Object.entries(requestHeaders(url, target.headers));
  return {
    kind: 'http',
    ...wayTo(socket),
    fall,
    method: target.method,
    path: url.pathname,
    headers: Object.fromEntries(headers.map(([name, values]) => [name, values.join(', ')])),
    ...(isSameHost(socket, home) ? {} : { isLocal: true }),
  };
}

/** On loopback, only the port of the service is known to be the same server as on its address. */
function isOfInstance(target: SocketTarget, home: Home): boolean {
  const isLocal = target.host === 'localhost' || isLoopback(target.host);
  return isSameHost(target, home) || (isLocal && target.port === home.port);
}

function isSameHost({ host }: SocketTarget, { address }: Home): boolean {
  return host.toLowerCase() === address.toLowerCase();
}

function wayTo({ host, port, tls }: SocketTarget): Pick<HoldCheck, 'port' | 'serverName'> {
  return tls === undefined ? { port } : { port, serverName: tls.serverName || host };
}
