// The promises of intentions, the times within which they must be kept, and the names that a run uses.

export const intentionRules = {
  admits: 'an allowed caller gets in within the stated time',
  awaits: 'a new instance is offered only when its callers can get in',
  keeps: 'an admitted caller is never refused',
  denies: 'a denied caller stays out after the confirmation',
  spares: 'only an enforced intention refuses, and only at its own ports',
  converges: 'the records of the guards converge',
  idle: 'idle guards write nothing',
} as const;

/** From a change until the caller gets in. The simulated guard needs up to 30 ms for each request. */
export const admitMs = 1_000;
/** The same from the end of a disturbance, after which clients and tasks may be in their longest pause. */
export const recoverMs = 15_000;

export const guardedServices = ['db', 'web'] as const;
/** The last one never has an intention. */
export const services = [...guardedServices, 'cache'] as const;
export const callerNames = ['billing', 'report', 'batch'] as const;
export const users = [1001, 1002, 1003] as const;
/** The user of the host and its proxy. */
export const hostUser = 990;
/** These machines run no host. */
export const outsiders = ['10.9.0.5', '10.8.0.5'] as const;
/** The networks that an intention may list, each with the only address in it that a run uses. */
export const networks: Readonly<Record<string, string>> = { '10.9.0.0/24': '10.9.0.5', '10.0.0.2': '10.0.0.2' };
