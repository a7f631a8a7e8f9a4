// Adapter: one HTTP listener of the agent.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { formatHostPort, type HostPort } from '../common/config/host-port.ts';
import type { Logger } from '../common/log.ts';
import { bind } from '../common/port/listener/bind.ts';
import { processDescriptors, withinDescriptors } from '../common/port/listener/descriptor-limit.ts';
import { farewell } from '../common/port/listener/farewell.ts';
import { answerHalfOpen } from '../common/port/listener/half-open.ts';
import { limitConnections } from '../common/port/listener/http-connections.ts';
import { httpPort } from '../common/port/listener/http-port.ts';
import { isKept } from '../common/port/listener/kept-sockets.ts';
import type { ListenAddress } from '../common/port/serve/client-port.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { DescriptorAccount } from '../common/runtime/limits/descriptor-pool.ts';
import { heldRequestsLimit, type LimitSize } from '../common/runtime/limits/held-requests.ts';
import { StartError } from '../common/runtime/role.ts';
import { pollsMax } from './requests/long-polls.ts';

/** One address may have half of them: all long polls with their reserve, and its other requests. */
const connectionsMax = 20_000;
/**
 * How long a connection may be idle. Consul never closes one, and a client that sends a request
 * just then gets an error. So this is long, and not an interval at which programs usually ask.
 */
const idleMs = 330_000;
/** How long requests in progress may take after a stop request: some write to the cluster. */
const stopGraceMs = 2_000;

export interface HttpListener {
  /** Has the chosen port if port 0 was requested. */
  readonly address: ListenAddress;
  /** Whether systemd keeps the port open until the next process of the unit listens. */
  readonly isKept: boolean;
  handle(listener: (request: IncomingMessage, response: ServerResponse) => void): void;
  /** Answers the requests in progress first. Idempotent. */
  close(): Promise<void>;
}

/**
 * Rejects with a StartError that names `flag` if it cannot listen on the address. `ports`: how many
 * such listeners share the file descriptors of the process.
 */
export async function listenHttp(
  place: ListenAddress,
  flag: string,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
  ports = 1,
): Promise<HttpListener> {
  const server = createServer({ keepAliveTimeout: idleMs });
  answerHalfOpen(server, clock);
  // The port opens before the agent has loaded its services. Requests that arrive earlier wait, at
  // most one per connection.
  const early: (readonly [IncomingMessage, ServerResponse])[] = [];
  const wait = (request: IncomingMessage, response: ServerResponse): void => void early.push([request, response]);
  server.on('request', wait);
  const connections = limitConnections(server, {
    connectionsMax: connectionsOfEach(ports),
    descriptors: apiDescriptors(ports),
    option: flag,
    clock,
    log,
  });
  const port = httpPort(server, { ...place, clock, log });
  const bound = await bind(port.listener, place).catch((error: NodeJS.ErrnoException) => {
    throw listenError(error, place, flag);
  });
  const close = async (): Promise<void> => {
    const closed = port.close();
    connections.dismiss();
    const timer = clock.after(stopGraceMs, () => server.closeAllConnections());
    await Promise.race([closed, farewell(clock)]);
    server.closeIdleConnections();
    await closed;
    timer.cancel();
  };
  let closing: Promise<void> | undefined;
  return {
    address: { ...place, ...bound },
    get isKept() {
      return isKept({ transport: 'tcp', ...place });
    },
    handle(listener) {
      server.off('request', wait);
      server.on('request', listener);
      for (const [request, response] of early.splice(0)) listener(request, response);
    },
    close() {
      closing ??= close();
      return closing;
    },
  };
}

/** The limit of the long polls of an agent with so many listeners. */
export function waitsLimit(ports: number): LimitSize {
  return heldRequestsLimit({ wanted: pollsMax, connectionsMax: connectionsOfEach(ports) });
}

/** The connections of all its listeners, which its long polls claim. */
export function apiDescriptors(ports: number): DescriptorAccount {
  return processDescriptors.port('the API of the agent', waitsLimit(ports).reserve);
}

function connectionsOfEach(ports: number): number {
  return Math.floor(withinDescriptors(connectionsMax * ports) / ports);
}

function listenError(error: NodeJS.ErrnoException, address: HostPort, flag: string): StartError {
  const reasons: Readonly<Record<string, string>> = {
    EADDRINUSE: 'the address is in use by another process',
    EACCES: 'not permitted (ports below 1024 need privileges)',
    ENOENT: 'the directory does not exist',
    EADDRNOTAVAIL: 'this machine has no such address',
  };
  const reason = reasons[error.code ?? ''] ?? error.message;
  return new StartError(`${flag} ${formatHostPort(address)}: ${reason}`, { cause: error });
}
