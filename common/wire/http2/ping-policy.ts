// Detects peers that send too many PINGs, with grpc-go's rule (keepalive.EnforcementPolicy). A PING
// that arrives before the minimum interval has passed since the previous one is a strike, unless we
// have sent something in between; too many strikes end the connection. This does not affect clients
// that measure bandwidth with PINGs (as grpc-go does, for each response).

import { type Http2Limits, pingWithoutStreamsMs } from './limits.ts';

export class PingPolicy {
  /** Set whenever HEADERS or DATA are sent. */
  sentSincePing = false;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  readonly #limits: Http2Limits;

  constructor(limits: Http2Limits) {
    this.#limits = limits;
  }

  /** Records a PING; returns false if there were too many. */
  allows(nowMs: number, openStreams: number): boolean {
    const { pingIntervalMinMs, pingStrikesMax, pingWithoutStreams } = this.#limits;
    const sincePingMs = nowMs - this.#lastPingMs;
    this.#lastPingMs = nowMs;
    if (this.sentSincePing || pingIntervalMinMs === 0) {
      this.sentSincePing = false;
      this.#strikes = 0;
      return true;
    }
    const intervalMs = openStreams === 0 && !pingWithoutStreams ? pingWithoutStreamsMs : pingIntervalMinMs;
    if (sincePingMs < intervalMs) this.#strikes++;
    return this.#strikes <= pingStrikesMax;
  }
}
