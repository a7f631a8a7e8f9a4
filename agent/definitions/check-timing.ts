// What Consul's clients see of the interval and the timeout of a check: those that were chosen, as
// Go writes durations. A check that was registered by itself has a text for both, `0s` if need be.

import type { CheckDefinition } from '../checks/check-definition.ts';

export interface CheckTiming {
  readonly interval?: string;
  readonly timeout?: string;
}

export function checkTiming({ hasOwnTimeout, isSeparate, schedule, target }: CheckDefinition): CheckTiming {
  const none = isSeparate ? '0s' : undefined;
  const isProbe = target.kind !== 'ttl' && target.kind !== 'alias';
  const interval = isProbe ? goDuration(schedule.intervalMs) : none;
  const timeout = isProbe && hasOwnTimeout ? goDuration(schedule.timeoutMs) : none;
  return { ...(interval === undefined ? {} : { interval }), ...(timeout === undefined ? {} : { timeout }) };
}

/** Prints as Go does, because Terraform compares the text: `3600000` -> `1h0m0s`, `1500` -> `1.5s`, `900` -> `900ms`. */
export function goDuration(ms: number): string {
  if (ms < 1000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000) % 60];
  const seconds = `${(ms % 60_000) / 1000}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}
