// One of the servers in --recursor: its address, whether it replies, and whether it sends our own
// queries back to us. Queries with names that exist nowhere find out: at the start, and while it
// does not reply.

import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { Logger } from '../../common/log.ts';

/**
 * `unknown`: not checked yet, and used like `working`. `silent`: used only if no other one replies.
 * `looping`: leads back to us, and is not used.
 */
export type RecursorState = 'unknown' | 'working' | 'silent' | 'looping';

export class Recursor {
  readonly address: HostPort;
  readonly #log: Logger;
  #state: RecursorState = 'unknown';
  /** How many replies it has sent. */
  replies = 0;

  constructor(address: HostPort, log: Logger) {
    this.address = address;
    this.#log = log;
  }

  get state(): RecursorState {
    return this.#state;
  }

  get name(): string {
    return formatHostPort(this.address);
  }

  replied(): void {
    this.replies++;
    if (this.#state === 'silent') this.#log.info('the recursor replies again', { recursor: this.name });
    if (this.#state !== 'looping') this.#state = 'working';
  }

  failed(problem: string): void {
    if (this.#state === 'silent' || this.#state === 'looping') return;
    this.#state = 'silent';
    this.#log.warn('the recursor does not reply', { recursor: this.name, problem });
  }

  /** It sends the questions about this name back to us, but not all others. */
  loopedFor(name: string): void {
    const message =
      'forwarding loop: the recursor sends the zone of this name back to us, so names that we lack there fail';
    this.#log.warn(message, { recursor: this.name, name });
  }

  /** A query that we sent to it has come back to us, or (false) no longer does. */
  looped(isLoop: boolean): void {
    if (isLoop === (this.#state === 'looping')) return;
    this.#state = isLoop ? 'looping' : 'working';
    if (isLoop) {
      this.#log.error('the recursor sends our own queries back to us: not using it', { recursor: this.name });
    } else {
      this.#log.info('the recursor no longer sends our queries back: using it again', { recursor: this.name });
    }
  }
}
