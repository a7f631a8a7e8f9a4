// Reads and changes the record with the rules of one service. A change compares the key's revision,
// and keeps the fields that it does not name, also those of newer releases.

import { backoffMs } from '../../common/runtime/backoff.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { rulesPrefix } from '../../registry/model/key-kinds.ts';
import { everyService } from '../../registry/model/routing-keys.ts';
import type { RulesChange } from '../../registry/model/rules-change.ts';
import { noRules, parseRules, type ServiceRules } from '../../registry/model/service-rules.ts';
import { parseFields } from '../../registry/model/stored-json.ts';
import { changeWithNote } from '../change-author.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { pagesOf } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

/** Each conflict means that another command has succeeded, so this many may run together. */
const attemptsMax = 50;
const pauses = { minMs: 20, maxMs: 500 } as const;
/** Stands for a key that is absent. */
const emptyRecord = '{}';

/** A field that is undefined is removed. */
export type RulesPatch = { readonly [Field in keyof ServiceRules]?: ServiceRules[Field] | undefined };

interface Target {
  /** See `policyName`. */
  readonly name: string;
  /** For the journal, which finds out by itself what has changed. */
  readonly why?: string;
}

/** Without those of `*`. Rejects if the record is unreadable. */
export async function readOwnRules(session: Session, name: string): Promise<ServiceRules> {
  return rulesIn(await readRecord(session, name));
}

/** `patchOf` is called again after each conflict. Rejects if the record is unreadable. */
export async function changeRules(
  session: Session,
  target: Target,
  patchOf: (current: ServiceRules) => RulesPatch,
): Promise<RulesChange> {
  const { after, before } = await rewrite(session, target, (record) => {
    const value = JSON.stringify({ ...parseFields(record.value), ...patchOf(rulesIn(record)) });
    const parsed = parseRules(value);
    if ('problem' in parsed)
      throw new ExitError(exitCodes.error, `hosts could not read these rules: ${parsed.problem}`);
    return value;
  });
  return { before: rulesIn(before), after: rulesIn(after) };
}

/** Resolves with the rules that were readable; undefined if there was no record. */
export async function removeRules(session: Session, name: string): Promise<ServiceRules | undefined> {
  const { before } = await rewrite(session, { name }, () => emptyRecord);
  if (before.modRevision === 0) return undefined;
  const parsed = parseRules(before.value);
  return 'value' in parsed ? parsed.value : noRules;
}

/** Adds the missing grant to a refusal. */
export function withGrantAdvice(error: Error, name: string): Error {
  if (!isApiError(error.cause, 'permissionDenied')) return error;
  const role = shellWord(name === everyService ? 'operator' : `operator:${name}`);
  const message = `${error.message}; to change these rules, a user needs "rollcall access grant USER ${role}"`;
  return new ExitError(exitCodes.error, message, { cause: error.cause });
}

interface StoredRecord {
  readonly name: string;
  readonly value: string;
  /** When it was read; 0 if the key was absent. */
  readonly modRevision: number;
}

async function rewrite(
  session: Session,
  { name, why = '' }: Target,
  newValue: (record: StoredRecord) => string,
): Promise<{ readonly before: StoredRecord; readonly after: StoredRecord }> {
  const key = rulesPrefix() + name;
  for (let conflicts = 0; conflicts < attemptsMax; conflicts++) {
    const before = await readRecord(session, name);
    const value = newValue(before);
    const operation = value === emptyRecord ? remove(key) : put(key, value);
    const isNeeded = value !== before.value || value === emptyRecord;
    if (!isNeeded || (await changeWithNote(session, [operation], why, [isUnchanged(key, before.modRevision)]))) {
      return { before, after: { ...before, value } };
    }
    await sleep(session.clock, backoffMs(conflicts, { ...pauses, random: session.random }));
  }
  throw new ExitError(exitCodes.error, `others keep changing the rules of ${name}; this command has changed nothing`);
}

async function readRecord(session: Session, name: string): Promise<StoredRecord> {
  const [kv] = (await pagesOf(session)(RangeRequest.create({ key: Buffer.from(rulesPrefix() + name) }))).kvs;
  return { name, value: kv?.value.toString() ?? emptyRecord, modRevision: kv?.modRevision ?? 0 };
}

function rulesIn({ name, value }: StoredRecord): ServiceRules {
  const parsed = parseRules(value);
  if ('value' in parsed) return parsed.value;
  const advice = `"rollcall service rules remove ${shellWord(name)}" removes them, so that you can set them again`;
  throw new ExitError(exitCodes.error, `the rules of ${name} cannot be read: ${parsed.problem}; ${advice}`);
}
