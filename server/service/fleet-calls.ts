// Lets the calls of a fleet's hosts share the work of the members. A log entry or a round of reads costs each member
// several messages and wake-ups, which is many times the cost of one more call in it. So in a fleet they follow each
// other at a distance. A call after a quiet moment does not wait, and neither does a call of any other client.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Call } from '../../common/wire/api/call.ts';
import type { RangeRequest, RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { MethodName } from '../../common/wire/api/generated/service.ts';
import { defaultPrefix, joinPrefix } from '../../registry/records/declaration.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { AuthCommandKind, type Command } from '../commands/generated/commands.ts';
import { fleetLeasesMin } from './background-tick.ts';
import { isReadOnly, isSerializable } from './request-checks.ts';

/** The time from one log entry of a fleet to the next, and the same for the reads on one member. */
export const fleetGapMs = 20;
/** `Call.peer` of what a core node does for machines that join. */
export const joinPeer = 'join';

const areas = [defaultPrefix, joinPrefix].map((prefix) => Buffer.from(prefix));
const keeper = Buffer.from(keeperRecord.key());
const hostUser = 'rollcall-agent-';
const accessKinds: readonly AuthCommandKind[] = [
  AuthCommandKind.ROLE_ADD,
  AuthCommandKind.USER_ADD,
  AuthCommandKind.USER_GRANT_ROLE,
  AuthCommandKind.ROLE_GRANT_PERMISSION,
  AuthCommandKind.ROLE_REVOKE_PERMISSION,
];

/** Whether the command writes the registry, or the role of a host. The keeper's writes follow each other, and never wait. */
export function isFleetCommand({ auth, deleteRange, put, txn }: Command): boolean {
  if (auth !== undefined) return accessKinds.includes(auth.kind) && auth.request.includes(hostUser);
  if (txn !== undefined) return isOurs(keyOf(txn.success[0])) && !txn.compare.some(({ key }) => key.equals(keeper));
  return isOurs((put ?? deleteRange)?.key);
}

/** Whether the call is a linearizable read of the registry by a joined host, or one for a join. */
export function isFleetRead(name: MethodName, request: unknown, { certificateName, peer }: Call): boolean {
  if (peer !== joinPeer && certificateName?.startsWith(hostUser) !== true) return false;
  if (name === 'txn') {
    const txn = request as TxnRequest;
    return isOurs(keyOf(txn.success[0])) && isReadOnly(txn) && !isSerializable(txn);
  }
  if (name !== 'range') return name === 'roleGet' || name === 'userGet';
  const { countOnly, key, revision, serializable } = request as RangeRequest;
  // The later pages of a list have a revision. With a count, a host measures whether the cluster has room.
  return isOurs(key) && !serializable && revision === 0 && !countOnly;
}

export class ReadBeat {
  readonly #clock: Clock;
  readonly #leaseCount: () => number;
  #next: Promise<void> | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, leaseCount: () => number) {
    this.#clock = clock;
    this.#leaseCount = leaseCount;
  }

  /** Undefined if a read need not wait. */
  next(): Promise<void> | undefined {
    if (this.#next !== undefined || this.#leaseCount() < fleetLeasesMin) return this.#next;
    const nowMs = this.#clock.monotonicMs();
    const waitMs = this.#lastMs + fleetGapMs - nowMs;
    this.#lastMs = nowMs;
    if (waitMs <= 0) return undefined;
    this.#next = new Promise((resolve) =>
      this.#clock.after(waitMs, () => {
        this.#next = undefined;
        this.#lastMs = this.#clock.monotonicMs();
        resolve();
      }),
    );
    return this.#next;
  }
}

function keyOf(operation: RequestOp | undefined): Buffer | undefined {
  if (operation?.requestTxn !== undefined) return keyOf(operation.requestTxn.success[0]);
  return (operation?.requestPut ?? operation?.requestDeleteRange ?? operation?.requestRange)?.key;
}

function isOurs(key: Buffer | undefined): boolean {
  return key !== undefined && areas.some((area) => area.equals(key.subarray(0, area.length)));
}
