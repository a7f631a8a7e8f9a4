// The marks by which an agent keeps the registration of `rollcall run` or of the SDK. To the agent, the wrapper's
// check is a TTL check, and its drain a maintenance. The record shows both as what they are. Pure.
//
//     run:k3x9            the wrapper lives
//     run:k3x9:tcp:port   the check that the wrapper runs, with its type and its id

import type { InstanceCheck } from './instance.ts';

/** The reason of the maintenance that stands for a drain. */
export const stoppingReason = 'rollcall run is stopping the process';

const wrapperCheckId = /^run:[a-z0-9]+(?::(http|tcp|grpc):(\w+))?$/;

/** Whether this check only shows that a wrapper lives. */
export function isAliveCheck({ id }: Pick<InstanceCheck, 'id'>): boolean {
  return wrapperCheckId.test(id) && unwrapped({ id }).id === id;
}

/** The check as its wrapper would publish it without an agent. */
export function unwrapped<Check extends Pick<InstanceCheck, 'id'>>(check: Check): Check {
  const [, type, id] = wrapperCheckId.exec(check.id) ?? [];
  return type === undefined ? check : { ...check, id, type, ttlMs: undefined };
}
