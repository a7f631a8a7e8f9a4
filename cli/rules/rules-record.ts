// Reads and changes the record with the rules of one service. A change compares the key's revision,
// and keeps the fields that it does not name, also those of newer releases.

import { InvalidUpdate, type Patch, UnreadableRecord } from '../../common/records/record-keys.ts';
import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import {
  noRules,
  type RulesChange,
  rulesRecords,
  type ServiceRules,
} from '../../registry/records/routing/service-rules.ts';
import { removeSetting, type Setting, updateSetting } from '../change-author.ts';
import { storeOf } from '../cluster-call.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import type { Session } from '../session.ts';

interface Target {
  /** See `policyName`. */
  readonly name: string;
  /** For the journal, which finds out by itself what has changed. */
  readonly why?: string;
}

/** Without those of `*`. Rejects if the record is unreadable. */
export async function readOwnRules(session: Session, name: string): Promise<ServiceRules> {
  return (await rulesRecords.get(storeOf(session), name).catch(explain(name)))?.record ?? noRules;
}

/** `patchOf` is called again after each conflict. Rejects if the record is unreadable. */
export async function changeRules(
  session: Session,
  target: Target,
  patchOf: (current: ServiceRules) => Patch<ServiceRules>,
): Promise<RulesChange> {
  const change = updateSetting(session, settingOf(target), (stored) => patchOf(stored?.record ?? noRules));
  const { after = noRules, before = noRules } = await change.catch(explain(target.name));
  return { before, after };
}

/** Resolves with the rules that were readable; undefined if there was no record. */
export async function removeRules(session: Session, name: string): Promise<ServiceRules | undefined> {
  const value = await removeSetting(session, settingOf({ name }));
  if (value === undefined) return undefined;
  const parsed = rulesRecords.read(value);
  return 'value' in parsed ? parsed.value : noRules;
}

/** Adds the missing grant to a refusal. */
export function withGrantAdvice(error: Error, name: string): Error {
  if (!isApiError(error.cause, 'permissionDenied')) return error;
  const role = shellWord(name === everyService ? 'operator' : `operator:${name}`);
  const ofOwnRole = `rollcall role grant-permission ROLE readwrite --prefix ${rulesRecords.prefix}`;
  const advice = `"rollcall access grant USER ${role}" allows this; for a role of your own, "${ofOwnRole}"`;
  const message = `${error.message}; ${advice}`;
  return new ExitError(exitCodes.error, message, { cause: error.cause });
}

function settingOf({ name, why }: Target): Setting<ServiceRules> {
  return { kind: rulesRecords, name, subject: `the rules of ${name}`, why };
}

function explain(name: string): (error: Error) => never {
  return (error) => {
    if (error instanceof InvalidUpdate) throw failure(`hosts could not read these rules: ${error.message}`);
    if (!(error instanceof UnreadableRecord)) throw error;
    const advice = `"rollcall service rules remove ${shellWord(name)}" removes them, so that you can set them again`;
    throw failure(`the rules of ${name} cannot be read: ${error.message}; ${advice}`);
  };
}
