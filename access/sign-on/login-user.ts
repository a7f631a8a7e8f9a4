// The name of the user that one `rollcall login` gets. It is the only record of that login. Pure.
//
//     rollcall-login-anna@example.com-3f9a1c0de2b4-9f2c1a77d05e41b8

/** The organization in the certificates that count only while their user exists. */
export const loginMark = 'rollcall login';

const keyChars = 16;

export interface LoginUser {
  readonly name: string;
  /** With `_` for each unusual character. */
  readonly person: string;
  /** The `SignIn.id` of its session. */
  readonly session: string;
  /** The start of the digest of its public key. */
  readonly key: string;
}

export function loginUserName(session: Readonly<Record<'id' | 'name', string>>, keyDigest: string): string {
  return `rollcall-login-${session.name.replace(/[^\w@.+-]/g, '_')}-${session.id}-${keyDigest.slice(0, keyChars)}`;
}

/** Undefined for any other user. */
export function loginUserOf(name: string): LoginUser | undefined {
  const [, person, session = '', key = ''] = /^rollcall-login-(.+)-([0-9a-f]{12})-([0-9a-f]{16})$/.exec(name) ?? [];
  return person === undefined ? undefined : { name, person, session, key };
}
