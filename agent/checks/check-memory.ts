// The state that a check keeps when its definition is edited or the agent restarts. Pure;
// store/check-states.ts stores it. `afterAbsence` decides what remains valid after a restart.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { checkStatuses } from '../../registry/records/instances/instance.ts';
import { type ProbeResult, probeResult } from './probe.ts';

export const silenceMemorySchema = v.object({
  /** Time left until the check turns critical without a report. */
  leftMs: v.number(),
  /** The observed interval between reports; 0 after only one report. */
  paceMs: v.number(),
  /** Restarts since the last report for which the process got extra time. */
  excused: v.number(),
});

export const checkMemorySchema = v.object({
  status: v.picklist(checkStatuses),
  /** Wall-clock ms at which the check got this status; missing in files of older versions. */
  since: field.optionalNumber,
  /** How often its status has changed, so that of two memories the newer is known. */
  changes: field.optionalNumber,
  summary: field.string,
  output: field.string,
  /** See flap-window.ts. */
  streak: field.number,
  weakened: field.optional(v.boolean()),
  /** The agent has left, or was away for long, and no probe has confirmed the status since. */
  isInDoubt: field.optional(v.boolean()),
  /** What remains of the grace period. Missing after the first success. */
  graceLeftMs: field.optionalNumber,
  /** See `RunningCheck.criticalMs`. */
  criticalMs: field.optionalNumber,
  /** Only for TTL checks that a process reports to. */
  silence: v.optional(silenceMemorySchema),
});
export type CheckMemory = field.Value<typeof checkMemorySchema>;

export const rememberedCheckSchema = v.object({
  /** The ids of the service and of the check within it. */
  service: field.string,
  check: field.string,
  memory: checkMemorySchema,
});
export type RememberedCheck = field.Value<typeof rememberedCheckSchema>;

/** Status of a service on this agent, which may have no checks. */
export const rememberedServiceSchema = v.object({
  service: field.string,
  status: v.picklist(checkStatuses),
  /** Wall-clock ms at which it got this status. */
  since: v.pipe(v.number(), v.safeInteger()),
});
export type RememberedService = field.Value<typeof rememberedServiceSchema>;

export interface RememberedStates {
  readonly checks: readonly RememberedCheck[];
  readonly services: readonly RememberedService[];
}

export interface Absence {
  /** From the last save to the start of this agent. */
  readonly ms: number;
  /**
   * The host, and with it every process, was restarted in the meantime; or this data directory is a
   * copy from another host.
   */
  readonly rebooted: boolean;
  /** The last agent has deregistered everything, so a dead process has left the answers at once. */
  readonly hasLeft?: boolean;
}

/** After a longer absence, the old status is no longer used. */
const believedMs = 600_000;
/** After a longer absence, the lease may have expired, and a dead process left the answers. */
export const trustedMs = 10_000;
/** An agent that keeps crashing must not keep a dead process passing forever. */
const excusedMax = 5;

/**
 * Returns the part of `memory` that is still valid after an absence of the agent, or undefined to
 * start from scratch. `ttlMs` comes from the current definition; it is undefined for probes. A
 * critical check always stays critical until there is a new result.
 *
 * The TTL continues while the agent is down, but reports made during that time are lost. So a
 * process that reported regularly gets time for its next report, and one whose deadline passed
 * during the absence gets a whole TTL. After an absence longer than the TTL, nothing shows that the
 * process still runs, so the check is critical until it reports. A reboot counts as a long absence:
 * the process that reported has ended, and the wall clock may say anything.
 */
export function afterAbsence(
  memory: CheckMemory,
  ttlMs: number | undefined,
  { hasLeft, ms, rebooted }: Absence,
): CheckMemory | undefined {
  const recent = isRecent({ ms, rebooted });
  const isCritical = memory.status === 'critical';
  const { silence, graceLeftMs = 0, criticalMs = 0, ...known } = memory;
  // Processes that started with the host have their whole grace period, and failures of earlier
  // ones say nothing about them.
  const leftOfGraceMs = rebooted ? Number.POSITIVE_INFINITY : graceLeftMs - ms;
  const rest = {
    ...known,
    ...(leftOfGraceMs > 0 ? { graceLeftMs: leftOfGraceMs } : {}),
    ...(rebooted || criticalMs === 0 ? {} : { criticalMs }),
  };
  if (ttlMs === undefined && recent && !isCritical && (ms > trustedMs || hasLeft)) return { ...rest, isInDoubt: true };
  if (ttlMs === undefined) return recent || isCritical ? rest : undefined;
  // Without a deadline, nothing says how old the last report is.
  if (silence === undefined) return isCritical ? rest : undefined;
  const leftMs = Math.min(ttlMs, silence.leftMs) - (rebooted ? Math.max(ms, believedMs) : ms);
  const isExcusable = recent && ms <= ttlMs && silence.excused < excusedMax;
  const excused = isExcusable ? Math.min(ttlMs, timeForNextReport(silence.paceMs, leftMs)) : 0;
  const hasRunOut = leftMs <= 0 && excused === 0 && !isCritical;
  return {
    ...(hasRunOut ? runOut(rest, ttlMs) : rest),
    silence: {
      leftMs: Math.max(leftMs, excused, 0),
      paceMs: silence.paceMs,
      excused: silence.excused + (excused > leftMs ? 1 : 0),
    },
  };
}

/** The initial status must not apply instead, because it may be `passing`. */
function runOut({ since: _, changes = 0, ...memory }: CheckMemory, ttlMs: number): CheckMemory {
  return { ...memory, ...noReport(ttlMs), changes: changes + 1 };
}

/** The result of a TTL check whose deadline has passed. */
export function noReport(ttlMs: number): ProbeResult {
  return probeResult('critical', `no report within ${formatDuration(ttlMs)}`);
}

/** Whether the processes of this host are most likely those of before the absence. */
export function isRecent({ ms, rebooted }: Absence): boolean {
  return ms <= believedMs && !rebooted;
}

/** Twice the reporting interval, plus a second for the process to reconnect to the agent. */
export function timeForNextReport(paceMs: number, leftMs: number): number {
  if (paceMs > 0) return 2 * paceMs + 1000;
  return leftMs > 0 ? 0 : Number.POSITIVE_INFINITY;
}
