// The promises of a host's HTTP API, and the times within which they must be kept.

export const apiRules = {
  linearizable: 'keys and transactions are linearizable',
  exclusive: 'no more jobs run than their lock allows',
  learns: 'a holder learns of its loss in time',
  waits: 'a wait ends when the host cannot confirm its view',
  steady: 'one lost member stops no job',
  resumes: 'every lock is taken again after healing',
  checks: 'a session ends when its check says so',
  consistent: 'a consistent read has every acknowledged change',
  age: 'a stated age is never less than the true one',
  maxStale: 'an answer is never older than max_stale',
  available: 'the registry can be read in an outage',
  answers: 'requests succeed while nothing is disturbed',
} as const;

export type ApiRule = (typeof apiRules)[keyof typeof apiRules];

/** Ends the run unless `isKept`. It does not throw, so clients and the product's callbacks may call it. */
export type Judge = (rule: ApiRule, isKept: boolean, what: () => string) => void;

/** From the loss of a lock or of the cluster until the holder has stopped. This is Consul's default LockDelay. */
export const noticeMs = 15_000;
/** For anything that needs only a few messages. */
export const promptMs = 2_000;
/** After a disturbance: for broken connections and back-offs. */
export const recoveryMs = 15_000;
/** A restarted agent waits 30 s before it believes a failed check, and tries again every 10 s. */
export const checkAfterTroubleMs = 45_000;
