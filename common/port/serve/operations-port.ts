// Ports that serve only health and metrics (etcd's `--listen-metrics-urls`), so that they can be
// reached from places where clients may not connect, and even when all client connections are in
// use.

import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Declaration } from '../../runtime/route-declaration.ts';
import type { BindOptions } from '../listener/bind.ts';
import { addMetricsRoutes, type Operations } from '../operations/operations-routes.ts';
import type { BrowserPolicy } from '../routes/browser-policy.ts';
import { Routes } from '../routes/routes.ts';
import { type ClientPort, type ListenAddress, listen } from './client-port.ts';
import { smallSides } from './small-sides.ts';

export interface OperationsPortOptions extends Pick<BindOptions, 'mayBeInstance'> {
  readonly operations: Operations;
  readonly browsers: BrowserPolicy;
  readonly listen: readonly ListenAddress[];
  /** The option that set them, for error messages. */
  readonly option: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface OperationsPort {
  readonly addresses: readonly ListenAddress[];
  readonly routes: readonly Declaration[];
  close(): Promise<void>;
}

/** Far more than scrapers and probes need; limits the damage if they fail to close connections. */
const connectionsMax = 256;

/** Rejects with a StartError if any port cannot be opened; the others are then closed. */
export async function openOperationsPort(options: OperationsPortOptions): Promise<OperationsPort> {
  const { option, mayBeInstance, clock, log } = options;
  const router = new Routes();
  addMetricsRoutes(router, options.operations);
  const sides = smallSides(router, options);
  const { http, http2 } = sides;
  const ports: ClientPort[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(ports.map((port) => port.close()));
    await sides.close();
  };
  try {
    for (const address of options.listen) {
      ports.push(await listen({ ...address, option, mayBeInstance, clock, log, http2, http, connectionsMax }));
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses: ports.map(({ address }) => address), routes: router.declarations, close };
}
