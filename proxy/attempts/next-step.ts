// What the proxy does next for one request or connection: wait, connect, retry, hedge, end an attempt, or
// give up. attempts.ts reports each event here and carries the step out, so this file has all rules
// about further tries, and about what a timeout means. Pure.
//
// A try that an instance has certainly not processed costs nothing. Any other try is a *delivery*.
// Work is delivered twice at most, and the retry budget of its service pays for the second time.

import { unreachable } from '../../common/runtime/assert.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { Loss } from './attempt.ts';
import type { Attention, Failure, Work } from './work.ts';

const deliveriesMax = 2;
/** Limits the work for one client while most instances of a large service are down. */
const attemptsMax = 32;
/** A client may connect again before its instance has closed the last connection, or may be about to close. */
const briefWaitMs = 500;
/** After an instance has been frozen for this long, a safe request goes to another one as well. */
const frozenHedgeMs = 60_000;

/** A limit on connections has no place for the work. */
export interface NoRoom {
  readonly cause: string;
  readonly waitedMs: number;
  readonly attention: Attention;
  /** How long the work may wait. */
  readonly queueMs: number;
  /** The queue was already long when the work came. */
  readonly isCrowded: boolean;
}

/** What deadlines.ts has measured at one attempt. `limitMs` is the timeout that has passed. */
export type TimedEvent =
  /** It is still connecting. `isLast`: also the time for the last candidate is over. `isDown`: see `Late`. */
  | { readonly kind: 'slow'; readonly limitMs: number; readonly isLast: boolean; readonly isDown: boolean }
  /** `dead`: its machine answers nothing, and the registry no longer offers it. `isDue`: the client waits for an answer. */
  | { readonly kind: 'timeout'; readonly timeout: Timeout; readonly limitMs: number; readonly isDue: boolean }
  | Late;

export type Timeout = 'response' | 'idle' | 'frozen' | 'unmatched' | 'dead';

/** An attempt has the work, and its answer is overdue, or its instance is frozen. */
interface Late {
  readonly kind: 'late';
  /** The time after which the rules of the service want a hedge has passed. */
  readonly isHedgeDue: boolean;
  readonly frozenMs: number;
  /** The instance fails its checks, or was removed. */
  readonly isDown: boolean;
  readonly hasFailedHedge: boolean;
  /** The rule `max-connections` allows another attempt. */
  readonly hasRoom: boolean;
}

export type Event =
  /** The work has no attempt yet. */
  | { readonly kind: 'begun'; readonly noRoom?: NoRoom | undefined }
  /** An attempt has ended early, and `Progress` has counted that. */
  | {
      readonly kind: 'lost';
      readonly loss: Loss;
      readonly wasDelivered: boolean;
      readonly wasHeard: boolean;
      readonly cause: string;
    }
  | TimedEvent
  /** The balancer has found no instance for the last step. */
  | { readonly kind: 'no candidate'; readonly cause: string };

export interface Progress {
  readonly isAnswered: boolean;
  readonly openAttempts: number;
  /** All attempts so far, open or not. */
  readonly attemptCount: number;
  /** The attempts that have ended and may have been processed. */
  readonly deliveries: number;
  /** The second delivery needs no further budget. */
  readonly isPaid: boolean;
  /** How the latest delivery has failed, or else what this process has lacked for an attempt. */
  readonly failure: Failure | undefined;
  /** The latest refusal by an intention. It is provisional if the client may be a container that is not reported yet. */
  readonly denial: { readonly cause: string; readonly isProvisional: boolean } | undefined;
}

/**
 * Where to look for an instance (candidates.ts). `sound`: untried, and not avoided. `equal`: the same, with the
 * priority of the lost attempt or a better one. `same`: the instance of the lost attempt. `slow`: those that were passed over.
 */
export type Among = 'untried' | 'sound' | 'equal' | 'same' | 'slow';

export interface Opening {
  /** `connect`: the first delivery. `retry`: the second one, after the first has ended. `hedge`: beside the first. */
  readonly kind: 'connect' | 'retry' | 'hedge';
  /** The first of these that has an instance is used. */
  readonly among: readonly Among[];
  /** The retry budget must allow it. */
  readonly isCharged: boolean;
  /** If the new attempt opens, that of the event ends as a timeout with this cause. */
  readonly replaces?: string;
}

export type Step =
  | Opening
  | { readonly kind: 'wait'; readonly for: 'attempt' | 'container' }
  /** Until a place comes free, for at most `ms`. */
  | { readonly kind: 'wait'; readonly for: 'room'; readonly ms: number; readonly noRoom: NoRoom }
  /** The attempt of the event ends, which is the next event. */
  | { readonly kind: 'end'; readonly loss: Loss; readonly cause: string }
  | { readonly kind: 'give up'; readonly failure: Failure };

type Kind = Pick<Work, 'isRequest' | 'repeat'>;

const waitForAttempt: Step = { kind: 'wait', for: 'attempt' };

