// Finds out who makes a call, and makes sure that the caller may. What changes the state goes to
// the log with the caller's identity, and apply has the last word; what only reads is decided here.
// While authentication is disabled, callers have no identity.

import { callToken } from '../../common/client/auth/call-token.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { User } from '../../common/wire/api/generated/messages.ts';
import { proxyPathName } from '../../common/wire/api/proxy-path.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import type { Permissions } from '../auth/permissions.ts';
import { nobody } from '../auth/requester.ts';
import type { Tokens } from '../auth/tokens.ts';
import type { Command, Requester } from '../commands/generated/commands.ts';

/**
 * How often a command is proposed again because users or roles changed while it was on its way. It
 * was refused, so it has not taken effect.
 */
const proposalsMax = 5;

/**
 * Makes apply accept the caller's identity however many users and roles change meanwhile; it still
 * checks the permissions. The revision guards against credentials that a lagging member takes for
 * valid, so those that were checked after catching up need none.
 */
const anyRevision = Number.MAX_SAFE_INTEGER;
/**
 * For so long after catching up, certificates need no such guard. Hosts that join change users all
 * the time, and each write would be proposed twice.
 */
const currentForMs = 1_000;

export interface CallersOptions {
  readonly store: AuthStore;
  readonly permissions: Permissions;
  readonly tokens: Tokens;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Whether the common name of a client's certificate is a user's name (--client-cert-auth). */
  readonly namedByCertificate: boolean;
  readonly linearize: () => MaybePromise<void>;
  readonly propose: (command: Command) => Promise<object>;
}

/** Throws the refusal if the requester may not do something. */
export type Check = (permissions: Permissions, requester: Requester | undefined) => void;

interface Proposal<T> {
  readonly command: Command;
  readonly call: Call;
  readonly check: Check | undefined;
  readonly finish: (result: object) => T;
  /** The user of its certificate, as this member had it when the call arrived. */
  readonly user: User | undefined;
}

