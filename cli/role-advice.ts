// Says in a refusal which named role the user lacks.

import { shellWord } from '../common/shell-word.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { everyService } from '../registry/records/routing/routing-keys.ts';
import { ExitError, exitCodes, RemoteError } from './exit-error.ts';

/** The role that may change all settings of this service. */
export function deployerOf(service: string): string {
  return service === everyService ? 'deployer' : `deployer:${service}`;
}

export function roleAdvice(role: string): string {
  return `"rollcall access grant USER ${shellWord(role)}" allows this`;
}

/** The least role for the commands that change something. All others that do so need root. */
const roleToChange: Readonly<Record<string, string>> = {
  'service drain': 'operator',
  'node drain': 'operator',
  'service rules': 'operator',
  'service split': 'operator',
  'service alias': 'deployer',
  'service policy': 'deployer',
  'intention allow': 'deployer',
  'intention revoke': 'deployer',
  'intention mode': 'deployer',
  'intention remove': 'deployer',
  apply: 'deployer',
};

/** A viewer may run these too, although the agent does not answer them for every user. */
const alsoForViewers: readonly string[] = [
  'service traffic',
  'service watch',
  'service policy show',
  'doctor',
  'export',
];

/** Adds the role to a refusal that does not name one yet. `command` includes the arguments. */
export function withMissingRole(error: unknown, command: string, onlyReads: boolean): unknown {
  if (!(error instanceof ExitError) || error instanceof RemoteError) return error;
  if (!isApiError(error.cause, 'permissionDenied') || !/permission denied\)?$/.test(error.message)) return error;
  const isThis = (words: string): boolean => `${command} `.startsWith(`${words} `);
  const toChange = Object.entries(roleToChange).find(([words]) => isThis(words))?.[1];
  const role = onlyReads || alsoForViewers.some(isThis) ? 'viewer' : toChange;
  const advice = role === undefined ? 'this needs the role root: run it as root on a core node' : roleAdvice(role);
  return new ExitError(error.exitCode, `${error.message}; ${advice}`, { cause: error.cause });
}

/** `work` has gone through `orExit`. */
export function withRoleAdvice<T>(work: Promise<T>, role: string): Promise<T> {
  return work.catch((error: Error) => {
    if (!isApiError(error.cause, 'permissionDenied')) throw error;
    throw new ExitError(exitCodes.error, `${error.message}; ${roleAdvice(role)}`, { cause: error.cause });
  });
}
