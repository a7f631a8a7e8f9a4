// What the proxy does next for one request or connection: wait, connect, retry, hedge, or give up.
// attempts.ts reports each event here and carries the step out, so this file has all rules about
// further tries. Pure.
//
// A try that an instance has certainly not processed costs nothing. Any other try is a *delivery*.
// Work is delivered twice at most, and the retry budget of its service pays for the second time.

import { unreachable } from '../../common/runtime/assert.ts';
import type { Loss } from './leg.ts';
import type { Attention, Failure, Work } from './work.ts';

const deliveriesMax = 2;
/** Limits the work for one client while most instances of a large service are down. */
const legsMax = 32;
/** A client may connect again before its instance has closed the last connection, or may be about to close. */
const briefWaitMs = 500;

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

export type Event =
  /** The work has no leg yet. */
  | { readonly kind: 'begun'; readonly noRoom?: NoRoom | undefined }
  /** A leg has ended early, and `Progress` has counted that. */
  | {
      readonly kind: 'lost';
      readonly loss: Loss;
      readonly wasDelivered: boolean;
      readonly wasHeard: boolean;
      readonly cause: string;
    }
  /** The only leg is still connecting after the connect timeout. It ends if another one opens. */
  | { readonly kind: 'slow' }
  /** A leg has the work, and its answer is overdue. */
  | { readonly kind: 'late'; readonly hasRoom: boolean }
  /** The balancer has found no instance for the last step. */
  | { readonly kind: 'no candidate'; readonly cause: string };

export interface Progress {
  readonly isAnswered: boolean;
  readonly openLegs: number;
  /** All legs so far, open or not. */
  readonly legCount: number;
  /** The legs that have ended and may have been processed. */
  readonly deliveries: number;
  /** The second delivery needs no further budget. */
  readonly isPaid: boolean;
  /** How the latest delivery has failed, or else what this process has lacked for a leg. */
  readonly failure: Failure | undefined;
  /** The latest refusal by an intention. It is provisional if the client may be a container that is not reported yet. */
  readonly denial: { readonly cause: string; readonly isProvisional: boolean } | undefined;
}

/**
 * Where to look for an instance (candidates.ts). `sound`: untried, and not avoided. `equal`: the same, with the
 * priority of the lost leg or a better one. `same`: the instance of the lost leg. `slow`: those that were passed over.
 */
export type Among = 'untried' | 'sound' | 'equal' | 'same' | 'slow';

export interface Opening {
  /** `connect`: the first delivery. `retry`: the second one, after the first has ended. `hedge`: beside the first. */
  readonly kind: 'connect' | 'retry' | 'hedge';
  /** The first of these that has an instance is used. */
  readonly among: readonly Among[];
  /** The retry budget must allow it. */
  readonly isCharged: boolean;
}

export type Step =
  | Opening
  | { readonly kind: 'wait'; readonly for: 'leg' | 'container' }
  /** Until a place comes free, for at most `ms`. */
  | { readonly kind: 'wait'; readonly for: 'room'; readonly ms: number; readonly noRoom: NoRoom }
  | { readonly kind: 'give up'; readonly failure: Failure };

type Kind = Pick<Work, 'repeat'>;

const waitForLeg: Step = { kind: 'wait', for: 'leg' };

export function nextStep(event: Event, work: Kind, progress: Progress): Step {
  const { deliveries, isAnswered, isPaid, legCount, openLegs } = progress;
  const mayOpen = deliveries < deliveriesMax && legCount < legsMax;
  switch (event.kind) {
    case 'begun':
      if (event.noRoom !== undefined) return withoutRoom(event.noRoom);
      return mayOpen ? opening(['untried'], progress) : withoutCandidate('', work, progress);
    case 'slow':
      return mayOpen && work.repeat !== 'never' ? opening(['untried'], progress) : waitForLeg;
    case 'late': {
      const mayHedge = work.repeat === 'safe' && event.hasRoom && deliveries + openLegs < deliveriesMax;
      return mayOpen && mayHedge ? { kind: 'hedge', among: ['sound'], isCharged: !isPaid } : waitForLeg;
    }
    case 'lost':
      if (openLegs > 0) return waitForLeg;
      if (isAnswered || !mayOpen || !mayRepeat(event, work)) return withoutCandidate(event.cause, work, progress);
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

function withoutCandidate(cause: string, { repeat }: Kind, { denial, failure, openLegs }: Progress): Step {
  if (openLegs > 0) return waitForLeg;
  if (failure !== undefined) return { kind: 'give up', failure };
  if (denial === undefined) return { kind: 'give up', failure: { kind: 'no instance', cause } };
  // By the plain name, a container that is ahead of its engine's report would only lose a SYN.
  if (denial.isProvisional && repeat !== 'never') return { kind: 'wait', for: 'container' };
  return { kind: 'give up', failure: { kind: 'denied', cause: denial.cause } };
}
