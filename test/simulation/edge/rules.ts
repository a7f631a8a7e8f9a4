// The promises of the edge, and the times within which they must be kept.

export const rules = {
  kept: 'an acknowledged registration is never lost',
  gone: 'a deregistered service never returns',
  live: 'a live service has no gap',
  dead: 'a dead service leaves in time',
  answers: 'a reader answers if it can know',
  drain: 'a confirmed drain lasts',
  watch: 'a blocking query gets every change',
  failed: 'a dead host is listed as failed until it returns',
  keeper: 'there is a keeper',
  agree: 'readers agree after healing',
  idle: 'an idle fleet writes nothing',
} as const;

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
