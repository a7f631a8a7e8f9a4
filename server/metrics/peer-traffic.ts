// Traffic between this member and each of the others: log appends and round trips, for metrics and
// the v2 statistics.

/**
 * Statistics of round trips, in milliseconds. The deviation uses Welford's method, which stays
 * precise for large sums.
 */
export class Latency {
  current = 0;
  average = 0;
  minimum = Number.POSITIVE_INFINITY;
  maximum = 0;
  #count = 0;
  #squares = 0;

  get standardDeviation(): number {
    return this.#count === 0 ? 0 : Math.sqrt(this.#squares / this.#count);
  }

  add(tookMs: number): void {
    this.#count++;
    this.current = tookMs;
    this.minimum = Math.min(this.minimum, tookMs);
    this.maximum = Math.max(this.maximum, tookMs);
    const off = tookMs - this.average;
    this.average += off / this.#count;
    this.#squares += off * (tookMs - this.average);
  }
}

export class PeerTraffic {
  appendsSent = 0;
  appendsReceived = 0;
  /** Heartbeats that were dropped: no connection, or a full queue. */
  heartbeatsFailed = 0;
  readonly #latencies = new Map<bigint, Latency>();

  /** Counts a message of the consensus core; `taken` says whether the transport accepted it. */
  sent(kind: string, taken: boolean): void {
    if (kind === 'append' && taken) this.appendsSent++;
    else if (kind === 'heartbeat' && !taken) this.heartbeatsFailed++;
  }

  received(kind: string): void {
    if (kind === 'append') this.appendsReceived++;
  }

  roundTrip(member: bigint, tookMs: number): void {
    const latency = this.#latencies.getOrInsertComputed(member, () => new Latency());
    latency.add(tookMs);
  }

  /** Undefined before the first response. */
  latency(member: bigint): Latency | undefined {
    return this.#latencies.get(member);
  }

  /** Forgets members that no longer exist. */
  retain(members: ReadonlySet<bigint>): void {
    for (const id of this.#latencies.keys()) if (!members.has(id)) this.#latencies.delete(id);
  }
}
