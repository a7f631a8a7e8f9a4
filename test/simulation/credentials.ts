// What a simulated client shows with its calls in a world with users: the token that it got for its
// password. A client without a user has none, and must neither read nor change anything.

import type { Call } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { AuthenticateRequest } from '../../common/wire/api/generated/messages.ts';
import { type Caller, callFrom, type SimServer } from './caller.ts';
import type { Journal } from './journal.ts';

export interface CredentialsParts {
  readonly name: string;
  /** Undefined for a client without a user. */
  readonly user: string | undefined;
  readonly journal: Journal;
  readonly caller: Caller;
}

export class Credentials {
  call: Call;
  readonly user: string | undefined;
  private readonly parts: CredentialsParts;

  constructor(parts: CredentialsParts) {
    this.parts = parts;
    this.user = parts.user;
    this.call = callFrom(parts.name);
  }

  /** Whether authenticating may help after this error. */
  canHelp(error: Error): boolean {
    return this.user !== undefined && (isApiError(error, 'userEmpty') || isApiError(error, 'invalidAuthToken'));
  }

  /** Authenticates with `server`; calls `then` in any case. */
  renew(server: SimServer, then: () => void): void {
    const { name, journal, caller } = this.parts;
    const request = AuthenticateRequest.create({ name: this.user!, password: passwordOf(this.user!) });
    caller.ask(
      server,
      (service) => service.authenticate(request, callFrom(name)),
      (end) => {
        journal.note(`${name} @${server.name} authenticates: ${end.kind === 'error' ? end.error.message : end.kind}`);
        if (end.kind === 'answer') this.call = callFrom(name, end.answer.token);
        then();
      },
    );
  }
}

/** Changing a password sets the same one again, which ends the user's tokens all the same. */
export function passwordOf(user: string): string {
  return `${user}’s password`;
}
