// Reads and changes the record with the rules of one service. A change compares the key's revision,
// and keeps the fields that it does not name, also those of newer releases.

import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { rulesPrefix } from '../../registry/records/key-kinds.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import {
  noRules,
  parseRules,
  type RulesChange,
  type ServiceRules,
} from '../../registry/records/routing/service-rules.ts';
import { parseFields } from '../../registry/records/stored-json.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { emptyRecord, readRecord, rewriteRecord, type StoredRecord } from './stored-record.ts';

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
  return rulesIn(name, await readRecord(session, rulesPrefix() + name));
}

/** `patchOf` is called again after each conflict. Rejects if the record is unreadable. */
export async function changeRules(
  session: Session,
  target: Target,
  patchOf: (current: ServiceRules) => RulesPatch,
): Promise<RulesChange> {
  const { after, before } = await rewrite(session, target, (record) => {
    const value = JSON.stringify({ ...parseFields(record.value), ...patchOf(rulesIn(target.name, record)) });
    const parsed = parseRules(value);
    if ('problem' in parsed)
      throw new ExitError(exitCodes.error, `hosts could not read these rules: ${parsed.problem}`);
    return value;
  });
  return { before: rulesIn(target.name, before), after: rulesIn(target.name, after) };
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
  const ofOwnRole = `rollcall role grant-permission ROLE readwrite --prefix ${rulesPrefix()}`;
  const advice = `"rollcall access grant USER ${role}" allows this; for a role of your own, "${ofOwnRole}"`;
  const message = `${error.message}; ${advice}`;
  return new ExitError(exitCodes.error, message, { cause: error.cause });
}

function rewrite(session: Session, { name, why }: Target, newValue: (record: StoredRecord) => string) {
  return rewriteRecord(session, { key: rulesPrefix() + name, subject: `the rules of ${name}`, why }, newValue);
}

function rulesIn(name: string, { value }: StoredRecord): ServiceRules {
  const parsed = parseRules(value);
  if ('value' in parsed) return parsed.value;
  const advice = `"rollcall service rules remove ${shellWord(name)}" removes them, so that you can set them again`;
  throw new ExitError(exitCodes.error, `the rules of ${name} cannot be read: ${parsed.problem}; ${advice}`);
}
