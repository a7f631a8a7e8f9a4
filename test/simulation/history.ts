// Compares the responses that clients got with the one true history. Every acknowledged command
// must be in it once, with exactly this response, after everything that was acknowledged before the
// call was made (linearizability: the log is the proof, and every response identifies its position
// by its revision). Unacknowledged commands may be in it or not.

import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
} from '../../common/wire/api/generated/messages.ts';
import { demand } from './journal.ts';
import type { TrueCommand, Truth } from './truth.ts';
import { need } from './user-model.ts';

/** What had been acknowledged to any client when a call was made. */
export interface Floor {
  readonly atMs: number;
  readonly position: number;
  readonly revision: number;
}

type Answer = { readonly header: ResponseHeader | undefined };

export class History {
  acknowledged = 0;
  private readonly truth: Truth;
  private readonly nowMs: () => number;
  private position = 0;
  private revision = 1;

  constructor(truth: Truth, nowMs: () => number) {
    this.truth = truth;
    this.nowMs = nowMs;
  }

  /** Call this when a call is made. */
  floor(): Floor {
    return { atMs: this.nowMs(), position: this.position, revision: this.revision };
  }

  /** A call with a unique value was answered. */
  marked(what: string, mark: string, floor: Floor, answer: Answer): void {
    const command = this.truth.withMark(mark);
    demand(command !== undefined, () => `${what} was acknowledged and is in no log`);
    this.fits(what, command, floor, answer);
  }

  private fits(what: string, command: TrueCommand, floor: Floor, answer: Answer): void {
    const { outcome, position, revision, atMs } = command;
    demand(
      'response' in outcome && outcome.response !== undefined,
      () => `${what} was acknowledged, but in the log it is refused`,
    );
    const expected = show(outcome.response);
    const found = show(answer);
    demand(found === expected, () => `${what} was answered ${found}, in the log's order it is ${expected}`);
    demand(atMs >= floor.atMs, () => `${what} took effect before it was asked for`);
    demand(
      position > floor.position && revision >= floor.revision,
      () =>
        `${what} has place ${position} and revision ${revision}; ${floor.position} and ${floor.revision} were known when it was asked for`,
    );
    this.raise(position, revision);
    this.acknowledged++;
  }

  deleted(what: string, request: DeleteRangeRequest, floor: Floor, answer: DeleteRangeResponse): void {
    const revision = revisionOf(what, answer, this.truth);
    if (answer.deleted === 0) {
      const there = this.rangeAt(request, revision);
      demand(there.length === 0, () => `${what} found nothing at revision ${revision}, where ${there.length} keys are`);
      demand(revision >= floor.revision, () => `${what} saw revision ${revision}, older than ${floor.revision}`);
      this.raise(0, revision);
      return;
    }
    const command = this.truth.at(revision);
    const same = command?.kind === 'deleteRange' && show(command.request) === show(request);
    demand(same, () => `${what} was acknowledged at revision ${revision}, which is something else's`);
    this.fits(what, command!, floor, answer);
  }

  /**
   * A change of users was acknowledged: the first one after the given number of changes, or a later
   * one.
   */
  changedUsers(before: number): void {
    this.raise(this.truth.users.positionOf(before + 1), 0);
  }

  /**
   * `floor` is undefined for a serializable read, which may be outdated. The user must have had the
   * permission in the state that the read shows.
   */
  read(what: string, request: RangeRequest, floor: Floor | undefined, answer: RangeResponse, user?: string): void {
    const revision = revisionOf(what, answer, this.truth);
    const { from, to } = this.truth.positionsAt(revision);
    const shown = { from: Math.max(from, floor?.position ?? 0), to };
    demand(
      this.truth.users.couldEver(user, [need('read', request.key, request.rangeEnd)], shown),
      () =>
        `${what} was answered to ${user ?? 'a client without a user'}, who had no permission at revision ${revision}`,
    );
    const at = request.revision === 0 ? revision : request.revision;
    const expected = show(this.rangeAt(request, at));
    const found = show(answer.kvs);
    demand(found === expected, () => `${what} shows ${found}, revision ${at} is ${expected}`);
    if (floor === undefined) return;
    demand(
      revision >= floor.revision,
      () => `${what} is stale: it shows revision ${revision}, ${floor.revision} was known when it was asked for`,
    );
    this.raise(0, revision);
    this.acknowledged++;
  }

  private rangeAt({ key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>, revision: number): KeyValue[] {
    return this.truth.stateAt(
      revision,
      key.toString('latin1'),
      rangeEnd.length === 0 ? null : rangeEnd.toString('latin1'),
    );
  }

  private raise(position: number, revision: number): void {
    this.position = Math.max(this.position, position);
    this.revision = Math.max(this.revision, revision);
  }
}

function revisionOf(what: string, { header }: Answer, truth: Truth): number {
  const { revision } = header!;
  demand(revision <= truth.revision, () => `${what} shows revision ${revision}, ${truth.revision} is the newest`);
  return revision;
}

/**
 * Text that is equal for equal messages. Only the revision of headers is included: the rest depends
 * on the responding member.
 */
export function show(value: unknown): string {
  return JSON.stringify(value, (name, part: unknown) => {
    if (typeof part === 'bigint') return `${part}n`;
    if (name === 'header' && part !== null && typeof part === 'object') return (part as ResponseHeader).revision;
    const buffer = part as { type?: string; data?: number[] } | null;
    return buffer?.type === 'Buffer' ? Buffer.from(buffer.data!).toString('latin1') : part;
  });
}
