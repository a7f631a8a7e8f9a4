// Ports that serve only health and metrics (etcd's `--listen-metrics-urls`), so that they can be
// reached from places where clients may not connect, and even when all client connections are in
// use.

import type { Declaration } from '../../runtime/route-declaration.ts';
import type { BindOptions } from '../listener/bind.ts';
import { addMetricsRoutes, type Operations } from '../operations/operations-routes.ts';
import { Routes } from '../routes/routes.ts';
import { type ClientPort, type ListenAddress, listen } from './client-port.ts';
import { type SmallSidesOptions, smallSides } from './small-sides.ts';

export interface SmallPortOptions extends Pick<BindOptions, 'mayBeInstance'>, SmallSidesOptions {
  readonly listen: readonly ListenAddress[];
  /** The option that set them, for error messages. */
  readonly option: string;
}

export interface OperationsPortOptions extends SmallPortOptions {
  readonly operations: Operations;
}

export interface OperationsPort {
  readonly addresses: readonly ListenAddress[];
  readonly routes: readonly Declaration[];
  close(): Promise<void>;
}

/** Far more than scrapers and probes need; limits the damage if they fail to close connections. */
const connectionsMax = 256;

/** Rejects with a StartError if any port cannot be opened; the others are then closed. */
export function openOperationsPort(options: OperationsPortOptions): Promise<OperationsPort> {
  const router = new Routes();
  addMetricsRoutes(router, options.operations);
  return openSmallPort(router, options);
}

/** A port with only these routes. Rejects like `openOperationsPort`. */
export async function openSmallPort(router: Routes, options: SmallPortOptions): Promise<OperationsPort> {
  const { option, mayBeInstance, clock, log } = options;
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
