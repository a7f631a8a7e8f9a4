// What a protocol and the loop of attempts (attempts.ts) know about each other.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Gate } from '../../network/intentions/gate.ts';
import type { Sender } from '../../network/intentions/plan.ts';
import type { AccessLog, AccessRecord } from '../access-log.ts';
import type { Assignment } from '../balance/assignment.ts';
import type { Absence, Balancer, Destination } from '../balance/balancer.ts';
import type { Client } from '../balance/destination-rules.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import type { Endpoint } from '../sockets/open-instance.ts';
import type { Attempt } from './attempt.ts';
import type { Limits } from './limits.ts';
import type { SocketShares, SocketUser } from './socket-shares.ts';

/** Instances of a service, or one host that is none. */
export type Target = Destination | Endpoint;

/**
 * When work may be sent again. `unprocessed`: if no instance has processed it. `idempotent`: also
 * after its connection broke. `safe`: also while an instance may still be working on it.
 */
export type Repeat = 'never' | 'unprocessed' | 'idempotent' | 'safe';

/** `has closed`: the client may have sent everything and closed. `may close`: it might be about to. */
export type Attention = 'waits' | 'may close' | 'has closed';

export interface Work {
  /** A request ends by itself; a connection may stay forever. */
  readonly isRequest: boolean;
  readonly repeat: Repeat;
  /** The instance has taken all that the client has sent, and needs more. */
  readonly isClientsTurn: boolean;
  /** Whether the client certainly waits for more from the instance that it stays with. */
  isOwed?(attempt: Attempt): boolean;
  /** Whether the client would notice a refusal. Default: a request `waits`, and a connection `may close`. */
  attention?(): Attention;
  /** Called about once a second, or more often, while the work is open. */
  lasted?(): void;
  /** Starts the work on this attempt, and calls `attempt.onCancel`. */
  open(attempt: Attempt): void;
  /** The loop has given up and cancelled all attempts. Informs the client. */
  abort(failure: Failure): void;
  /** Called once, at the end. `service` is empty if no instance was chosen. */
  ended(service: string): void;
  /** The fields of the access log that only the protocol knows. */
  record(): AccessRecord;
}

export interface Failure {
  readonly kind: 'no instance' | 'broken' | 'timeout' | 'idle' | 'full' | 'denied';
  /** For `no instance`: why the last one could not be reached, or empty. For `full`: the limit. */
  readonly cause: string;
  readonly absence?: Absence | undefined;
}

export interface AttemptsContext {
  readonly balancer: Balancer;
  readonly clock: Clock;
  readonly accessLog: Pick<AccessLog, 'write'> | undefined;
  /** Without it, no intention applies. */
  readonly gate?: Pick<Gate, 'isUnknown' | 'judge' | 'onChange' | 'refusalOfStandIn'> | undefined;
  /** Without them, no work is refused. */
  readonly shares?: SocketShares | undefined;
}

export interface Plan extends SocketUser, Client {
  /** Those that apply unless the service has rules. */
  readonly limits: Limits;
  /** The user or container that has dialed a virtual address. Other clients count as the whole machine. */
  readonly sender?: Sender | undefined;
  /** The instance that this client should stay with. */
  readonly preferred?: InstanceLoad | undefined;
  /** A health check of Rollcall, which counts as no use. */
  readonly isProbe?: boolean;
  /** Counts the client against the limit of its route, or returns why that has no place for it. */
  readonly takePlace?: (() => string | undefined) | undefined;
  /** Called when no instance is left, with the attempts whose connections were refused. */
  readonly onRefusals?: ((refusers: readonly Assignment[]) => void) | undefined;
}
