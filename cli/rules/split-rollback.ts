// Puts the earlier split back after a new one was not approved, unless somebody else has changed it since.

import { isDenied } from '../../common/client/is-denied.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { shellWord } from '../../common/shell-word.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { RulesChange, ServiceRules } from '../../registry/records/routing/service-rules.ts';
import { noSplit, type Split, splitProblem, splitText } from '../../registry/records/routing/split.ts';
import { emptiedServices, tagOf } from '../../registry/resolve/split-parts.ts';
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

export interface RollbackFacts {
  /** The split that applied before, which may be that of `*`. */
  readonly earlier: Split;
  readonly split: Split;
  /** Those whose share was raised. */
  readonly tags: readonly string[];
  readonly instances: readonly Instance[];
  readonly failedTag: string | undefined;
}

/**
 * The earlier split, with a share of zero for each new tag that it would balance like other instances. Undefined if
 * there is no such tag.
 */
export function splitWithoutCanaries(facts: RollbackFacts): Split | undefined {
  const { earlier, failedTag, instances, split, tags } = facts;
  const unlisted = instances.filter((it) => tagOf(it, earlier) === '');
  const fresh = split.filter(({ tag }) => tags.includes(tag) && unlisted.some((it) => tagOf(it, split) === tag));
  const hiding = (shares: Split): Split => [...earlier, ...shares.map(({ tag }) => ({ tag, percent: 0 }))];
  const isUsable = (shares: Split): boolean =>
    shares.length > 0 &&
    splitProblem(hiding(shares)) === undefined &&
    emptiedServices(hiding(shares), instances).length === 0;
  // `stable=90 canary=10` names the present version too, which has the largest share.
  const largest = Math.max(...fresh.map(({ percent }) => percent));
  const lesser = fresh.filter(({ percent }) => percent < largest);
  const hidden = [fresh, fresh.filter(({ tag }) => tag === failedTag), lesser].find(isUsable);
  return hidden && hiding(hidden);
}

/** Puts `change.before` back. Tries again while the cluster is away, until the signal is aborted. Never rejects. */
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
  return { isRolledBack: true, text: `rolled back: ${name} has ${splitWords(before)}` };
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
