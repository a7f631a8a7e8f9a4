// Describes a change of an intention, for the command that makes it and for the journal. Pure.

import type { Intention } from './intention.ts';

/** Undefined stands for no intention. */
export interface IntentionChange {
  readonly before: Intention | undefined;
  readonly after: Intention | undefined;
}

/** Its callers, and then its networks. */
export function entriesOf(intention: Intention | undefined): string[] {
  return intention === undefined ? [] : [...intention.callers, ...intention.networks];
}

/** `mode enforce (was log), allowed billing, revoked 10.9.0.0/24`; empty if nothing has changed. */
export function intentionChangeText({ after, before }: IntentionChange): string {
  const [was, is] = [entriesOf(before), entriesOf(after)];
  if (after === undefined)
    return before ? `removed (was ${before.mode}, and allowed ${was.join(', ') || 'nobody'})` : '';
  return [
    ...(after.mode === before?.mode ? [] : [`mode ${after.mode}${before ? ` (was ${before.mode})` : ''}`]),
    ...is.filter((entry) => !was.includes(entry)).map((entry) => `allowed ${entry}`),
    ...was.filter((entry) => !is.includes(entry)).map((entry) => `revoked ${entry}`),
  ].join(', ');
}

/** `mode log (was enforce)`, `allowed billing` or `removed`; empty unless the change admits somebody who was refused. */
export function weakeningText({ after, before }: IntentionChange): string {
  if (before?.mode !== 'enforce') return '';
  if (after?.mode !== 'enforce') return after === undefined ? 'removed' : `mode ${after.mode} (was enforce)`;
  const added = entriesOf(after).filter((entry) => !entriesOf(before).includes(entry));
  return added.map((entry) => `allowed ${entry}`).join(', ');
}
