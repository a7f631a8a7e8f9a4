// Guests are clients without a certificate. While the cluster accepts passwords, a guest may log in, and with
// its token it may do what its user may. Without a token it may make no call, not even one that is open to all.

import { hash } from 'node:crypto';
import { callToken } from '../../common/client/call-token.ts';
import type { Guests } from '../../common/port/serve/guest-sides.ts';
import { needsLogin } from '../../common/port/serve/guest-sides.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { AuthenticateRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { CoreNode } from '../node/core-node.ts';
import { decorated } from '../service/decorated-service.ts';

/** A wrong password holds up the next attempt of its lane for so long. */
const wrongPasswordMs = 1_000;
/** Users share the lanes of an address, so trying many names is slow too, and others there can still log in. */
const lanesPerAddress = 8;
const waitingMax = 32;

interface Lane {
  last: Promise<unknown>;
  waiting: number;
}

export class GuestAccess implements Guests {
  readonly service: Service;
  readonly #node: Pick<CoreNode, 'hasUsers' | 'requireUser'>;
  readonly #clock: Clock;
  readonly #refusals: ThrottledLog;
  readonly #acceptsPasswords: () => boolean;
  /** Only those in use, so the limit of connections bounds them. */
  readonly #lanes = new Map<string, Lane>();
  #onClosed = (): void => {};

  constructor(
    node: Pick<CoreNode, 'hasUsers' | 'onUsersChange' | 'requireUser' | 'service'>,
    { clock, log }: Pick<RoleEnvironment, 'clock' | 'log'>,
    acceptsPasswords: () => boolean,
  ) {
    this.#node = node;
    this.#clock = clock;
    this.#refusals = new ThrottledLog(log, clock, { burst: 20, perSecond: 0.2 });
    this.#acceptsPasswords = acceptsPasswords;
    node.onUsersChange(() => this.changed());
    this.service = decorated(node.service, {
      unary: (handler, name) => async (request, call) => {
        if (name === 'authenticate' && this.isOpen)
          return this.#inLane((request as AuthenticateRequest).name, call, () => handler(request, call));
        await this.requireLogin(call);
        return handler(request, call);
      },
      // Each stream checks the token and its permissions by itself, also later.
      stream: (open) => (call, out) => {
        if (this.#hasToken(call)) return open(call, out);
        out.fail(needsLogin);
        return { message() {}, end() {}, cancel() {} };
      },
    });
  }

  /** Without authentication, a guest could do everything. */
  get isOpen(): boolean {
    return this.#acceptsPasswords() && this.#node.hasUsers;
  }

  async requireLogin(call: Call): Promise<void> {
    if (!this.#hasToken(call)) throw needsLogin;
    await this.#node.requireUser(call);
  }

  onClosed(listener: () => void): void {
    this.#onClosed = listener;
  }

  changed(): void {
    if (!this.isOpen) this.#onClosed();
  }

  #hasToken(call: Call): boolean {
    return this.isOpen && callToken(call.metadata) !== undefined;
  }

  /** One attempt at a time, or a guesser would learn from a missing answer what it is not told yet. */
  async #inLane(user: string, call: Call, attempt: () => MaybePromise<unknown>): Promise<unknown> {
    const name = `${addressOf(call.peer)} ${hash('sha256', user, 'buffer')[0]! % lanesPerAddress}`;
    const lane = this.#lanes.get(name) ?? { last: Promise.resolve(), waiting: 0 };
    if (lane.waiting >= waitingMax) throw apiError('tooManyRequests');
    this.#lanes.set(name, lane);
    lane.waiting++;
    const answer = lane.last
      .then(() => (call.cancelled ? Promise.reject(apiError('tooManyRequests')) : attempt()))
      .catch(async (error: unknown) => {
        if (!isApiError(error, 'authFailed')) throw error;
        // Without the user: people type their password there.
        this.#refusals.warn('refused a login without a certificate: wrong user or password', { peer: call.peer });
        await new Promise<void>((resolve) => this.#clock.after(wrongPasswordMs, resolve));
        throw error;
      });
    lane.last = answer.catch(() => {}).then(() => --lane.waiting === 0 && this.#lanes.delete(name));
    return answer;
  }
}
