// Reads a client's user and password from its settings. A file is the safest place for a password:
// flags are visible in the process list until the process has started.

import { readSecretLine } from '../../files/user-file.ts';
import { StartError, UsageError } from '../../runtime/role.ts';
import type { UserPassword } from './token-keeper.ts';

export interface CredentialValues {
  /** `NAME`, or `NAME:PASSWORD` if no other setting has the password. Empty for no user. */
  readonly user: string;
  readonly password: string;
  /** A path; empty for none. */
  readonly passwordFile: string;
}

/**
 * Undefined without a user. Throws a UsageError if the password is missing, and a StartError if its
 * file cannot be read. `prefix` is that of the option names: `dest-`; with one, there is no option
 * for a file.
 */
export function readCredentials(
  { user, password, passwordFile }: CredentialValues,
  prefix = '',
): UserPassword | undefined {
  const flag = `--${prefix}user`;
  const passwordFlags = prefix === '' ? '--password-file, --password' : `--${prefix}password`;
  if (user === '') {
    if (password === '' && passwordFile === '') return undefined;
    throw new UsageError(`${passwordFlags}: needs ${flag}`);
  }
  if (passwordFile !== '') return { user, password: readPassword(passwordFile) };
  if (password !== '') return { user, password };
  const colon = user.indexOf(':');
  if (colon < 0) throw new UsageError(`${flag}: needs a password, from ${passwordFlags} or NAME:PASSWORD`);
  if (colon === 0) throw new UsageError(`${flag}: the name is missing`);
  // As with etcdctl, an empty password means a user without one, who has a certificate instead.
  const given = { user: user.slice(0, colon), password: user.slice(colon + 1) };
  return given.password === '' ? undefined : given;
}

/** The first line of the file. */
function readPassword(path: string): string {
  let password: string;
  try {
    password = readSecretLine(path);
  } catch (error) {
    throw new StartError(`--password-file ${path}: cannot be read: ${(error as Error).message}`, { cause: error });
  }
  if (password === '') throw new StartError(`--password-file ${path}: the first line is empty`);
  return password;
}
