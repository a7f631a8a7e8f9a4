// Reads and changes the intention of one service. A change keeps the fields that it does not name, also
// those of newer releases. Services are DNS labels here.

import { printableLine } from '../../common/printable-text.ts';
import { InvalidUpdate, type StoredRecord, UnreadableRecord } from '../../common/records/record-keys.ts';
import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  creationOf,
  type Intention,
  intentionRecords,
  type StoredIntention,
} from '../../registry/records/intentions/intention.ts';
import type { IntentionChange } from '../../registry/records/intentions/intention-change.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { removeSetting, type Setting, updateSetting } from '../change-author.ts';
import { storeOf } from '../cluster-call.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import { deployerOf, roleAdvice } from '../role-advice.ts';
import type { Session } from '../session.ts';

interface Target {
  readonly service: string;
  /** The journal says so. */
  readonly isForced?: boolean;
  readonly isAlwaysWritten?: boolean;
}

/** Rejects if it is unreadable. */
export async function readIntention(session: Session, service: string): Promise<StoredIntention | undefined> {
  return withRevision(await intentionRecords.get(storeOf(session), service).catch(explain(service)));
}

/** Since when the guards look for its callers; undefined unless a command has made it. */
export async function readCreationMs(session: Session, service: string): Promise<number | undefined> {
  return creationOf((await intentionRecords.getRaw(storeOf(session), service))?.value);
}

/** A new intention has the mode log. `patchOf` is called again after each conflict. Rejects if the record is unreadable. */
export async function changeIntention(
  session: Session,
  target: Target,
  patchOf: (current: StoredIntention | undefined) => Partial<Intention>,
): Promise<IntentionChange> {
  const first = { mode: 'log', callers: [], networks: [], createdMs: session.clock.wallMs() } as const;
  return updateSetting(session, settingOf(target), (stored) => ({
    ...(stored === undefined && first),
    ...patchOf(withRevision(stored)),
  })).catch(explain(target.service));
}

export async function removeIntention(session: Session, target: Target): Promise<IntentionChange> {
  const { isForced, service } = target;
  const value = await removeSetting(session, settingOf(target), (stored) => {
    if (stored === undefined) throw failure(`${service} has no intention`);
    if (isForced || intentionRecords.parse(stored.value).mode === 'log') return;
    throw failure(
      `the intention of ${service} is enforced, and without it everybody can call ${service}; --force removes it`,
    );
  }).catch(explain(service));
  return { before: ifReadable(value && { value }), after: undefined };
}

export function noIntention(service: string): ExitError {
  return failure(
    `${service} has no intention, so everybody can call it; "rollcall intention allow CALLER ${service}" creates one`,
  );
}

/** Prints a line for each reason, because the message of an error has only one. */
export function failureFor({ out }: Session, message: string, reasons: readonly string[]): ExitError {
  for (const reason of reasons) out.complain(printableLine(reason));
  return failure(message);
}

/** Adds the missing grant to a refusal. `changed`: the service whose intention the command changes. */
export async function withRightsAdvice<T>(work: () => Promise<T>, changed?: string): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const { cause, message } = error as Error;
    if (!isApiError(cause, 'permissionDenied')) throw error;
    const toWrite = `"rollcall role grant-permission ROLE readwrite ${intentionRecords.prefix}${changed}"`;
    const advice =
      changed === undefined
        ? roleAdvice('viewer')
        : `${roleAdvice(deployerOf(changed))}; for a viewer with a role of your own, ${toWrite}`;
    throw new ExitError(exitCodes.error, `${message}; ${advice}`, { cause });
  }
}

export function ifReadable(record: { readonly value: Buffer | string } | undefined): Intention | undefined {
  const parsed = intentionRecords.read(record?.value ?? '');
  return 'value' in parsed ? parsed.value : undefined;
}

function settingOf({ isAlwaysWritten, isForced, service }: Target): Setting<Intention> {
  const [subject, why] = [`the intention of ${service}`, isForced ? 'with --force' : ''];
  return { kind: intentionRecords, name: service, subject, why, isAlwaysWritten };
}

function withRevision(stored: StoredRecord<Intention> | undefined): StoredIntention | undefined {
  return stored && { ...stored.record, revision: stored.modRevision };
}

function explain(service: string): (error: Error) => never {
  return (error) => {
    if (error instanceof InvalidUpdate) throw failure(`hosts could not read this intention: ${error.message}`);
    if (!(error instanceof UnreadableRecord)) throw error;
    throw failure(`the intention of ${service} cannot be read: ${error.message}; ${repairAdvice(service)}`);
  };
}

export function repairAdvice(service: string): string {
  const key = shellWord(intentionRecords.key(service));
  if (service !== labelOfService(service)) return `delete it with "rollcall del ${key}"`;
  return `correct it with "rollcall put ${key} JSON", or open the service with "rollcall intention remove ${service} --force"`;
}
