// Why a member that runs does not answer `doctor`, and what to do about it. Only a member without
// such a reason counts as down. Pure.

import { isDenied } from '../../common/client/is-denied.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { MachineAdvice } from '../settings/settings-hint.ts';

export const promoteAdvice = (id = 'ID'): string =>
  `when it has caught up, promote it: "rollcall member promote ${id}"`;

/** Undefined if the error does not show that the member runs. */
export function refusalAdvice(error: unknown, { refused }: MachineAdvice = {}): string | undefined {
  if (isApiError(error, 'notSupportedForLearner')) {
    return `this member is a learner: give --endpoints a voting member, or ${promoteAdvice()}`;
  }
  if (isApiError(error, 'portNotChosen')) return 'give --endpoints the address of a core node';
  if (isApiError(error, 'authFailed')) return 'correct the user or the password';
  if (isDenied(error)) {
    return 'name a user who may read the registry, with --user and --password-file: "rollcall auth setup" creates one';
  }
  if (!isTlsProblem(error)) return undefined;
  return refused ?? 'the server runs: correct --cacert, --cert and --key, or its certificate';
}
