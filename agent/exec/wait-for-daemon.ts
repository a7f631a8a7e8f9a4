// Some servers go into the background: the command ends with 0, and a process that it has started
// serves. The service is then that process, and goes on until it ends.

import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { ListeningSocket } from './listening-sockets.ts';

const lookEveryMs = 500;
/** How long a process in the background may take to listen. */
const startMsMax = 5_000;

export interface DaemonOptions {
  readonly clock: Clock;
  /** Whether a process of the command is still running. */
  readonly isRunning: () => boolean;
  /** On which its processes listen. */
  readonly sockets: () => readonly ListeningSocket[];
  /** The port of the service, if it is known. */
  readonly port: () => number | undefined;
  /** The service was in the answers, so its server must be listening now. */
  readonly wasPassing: () => boolean;
  /** Somebody has asked the service to stop. */
  readonly isStopping: () => boolean;
}

/** Resolves at once if the command has left no server, and otherwise when that ends. */
export async function waitForDaemon(options: DaemonOptions): Promise<void> {
  const { clock, isRunning, isStopping, port, sockets, wasPassing } = options;
  const known = port();
  const deadlineMs = clock.monotonicMs() + (wasPassing() ? 0 : startMsMax);
  let isServer = false;
  while (isRunning() && !isStopping()) {
    // Another process may go on when the server has ended, but it is not the service.
    isServer ||= sockets().some((socket) => known === undefined || socket.port === known);
    if (!isServer && clock.monotonicMs() >= deadlineMs) return;
    await sleep(clock, lookEveryMs);
  }
}
