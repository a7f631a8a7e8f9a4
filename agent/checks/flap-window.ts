// Decides when a series of probe results changes the status of a check. A pure function, so that
// thresholds can be tested without sockets or time; check-runner.ts runs the probes.
//
// Worked example, rise 2, fall 3, starting critical:
//   result  ok        ok       bad      bad      ok       bad bad bad
//   state   critical  passing  passing  passing  passing  …   …   critical

import type { CheckStatus } from '../../registry/records/instances/instance.ts';

export interface FlapThresholds {
  /**
   * Consecutive good results (passing or warning) after which a failing check recovers; at least 1.
   */
  readonly rise: number;
  /** Consecutive critical results after which a check becomes critical; at least 1. */
  readonly fall: number;
  /**
   * Consecutive critical results after which a passing check gets the status warning; default:
   * `fall`, so that it becomes critical instead.
   */
  readonly fallWarning?: number;
}

export interface FlapWindow {
  readonly status: CheckStatus;
  /**
   * Consecutive results so far that contradict `status`: good ones count up from 0, critical ones
   * down. Always less than the threshold that they may reach.
   */
  readonly streak: number;
  /** The status is warning because of failures, not because a probe said so. */
  readonly weakened?: boolean;
}

/** The window of a check that has not run yet. */
export function openFlapWindow(status: CheckStatus): FlapWindow {
  return { status, streak: 0 };
}

/**
 * The window after another result. Warning counts as good, because the process answers: changes
 * between passing and warning take effect at once, and only a check that is failing needs several
 * good results.
 */
export function observe(window: FlapWindow, result: CheckStatus, thresholds: FlapThresholds): FlapWindow {
  const { status, streak, weakened = false } = window;
  if (result === 'critical') {
    const failures = Math.max(0, -streak) + 1;
    if (status === 'critical' || failures >= thresholds.fall) return { status: 'critical', streak: 0 };
    if (failures < (thresholds.fallWarning ?? thresholds.fall)) return { ...window, streak: -failures };
    return { status: 'warning', streak: -failures, weakened: true };
  }
  if (status !== 'critical' && !weakened) return { status: result, streak: 0 };
  const successes = Math.max(0, streak) + 1;
  return successes >= thresholds.rise ? { status: result, streak: 0 } : { ...window, streak: successes };
}
