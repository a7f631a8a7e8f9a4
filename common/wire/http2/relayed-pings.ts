// Holds back the answer to a client's keepalive while all its streams are relayed to servers that are silent.
// The client's own timeout then ends the connection, as it would without the relay.

import type { Clock } from '../../runtime/clock.ts';
import type { Http2Connection } from './connection.ts';

/** gRPC has one keepalive in flight. A client that sends more gets its oldest answered. */
const heldMax = 16;
/** The pause between two looks doubles, because most servers answer at once or never. */
const pauseMs = { min: 2, max: 256 } as const;

export class RelayedPings {
  readonly #connection: Pick<Http2Connection, 'closed' | 'streams'>;
  readonly #clock: Clock;
  /** Some clients expect the answers in the order of their PINGs. */
  readonly #held: (() => void)[] = [];

  constructor(connection: Pick<Http2Connection, 'closed' | 'streams'>, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** As `ConnectionEvents.pinged`. */
  add(answer: () => void, isKeepalive: boolean): void {
    if (!isKeepalive && this.#held.length === 0) answer();
    else if (this.#held.push(answer) === 1) this.#look(pauseMs.min);
    else if (this.#held.length > heldMax) this.#held.shift()!();
  }

  #look(nextMs: number): void {
    if (this.#connection.closed) return;
    const signs = this.#connection.streams.values().map(({ receiver }) => receiver.askServer?.() ?? true);
    if (signs.length === 0 || signs.includes(true)) for (const answer of this.#held.splice(0)) answer();
    else this.#clock.after(nextMs, () => this.#look(Math.min(2 * nextMs, pauseMs.max)));
  }
}
