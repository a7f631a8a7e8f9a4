// Adapter: finds out whether a silent instance is frozen, without a client that would be stuck. The
// system accepts connections for a frozen process, so a probe opens one, ends its own side at once,
// and waits. Every running server then says something or closes the connection; only a frozen one
// does neither. The probe costs one connection for as long as the instance stays frozen. A host
// that is away does not react either, so its instances count as frozen, too.

import { connect, type Socket } from 'node:net';
import { keepAlive } from '../../common/port/listener/kernel-tcp.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { toldTo, waitUntil } from '../../common/runtime/wait.ts';
import type { Endpoint } from './open-instance.ts';

/** After this time, a client tries the instance again, in case it treats probes in its own way. */
const probeMsMax = 10 * 60_000;
/** How long a host may take to accept the connection of a probe, and how soon it is tried again. */
const connectMs = 5_000;
const retryMs = 1_000;
/** The host is away. A refused connection has another meaning: the process has ended. */
const absences: readonly string[] = ['EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN', 'ETIMEDOUT'];

export class FrozenProbes {
  readonly #clock: Clock;
  readonly #sockets = new Set<Socket>();
  readonly #pauses = new Set<() => void>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves when the instance runs, or has ended: its host then refuses connections, which costs
   * no client any time.
   */
  async thawed(place: Endpoint): Promise<void> {
    const endMs = this.#clock.monotonicMs() + probeMsMax;
    const changes = toldTo(this.#pauses);
    for (;;) {
      const hasReacted = await this.#hasReacted(place, endMs);
      if (hasReacted || this.#isClosed || this.#clock.monotonicMs() >= endMs) return;
      if (await waitUntil(this.#clock, { isMet: () => this.#isClosed, changes, timeoutMs: retryMs })) return;
    }
  }

  /** False if the host is away. */
  #hasReacted({ host, port }: Endpoint, endMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect({ host, port, allowHalfOpen: true });
      this.#sockets.add(socket);
      let isAway = true;
      let timer = this.#clock.after(connectMs, () => socket.destroy());
      socket.once('connect', () => {
        isAway = false;
        keepAlive(socket);
        timer.cancel();
        timer = this.#clock.after(endMs - this.#clock.monotonicMs(), () => socket.destroy());
      });
      const finish = (): void => void socket.destroy();
      socket.on('data', finish).on('end', finish);
      socket.on('error', ({ code }: NodeJS.ErrnoException) => {
        isAway = absences.includes(code ?? '');
      });
      socket.on('close', () => {
        timer.cancel();
        this.#sockets.delete(socket);
        resolve(!isAway);
      });
      socket.end();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
    for (const look of this.#pauses) look();
  }
}
