// A gRPC check: asks the health service (grpc.health.v1) for the status of one service, or of the
// whole server if no service is named.

import type { LookupFunction } from 'node:net';
import { healthMethods, servingStatus } from '../../common/port/operations/grpc-health.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { createGrpcClient } from '../../common/wire/grpc/client.ts';
import { type Probe, probeFailure, probeResult } from './probe.ts';
import { openProbeSocket, type SocketTarget, shownTarget } from './probe-socket.ts';

export interface GrpcTarget extends SocketTarget {
  /** Empty for the whole server. */
  readonly service: string;
}

/** The response has a single number. */
const responseBytesMax = 1024;

/** Without `lookup`, the system resolves host names. */
export function grpcProbe(target: GrpcTarget, clock: Clock, lookup: LookupFunction): Probe {
  const { service, tls } = target;
  const address = shownTarget(target);
  const head = `gRPC check ${address}${service === '' ? '' : `/${service}`}`;
  return async (signal) => {
    const client = createGrpcClient({
      connect: () => openProbeSocket(target, lookup, ['h2']),
      authority: tls === undefined || tls.serverName === '' ? address : tls.serverName,
      scheme: tls === undefined ? 'http' : 'https',
      clock,
      responseBytesMax,
    });
    try {
      const { status } = (await client.unary(healthMethods.check, { service }, { signal })) as { status: number };
      if (status === servingStatus.serving) return probeResult('passing', `${head}: success`);
      const word = statusNames[status] ?? `status ${status}`;
      return probeResult('critical', `${head}: ${word}`);
    } catch (error) {
      return probeFailure(head, error);
    } finally {
      client.close();
    }
  };
}

/** As the protocol writes them. */
const statusNames: Readonly<Record<number, string>> = { 0: 'UNKNOWN', 2: 'NOT_SERVING', 3: 'SERVICE_UNKNOWN' };
