// Waits until the hosts have confirmed the intention of a service, and ends a command with the result.

import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { type GuardRecords, unconfirmedNodes } from '../../network/intentions/review.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import { type IntentionChange, intentionChangeText } from '../../registry/records/intentions/intention-change.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { firstLines } from '../format/first-lines.ts';
import { awaitGuardRecords } from '../reads/guard-read.ts';
import { recordedNodes } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import { unconfirmedText, weakGuardTexts } from './guard-state.ts';
import { failureFor, readIntention } from './intention-record.ts';

export interface Wait {
  readonly service: string;
  readonly timeoutMs: number;
}

interface Confirmations {
  /** The latest, because hosts skip a revision that another command has replaced. */
  readonly intention: StoredIntention | undefined;
  readonly records: GuardRecords;
  readonly unconfirmed: readonly string[];
}

export function awaitConfirmations(session: Session, { service, timeoutMs }: Wait): Promise<Confirmations> {
  return awaitGuardRecords(session, session.clock.monotonicMs() + timeoutMs, async (records) => {
    const intention = await readIntention(session, service);
    const unconfirmed = intention ? unconfirmedNodes(records, service, intention) : stillApplying(records, service);
    return { intention, records, unconfirmed, isFinal: unconfirmed.length === 0 };
  });
}

/** Prints a change that is stored. Rejects unless all hosts confirm it in time. */
export async function confirmChange(
  session: Session,
  { change, ...wait }: Wait & { readonly change: IntentionChange },
  warningsOf: (records: GuardRecords, intention: StoredIntention) => readonly string[] | Promise<string[]> = () => [],
): Promise<number> {
  const { out, printer } = session;
  const { service, timeoutMs } = wait;
  const text = intentionChangeText(change) || (change.after ? 'unchanged' : 'removed');
  if (printer.format !== 'json') out.write(`intention of ${service}: ${text}\n`);
  const { intention, records, unconfirmed } = await awaitConfirmations(session, wait).catch((error: Error) => {
    const message = `the change is stored, but its confirmations cannot be read: ${error.message}`;
    throw new ExitError(exitCodes.error, message, { cause: error.cause });
  });
  const later = intentionChangeText({ before: change.after, after: intention });
  const warnings = [
    ...(later === '' ? [] : [`somebody has changed the intention again: ${later}`]),
    ...(intention ? await warningsOf(records, intention) : []),
    ...(intention ? firstLines(weakGuardTexts({ intention, records, service }, unconfirmed)) : []),
  ];
  if (printer.format === 'json') out.write(`${JSON.stringify({ service, ...change, unconfirmed, warnings })}\n`);
  for (const warning of warnings) out.complain(`Warning: ${printableLine(warning)}`);
  if (unconfirmed.length === 0) return 0;
  const again = intention ? `; "rollcall intention mode ${service} ${intention.mode}" waits again` : '';
  const registered = new Set((await recordedNodes(session)).map(({ name }) => name));
  throw failureFor(
    session,
    `the change is stored, but after ${formatDuration(timeoutMs)} these hosts may still act as before${again}`,
    firstLines(unconfirmed.map((node) => unconfirmedText({ records, service }, node, registered))),
  );
}

/** The hosts that have yet to drop an intention that was removed. Places and filters last as long as the kernel's rules. */
export function stillApplying({ callers, places, reports }: GuardRecords, service: string): string[] {
  const isOfService = (row: { readonly service: string }): boolean => row.service === service;
  const inKernel = [...places.filter(isOfService), ...callers.filter(({ filters }) => filters.some(isOfService))];
  const reporting = [...reports].flatMap(([node, { confirmed }]) => (confirmed.some(isOfService) ? node : []));
  return [...new Set([...inKernel.map(({ node }) => node), ...reporting])].sort();
}
