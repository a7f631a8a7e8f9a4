// What a client shows with each call to prove who it is, after it has shown its password once.
// Simple tokens (simple-tokens.ts) are random and known to the members; signed ones
// (signed-tokens.ts) carry the user's name.

import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { AuthenticateCommand, Requester } from '../commands/generated/commands.ts';

export interface Tokens {
  /** Whom the token belongs to, if this member has seen it before and it is still valid. */
  find(token: string): Requester | undefined;
  /** Called for a token that `find` does not know. Afterwards, `find` has the last word. */
  learn(token: string): MaybePromise<void>;
  issue(user: string, revision: number): MaybePromise<IssuedToken>;
}

export interface IssuedToken {
  readonly token: string;
  /** To be proposed before the client gets the token; undefined if nobody needs to be told. */
  readonly announcement: AuthenticateCommand | undefined;
}