export class Callers {
  readonly #options: CallersOptions;
  /**
   * The owner of a call's token, between counting the call and checking its permissions. Outdated
   * as soon as `AuthStore.changes` differs.
   */
  #last: { readonly call: Call; readonly changes: number; readonly requester: Requester } | undefined;
  #caughtUpAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: CallersOptions) {
    this.#options = options;
  }

  /**
   * Proposes a command for the caller. What is refused here takes no room in the log. `check` is
   * for commands that apply does not ask about. Rejects like `Replica.propose`.
   */
  async propose(command: Command, call: Call, check?: Check): Promise<object> {
    return this.#propose({ command, call, check, finish: (result) => result, user: this.#certified(call) }, 1);
  }

  /**
   * Like `propose(command, call).then(finish)`, for the writes of keys: each further promise costs
   * a put several percent of its time.
   */
  proposeThen<T>(command: Command, call: Call, finish: (result: object) => T): Promise<T> {
    return this.#propose({ command, call, check: undefined, finish, user: this.#certified(call) }, 1);
  }

  #propose<T>(proposal: Proposal<T>, proposals: number): Promise<T> {
    const { command, call, check, finish, user } = proposal;
    const { clock, propose, linearize, store } = this.#options;
    const again = async (error: unknown): Promise<T> => {
      const isStale = isApiError(error, 'authOldRevision') || isApiError(error, 'userEmpty');
      if (!isStale || proposals === proposalsMax) throw error;
      // Another member may have applied the change before this one.
      const askedMs = clock.monotonicMs();
      await linearize();
      this.#caughtUpAtMs = askedMs;
      return this.#propose(proposal, proposals + 1);
    };
    const send = (found: Requester | undefined): Promise<T> => {
      if (found === undefined) return propose(command).then(finish, again);
      // The name may be that of a successor by now, and the connection is about to be closed.
      if (user !== this.#certified(call) && user !== undefined)
        throw new ApiError(Status.UNAVAILABLE, 'rollcall: the user of this certificate was changed');
      const mayLag = user !== undefined && clock.monotonicMs() > this.#caughtUpAtMs + currentForMs;
      const revision = proposals > 1 ? anyRevision : mayLag ? store.revision : found.revision;
      return propose({ ...command, requester: { ...found, revision } }).then(finish, again);
    };
    const admitted = this.admit(call, (permissions, requester) => {
      check?.(permissions, requester);
      permissions.command({ ...command, requester });
    });
    return admitted instanceof Promise ? admitted.then(send) : send(admitted);
  }

  /**
   * Returns the caller's identity if it passes the check; in this turn if possible. Before
   * refusing, this member makes sure that it does not lag behind the others.
   */
  admit(call: Call, check: Check): MaybePromise<Requester | undefined> {
    if (!this.#options.store.enabled) return undefined;
    try {
      const requester = this.identify(call);
      if (requester instanceof Promise) return requester.then((found) => this.#checked(check, found));
      return this.#checked(check, requester);
    } catch {
      return this.#admitLater(call, check);
    }
  }

  async #admitLater(call: Call, check: Check): Promise<Requester | undefined> {
    await this.#options.linearize();
    return this.#checked(check, await this.identify(call));
  }

  #checked(check: Check, requester: Requester | undefined): Requester | undefined {
    check(this.#options.permissions, requester);
    return requester;
  }

  /**
   * Checks, then reads; the caller has made sure that this member does not lag behind. If the read
   * takes more than this turn, it may see what was written after a permission was revoked, so the
   * check is repeated.
   */
  read<T>(call: Call, check: Check, read: () => MaybePromise<T>): MaybePromise<T> {
    const { store } = this.#options;
    const readNow = (requester: Requester | undefined): MaybePromise<T> => {
      this.#checked(check, requester);
      const { changes } = store;
      const result = read();
      if (!(result instanceof Promise)) return result;
      return result.then(async (value) => {
        if (store.changes !== changes) this.#checked(check, await this.identify(call));
        return value;
      });
    };
    const requester = this.identify(call);
    return requester instanceof Promise ? requester.then(readNow) : readNow(requester);
  }

  /**
   * Undefined while authentication is disabled. Throws `invalidAuthToken`. Resolved in this turn,
   * unless this member sees a token for the first time.
   */
  identify(call: Call): MaybePromise<Requester | undefined> {
    const { store, tokens } = this.#options;
    if (!store.enabled) return undefined;
    const known = this.#known(call);
    // Once only: a stream asks for each of its messages, which keeps its token alive.
    this.#last = undefined;
    if (known !== undefined) return known;
    const token = callToken(call.metadata);
    if (token === undefined) return this.#byCertificate(call);
    const found = (): Requester => {
      const requester = tokens.find(token);
      if (requester === undefined) throw apiError('invalidAuthToken');
      return requester;
    };
    const learning = tokens.learn(token);
    return learning instanceof Promise ? learning.then(found) : found();
  }

  /**
   * The caller's user, for records and limits; undefined while authentication is disabled, for a
   * caller without valid credentials, and for a token that this member has not seen yet.
   */
  userOf(call: Call): string | undefined {
    if (call.person !== undefined) return call.person.name;
    if (!this.#options.store.enabled) return undefined;
    const known = this.#known(call);
    if (known !== undefined) return known.user;
    const requester = callToken(call.metadata) === undefined ? this.#byCertificate(call) : undefined;
    return requester?.user === '' ? undefined : requester?.user;
  }

  /** The owner of the call's token, if this member has seen it before. */
  #known(call: Call): Requester | undefined {
    const { store, tokens } = this.#options;
    if (this.#last?.call === call && this.#last.changes === store.changes) return this.#last.requester;
    const token = callToken(call.metadata);
    const requester = token === undefined ? undefined : tokens.find(token);
    if (requester !== undefined) this.#last = { call, changes: store.changes, requester };
    return requester;
  }

  #certified(call: Call): User | undefined {
    const { store } = this.#options;
    if (!store.enabled || call.certificateName === undefined || callToken(call.metadata) !== undefined)
      return undefined;
    return store.find(this.#byCertificate(call).user);
  }

  /** A proxy's certificate does not speak for the proxy's clients. */
  #byCertificate({ certificateName, localUser, metadata }: Call): Requester {
    if (localUser !== undefined) return { user: localUser, revision: anyRevision };
    const { namedByCertificate } = this.#options;
    if (!namedByCertificate || certificateName === undefined || metadata.has(proxyPathName)) return nobody;
    return { user: certificateName, revision: anyRevision };
  }
}
