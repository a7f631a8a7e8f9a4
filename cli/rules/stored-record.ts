// Reads and changes one record that operators own, such as the rules or the intention of a service.
// A change compares the key's revision, and starts again after a conflict.

import { backoffMs } from '../../common/runtime/backoff.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { changeWithNote } from '../change-author.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { pagesOf } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

/** Each conflict means that another command has succeeded, so this many may run together. */
const attemptsMax = 50;
const pauses = { minMs: 20, maxMs: 500 } as const;
/** Stands for a key that is absent. */
export const emptyRecord = '{}';

export interface StoredRecord {
  readonly value: string;
  /** When it was read; 0 if the key was absent. */
  readonly modRevision: number;
}

interface Rewrite {
  readonly key: string;
  /** `the rules of web` */
  readonly subject: string;
  /** For the journal, which finds out by itself what has changed. */
  readonly why?: string | undefined;
  /** The key gets a new revision even if its value stays the same. */
  readonly isAlwaysWritten?: boolean;
}

export async function readRecord(session: Session, key: string): Promise<StoredRecord> {
  const [kv] = (await pagesOf(session)(RangeRequest.create({ key: Buffer.from(key) }))).kvs;
  return { value: kv?.value.toString() ?? emptyRecord, modRevision: kv?.modRevision ?? 0 };
}

/** `newValue` is called again after each conflict. */
export async function rewriteRecord(
  session: Session,
  { isAlwaysWritten, key, subject, why = '' }: Rewrite,
  newValue: (record: StoredRecord) => string,
): Promise<{ readonly before: StoredRecord; readonly after: StoredRecord }> {
  for (let conflicts = 0; conflicts < attemptsMax; conflicts++) {
    const before = await readRecord(session, key);
    const value = newValue(before);
    const operation = value === emptyRecord ? remove(key) : put(key, value);
    const isNeeded = isAlwaysWritten || value !== before.value || value === emptyRecord;
    if (!isNeeded || (await changeWithNote(session, [operation], why, [isUnchanged(key, before.modRevision)]))) {
      return { before, after: { ...before, value } };
    }
    await sleep(session.clock, backoffMs(conflicts, { ...pauses, random: session.random }));
  }
  throw new ExitError(exitCodes.error, `others keep changing ${subject}; this command has changed nothing`);
}