export function nextStep(event: Event, work: Kind, progress: Progress): Step {
  const { isAnswered, openAttempts } = progress;
  switch (event.kind) {
    case 'begun':
      if (event.noRoom !== undefined) return withoutRoom(event.noRoom);
      return mayOpen(progress) ? opening(['untried'], progress) : withoutCandidate('', work, progress);
    case 'slow':
      return afterSlow(event, work, progress);
    case 'late':
      return afterLate(event, work, progress);
    case 'timeout':
      return afterTimeout(event, work);
    case 'lost':
      if (openAttempts > 0) return waitForAttempt;
      if (isAnswered || !mayOpen(progress) || !mayRepeat(event, work))
        return withoutCandidate(event.cause, work, progress);
      // An instance that has only closed a connection is not in trouble. So the budget does not pay, and no worse priority is needed.
      if (event.loss === 'stale' || event.loss === 'declined') {
        return { ...opening(['equal', 'same', 'untried', 'slow'], progress), isCharged: false };
      }
      return opening(['untried', 'slow'], progress);
    case 'no candidate':
      return withoutCandidate(event.cause, work, progress);
    default:
      return unreachable(event);
  }
}

function mayOpen({ deliveries, attemptCount }: Progress): boolean {
  return deliveries < deliveriesMax && attemptCount < attemptsMax;
}

function timedOut(cause: string): Step {
  return { kind: 'end', loss: 'timeout', cause };
}

/** The last candidate gets more time than the others, unless it is down. */
function afterSlow({ isDown, isLast, limitMs }: Event & { kind: 'slow' }, { repeat }: Kind, progress: Progress): Step {
  const cause = `no connection within ${formatDuration(limitMs)}`;
  if (isLast || isDown || progress.openAttempts > 1) return timedOut(cause);
  return mayOpen(progress) && repeat !== 'never'
    ? { ...opening(['untried'], progress), replaces: cause }
    : waitForAttempt;
}

function afterLate(late: Late, { isRequest, repeat }: Kind, progress: Progress): Step {
  const { frozenMs, hasFailedHedge, hasRoom, isDown, isHedgeDue } = late;
  if (repeat !== 'safe') return waitForAttempt;
  const mayHedge = hasRoom && mayOpen(progress) && progress.deliveries + progress.openAttempts < deliveriesMax;
  const hedge: Opening = { kind: 'hedge', among: ['sound'], isCharged: !progress.isPaid };
  if (isRequest && frozenMs > 0 && isDown) {
    const cause = 'it is frozen and has failed its checks';
    return hasFailedHedge ? timedOut(cause) : mayHedge ? { ...hedge, replaces: cause } : waitForAttempt;
  }
  const isLongFrozen = frozenMs >= frozenHedgeMs;
  if (isLongFrozen && hasFailedHedge) return timedOut('it is frozen, and another instance has failed');
  return mayHedge && (isHedgeDue || isLongFrozen) ? hedge : waitForAttempt;
}

function afterTimeout({ isDue, limitMs, timeout }: Event & { kind: 'timeout' }, { repeat }: Kind): Step {
  switch (timeout) {
    case 'response':
      return timedOut(`no response within ${formatDuration(limitMs)}`);
    case 'frozen':
      return timedOut(`instance: frozen for ${formatDuration(limitMs)}`);
    case 'dead':
      return timedOut('instance: it is no longer available, and its machine does not answer');
    case 'idle':
      return { kind: 'give up', failure: { kind: 'idle', cause: 'idle' } };
    case 'unmatched': {
      const cause = 'the instance no longer matches';
      // That is no fault of the instance, and another one may answer.
      if (isDue && repeat === 'safe') return { kind: 'end', loss: 'stale', cause };
      return { kind: 'give up', failure: { kind: 'broken', cause } };
    }
    default:
      return unreachable(timeout);
  }
}

function opening(among: readonly Among[], { deliveries, isPaid }: Progress): Opening {
  return { kind: deliveries === 0 ? 'connect' : 'retry', among, isCharged: deliveries > 0 && !isPaid };
}

function mayRepeat({ loss, wasDelivered, wasHeard }: Event & { kind: 'lost' }, { repeat }: Kind): boolean {
  if (!wasDelivered) return repeat !== 'never';
  // After a timeout, the instance may still carry out a write, and overwrite a later one.
  return repeat === 'safe' || (repeat === 'idempotent' && loss !== 'timeout' && !wasHeard);
}

/**
 * A client that sends its data and closes does not notice a refusal, and nothing shows beforehand whether a client
 * will do that. So each one that might is queued, as in HAProxy.
 */
function withoutRoom(noRoom: NoRoom): Step {
  const { attention, cause, isCrowded, queueMs, waitedMs } = noRoom;
  const longMs = Math.max(queueMs, briefWaitMs);
  const ms = { waits: 0, 'may close': isCrowded ? briefWaitMs : longMs, 'has closed': longMs }[attention] - waitedMs;
  return ms > 0 ? { kind: 'wait', for: 'room', ms, noRoom } : { kind: 'give up', failure: { kind: 'full', cause } };
}

function withoutCandidate(cause: string, { repeat }: Kind, { denial, failure, openAttempts }: Progress): Step {
  if (openAttempts > 0) return waitForAttempt;
  if (failure !== undefined) return { kind: 'give up', failure };
  if (denial === undefined) return { kind: 'give up', failure: { kind: 'no instance', cause } };
  // By the plain name, a container that is ahead of its engine's report would only lose a SYN.
  if (denial.isProvisional && repeat !== 'never') return { kind: 'wait', for: 'container' };
  return { kind: 'give up', failure: { kind: 'denied', cause: denial.cause } };
}
