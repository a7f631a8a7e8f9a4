// The promises of the edge, and the times within which they must be kept.

export const rules = {
  kept: 'an acknowledged registration is never lost',
  gone: 'a deregistered service never returns',
  live: 'a live service has no gap',
  dead: 'a dead service leaves in time',
  answers: 'a reader answers if it can know',
  drain: 'a confirmed drain lasts',
  drainFollows: 'a drain belongs to its process',
  drainedEverywhere: 'a drain succeeds only when Consul no longer returns the instance',
  twin: "Consul's maintenance takes the twin out",
  converges: 'a sync converges',
  own: 'a sync changes only what is its own',
  ports: 'a named port leads to the same instances',
  split: 'a split never sends a client to nothing',
  hidden: 'the plain name never leads to a hidden instance',
  reserve: 'a reserve does not come first',
  tagged: 'a name with a tag ignores the split',
  lastRules: 'a host keeps the last rules',
  closed: 'ACLs never fall open',
  watch: 'a blocking query gets every change',
  failed: 'a dead host is listed as failed until it returns',
  keeper: 'there is a keeper',
  agree: 'readers agree after healing',
  heals: 'deleting keys heals a full store',
  idle: 'an idle fleet writes nothing',
} as const;

/** The number of the named port that some instances have. */
export const metricsPort = 9100;
export const leaseTtlMs = 15_000;
export const checkTtlMs = 6_000;
/** How often a service with a TTL check reports. */
export const reportMs = 2_000;
/** After a disturbance: for broken connections, back-offs, and the lease of an earlier agent. */
export const settleMs = leaseTtlMs + 5_000;
/** From a change on a host to all readers. A TTL check takes longest. */
export const spreadMs = checkTtlMs + 2_000;
/** From a change in the store to all readers. */
export const readMs = 2_000;
/** For an election, or for a keeper to catch up and probe once. */
export const keeperMs = 10_000;
