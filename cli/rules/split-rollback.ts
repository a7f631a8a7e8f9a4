// Puts the earlier split back after a new one has failed, unless somebody else has changed it since.

import { isDenied } from '../../common/client/is-denied.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { shellWord } from '../../common/shell-word.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { RulesChange, ServiceRules } from '../../registry/records/routing/service-rules.ts';
import { noSplit, splitText } from '../../registry/records/routing/split.ts';
import type { Session } from '../session.ts';
import { changeRules } from './rules-record.ts';

const retryForMs = 600_000;
const pauses = { minMs: 200, maxMs: 2_000 } as const;

export interface SplitChange extends RulesChange {
  /** See `policyName`. */
  readonly name: string;
}

export interface Ending {
  readonly isRolledBack: boolean;
  /** Says which split applies now. */
  readonly text: string;
}

/** Tries again while the cluster is away, until the signal is aborted. Never rejects. */
export async function rollBack(
  session: Session,
  change: SplitChange,
  why: string,
  signal: AbortSignal,
): Promise<Ending> {
  const { clock, out, random } = session;
  const untilMs = clock.monotonicMs() + retryForMs;
  for (let failures = 0; ; failures++) {
    try {
      return await restore(session, change, why);
    } catch (error) {
      const problem = `cannot roll back: ${messageOf(error)}`;
      if (!isOutage(error) || signal.aborted || clock.monotonicMs() > untilMs) {
        return { isRolledBack: false, text: `${problem}; ${staysText(change)}` };
      }
      if (failures === 0) out.complain(`Warning: ${why}; ${problem}; trying again`);
      await sleep(clock, backoffMs(failures, { ...pauses, random }), signal);
    }
  }
}

async function restore(session: Session, { after, before, name }: SplitChange, why: string): Promise<Ending> {
  const { after: now } = await changeRules(session, { name, why: `rolled back: ${why}` }, (current) =>
    hasSameSplit(current, after) ? { split: before.split } : {},
  );
  // This also holds if an earlier attempt has lost only its response.
  if (!hasSameSplit(now, before)) return { isRolledBack: false, text: replacedText(now) };
  return { isRolledBack: true, text: `rolled back: ${name} has ${splitWords(before)} again` };
}

/** Whether a failed call to the cluster may succeed later. */
export function isOutage(error: unknown): boolean {
  const { cause } = error as Error;
  return cause instanceof ApiError && !isDenied(cause);
}

export function hasSameSplit(a: ServiceRules, b: ServiceRules): boolean {
  return splitWords(a) === splitWords(b);
}

export function replacedText(now: ServiceRules): string {
  return `somebody else has changed the split, and that change stays: the service has ${splitWords(now)}`;
}

export function staysText({ after, before, name }: SplitChange): string {
  if (hasSameSplit(after, before)) return `${splitWords(after)} stays, as before this command`;
  const words = before.split?.map((share) => splitText([share])) ?? ['--remove'];
  return `${splitWords(after)} stays; to go back: rollcall service split ${[name, ...words].map(shellWord).join(' ')}`;
}

function splitWords({ split = noSplit }: ServiceRules): string {
  return split.length === 0 ? 'no split of its own' : `the split ${splitText(split)}`;
}
