// Says in a refusal which named role the user lacks.

import { shellWord } from '../../common/shell-word.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { everyService } from '../../registry/model/routing-keys.ts';
import { ExitError, exitCodes } from '../exit-error.ts';

/** The role that may change all settings of this service. */
export function deployerOf(service: string): string {
  return service === everyService ? 'deployer' : `deployer:${service}`;
}

export function roleAdvice(role: string): string {
  return `"rollcall access grant USER ${shellWord(role)}" allows this`;
}

/** `work` has gone through `orExit`. */
export function withRoleAdvice<T>(work: Promise<T>, role: string): Promise<T> {
  return work.catch((error: Error) => {
    if (!isApiError(error.cause, 'permissionDenied')) throw error;
    throw new ExitError(exitCodes.error, `${error.message}; ${roleAdvice(role)}`, { cause: error.cause });
  });
}
