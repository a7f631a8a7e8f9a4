// The person who runs this process, for records of who changed something.

import { userInfo } from 'node:os';
import { attempt } from '../runtime/attempt.ts';

/** sudo keeps the name of the person in its environment. */
export function ownUserName(env: Readonly<Record<string, string | undefined>>): string {
  const named = env.SUDO_USER || env.USER || env.LOGNAME;
  if (named) return named;
  // A user id may have no name, as in many containers.
  return attempt(() => userInfo().username) ?? 'somebody';
}
