// The result of one run of a check, and the interface between the schedule (check-runner.ts) and
// the sockets (http-probe.ts, tcp-probe.ts). Probes have no timers: the runner aborts the signal on
// a timeout.

import { printableText } from '../../common/printable-text.ts';
import { isShortage } from '../../common/runtime/error-text.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { opensslReason } from '../../common/tls/tls-problem.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';

/** How many bytes of output are kept for the local API; the same as in Consul. */
export const probeOutputBytesMax = 4096;
/** Length limit for a summary, because every copy of the instance record has it. */
export const probeSummaryLengthMax = 200;

export interface ProbeResult {
  readonly status: CheckStatus;
  /**
   * One line for the instance record, without times or counters, so that equal results have equal
   * text.
   */
  readonly summary: string;
  /** The long form for the local API, at most probeOutputBytesMax. */
  readonly output: string;
  /**
   * This host has no file, memory or process left for the probe, which says nothing about the
   * target.
   */
  readonly undecided?: true;
}

/** What a probe knows before its end. */
export interface ProbeProgress {
  /**
   * The result if the time is up now; `problem` says so. Without it, `problem` is the result. A
   * server whose response does not end has still answered, and a program has perhaps written why it
   * hangs.
   */
  atTimeout?: (problem: ProbeResult) => ProbeResult;
}

/**
 * Runs once. Never rejects, because every error is a critical result. Settles soon after `signal`
 * aborts.
 */
export type Probe = (signal: AbortSignal, progress?: ProbeProgress) => Promise<ProbeResult>;

/**
 * A result whose long form equals its summary. URLs are masked, because servers like to name that
 * of a database when they cannot reach it.
 */
export function probeResult(status: CheckStatus, summary: string): ProbeResult {
  const line = maskUrls(readable(summary)).replace(/\s+/g, ' ').trim().slice(0, probeSummaryLengthMax);
  // A cut between the halves of a surrogate pair would leave an invalid character.
  const whole = line.replace(/[\ud800-\udbff]$/, '');
  return { status, summary: whole, output: whole };
}

/** The result of a probe that ended with `error`. */
export function probeFailure(head: string, error: unknown, reason: string = describeFailure(error)): ProbeResult {
  const result = probeResult('critical', `${head}: ${reason}`);
  return isShortage(error) ? { ...result, undecided: true } : result;
}

/**
 * The text that a target sent, without anything that could control a terminal, and at most
 * probeOutputBytesMax long.
 */
export function probeOutput(text: string): string {
  const bytes = Buffer.from(readable(text));
  if (bytes.length <= probeOutputBytesMax) return bytes.toString();
  // The last character may be incomplete.
  return bytes
    .subarray(0, probeOutputBytesMax)
    .toString()
    .replace(/\ufffd{1,3}$/, '');
}

/** Programs color their output, which says nothing here (ECMA-48, SGR). */
const colors = new RegExp(`${String.fromCharCode(27)}\\[[\\d;]*m`, 'g');

function readable(text: string): string {
  return printableText(text.replace(colors, '').replaceAll('\r\n', '\n'));
}

/**
 * One line about a failed connection: Node's message, which has the call, code and address, or its
 * cause if there is none. OpenSSL's messages differ in every process, so only their reason is
 * taken.
 */
export function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof AggregateError && error.errors.length > 0) {
    return error.errors.map((each: unknown) => describeFailure(each)).join('; ');
  }
  const reason = opensslReason(error);
  if (reason === 'wrong version number') return 'the server does not speak TLS';
  return reason === '' ? error.name : reason;
}
