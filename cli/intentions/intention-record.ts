// Reads and changes the intention of one service. A change keeps the fields that it does not name, also
// those of newer releases. Services are DNS labels here.

import { printableLine } from '../../common/printable-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { type Intention, parseIntention, type StoredIntention } from '../../registry/records/intentions/intention.ts';
import type { IntentionChange } from '../../registry/records/intentions/intention-change.ts';
import { intentionsPrefix } from '../../registry/records/key-kinds.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { parseFields } from '../../registry/records/stored-json.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import { deployerOf, roleAdvice } from '../role-advice.ts';
import { emptyRecord, readRecord, rewriteRecord, type StoredRecord } from '../rules/stored-record.ts';
import type { Session } from '../session.ts';

interface Target {
  readonly service: string;
  /** The journal says so. */
  readonly isForced?: boolean;
  readonly isAlwaysWritten?: boolean;
}

/** Rejects if it is unreadable. */
export async function readIntention(session: Session, service: string): Promise<StoredIntention | undefined> {
  return intentionIn(service, await readRecord(session, intentionsPrefix() + service));
}

/** Since when the guards look for its callers; undefined unless a command has made it. */
export async function readCreationMs(session: Session, service: string): Promise<number | undefined> {
  const { createdMs } = parseFields((await readRecord(session, intentionsPrefix() + service)).value);
  return typeof createdMs === 'number' ? createdMs : undefined;
}

/** A new intention has the mode log. `patchOf` is called again after each conflict. Rejects if the record is unreadable. */
export async function changeIntention(
  session: Session,
  target: Target,
  patchOf: (current: StoredIntention | undefined) => Partial<Intention>,
): Promise<IntentionChange> {
  const { after, before } = await rewrite(session, target, (record) => {
    const patch = patchOf(intentionIn(target.service, record));
    const stored = record.modRevision === 0 ? { createdMs: session.clock.wallMs() } : parseFields(record.value);
    const value = JSON.stringify({ mode: 'log', callers: [], networks: [], ...stored, ...patch });
    const parsed = parseIntention(value);
    if ('problem' in parsed) throw failure(`hosts could not read this intention: ${parsed.problem}`);
    return value;
  });
  return { before: ifReadable(before), after: ifReadable(after) };
}

export async function removeIntention(session: Session, target: Target): Promise<IntentionChange> {
  const { isForced, service } = target;
  const { before } = await rewrite(session, target, (record) => {
    if (record.modRevision === 0) throw failure(`${service} has no intention`);
    if (isForced || intentionIn(service, record)?.mode === 'log') return emptyRecord;
    throw failure(
      `the intention of ${service} is enforced, and without it everybody can call ${service}; --force removes it`,
    );
  });
  return { before: ifReadable(before), after: undefined };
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
    const toWrite = `"rollcall role grant-permission ROLE readwrite ${intentionsPrefix()}${changed}"`;
    const advice =
      changed === undefined
        ? roleAdvice('viewer')
        : `${roleAdvice(deployerOf(changed))}; for a viewer with a role of your own, ${toWrite}`;
    throw new ExitError(exitCodes.error, `${message}; ${advice}`, { cause });
  }
}

function rewrite(session: Session, { isForced, service, ...rest }: Target, newValue: (record: StoredRecord) => string) {
  const [key, why] = [intentionsPrefix() + service, isForced ? 'with --force' : ''];
  return rewriteRecord(session, { ...rest, key, subject: `the intention of ${service}`, why }, newValue);
}

export function ifReadable(record: { readonly value: Buffer | string } | undefined): Intention | undefined {
  const parsed = parseIntention(record?.value ?? '');
  return 'value' in parsed ? parsed.value : undefined;
}

function intentionIn(service: string, { modRevision, value }: StoredRecord): StoredIntention | undefined {
  if (modRevision === 0) return undefined;
  const parsed = parseIntention(value);
  if ('value' in parsed) return { ...parsed.value, revision: modRevision };
  throw failure(`the intention of ${service} cannot be read: ${parsed.problem}; ${repairAdvice(service)}`);
}

export function repairAdvice(service: string): string {
  const key = shellWord(intentionsPrefix() + service);
  if (service !== labelOfService(service)) return `delete it with "rollcall del ${key}"`;
  return `correct it with "rollcall put ${key} JSON", or open the service with "rollcall intention remove ${service} --force"`;
}
