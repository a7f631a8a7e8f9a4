// The responder's counters: plain numbers that other code publishes. All of them only increase,
// except for the gauges at the end.

export type DnsStats = ReturnType<typeof createStats>;

export function createStats() {
  return {
    udpQueries: 0,
    tcpQueries: 0,
    /** By the code in the header; BADVERS counts as `other`. */
    responses: { noerror: 0, formerr: 0, servfail: 0, nxdomain: 0, notimp: 0, refused: 0, other: 0 },
    /** NOERROR without an answer. */
    nodata: 0,
    /** Messages that got no response. */
    dropped: 0,
    truncated: 0,
    cacheHits: 0,
    cacheMisses: 0,
    /** Answers from the last known state while the cluster was unavailable. */
    stale: 0,
    /** Questions sent to recursors, those answered from the cache, and those that got no answer. */
    forwarded: 0,
    forwardedFromCache: 0,
    forwardFailures: 0,
    udpSendErrors: 0,
    tcpAccepted: 0,
    /**
     * Connections closed because there were too many; below, connections on which something other
     * than DNS was sent.
     */
    tcpEvicted: 0,
    tcpBroken: 0,
    /** Registry values that could not be read, counted once per write. */
    unreadableValues: 0,
    /** A gauge. */
    tcpConnections: 0,
  };
}

const rcodeNames = ['noerror', 'formerr', 'servfail', 'nxdomain', 'notimp', 'refused'] as const;

export function countResponse(stats: DnsStats, rcode: number): void {
  stats.responses[rcodeNames[rcode] ?? 'other']++;
}

/** The sums of all counters. */
export function addStats(all: readonly DnsStats[]): DnsStats {
  const sum = createStats();
  for (const stats of all) {
    for (const [name, value] of Object.entries(stats)) {
      if (typeof value === 'number') sum[name as Exclude<keyof DnsStats, 'responses'>] += value;
    }
    for (const [code, value] of Object.entries(stats.responses)) {
      sum.responses[code as keyof DnsStats['responses']] += value as number;
    }
  }
  return sum;
}
