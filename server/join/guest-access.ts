// Guests are clients without a certificate. While the cluster accepts passwords, a guest may log in, and with
// its token it may do what its user may. Without a token it may make no call, not even one that is open to all.

import type { IncomingMessage } from 'node:http';
import { callToken } from '../../common/client/auth/call-token.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import { type Guests, needsLogin } from '../../common/port/serve/guest-sides.ts';
import { basicLogin, V2Credentials } from '../../common/port/v2-api/v2-credentials.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { decorated } from '../../common/wire/api/decorated-service.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { AuthenticateRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { LoginLanes } from '../auth/login-lanes.ts';
import type { CoreNode } from '../node/core-node.ts';

export class GuestAccess implements Guests {
  readonly service: Service;
  readonly #node: Pick<CoreNode, 'hasUsers' | 'requireUser'>;
  readonly #acceptsPasswords: () => boolean;
  readonly #lanes: LoginLanes;
  readonly #scrapers: V2Credentials;
  #onChange = (): void => {};

  constructor(
    node: Pick<CoreNode, 'hasUsers' | 'onUsersChange' | 'requireUser' | 'service'>,
    lanes: LoginLanes,
    acceptsPasswords: () => boolean,
  ) {
    this.#node = node;
    this.#lanes = lanes;
    this.#scrapers = new V2Credentials(node.service);
    this.#acceptsPasswords = acceptsPasswords;
    node.onUsersChange(() => this.changed());
    this.service = decorated(node.service, {
      unary: (handler, name) => async (request, call) => {
        if (name === 'authenticate' && this.isOpen)
          return lanes.run(request as AuthenticateRequest, call, () => handler(request, call));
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

  /** A remembered password waits in its lane too, or a guesser would know the right one by its quick answer. */
  async requireScraper(request: IncomingMessage): Promise<void> {
    const [login, call] = [basicLogin(request.headers.authorization), new GatewayCall(request)];
    if (login === undefined || !this.isOpen) return this.requireLogin(call);
    try {
      await this.#lanes.run(login, call, () => this.#scrapers.as(request, (user) => this.requireLogin(user)));
    } catch (error) {
      throw isApiError(error, 'authFailed') ? new ApiError(Status.UNAUTHENTICATED, (error as Error).message) : error;
    }
  }

  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  changed(): void {
    this.#onChange();
  }

  #hasToken(call: Call): boolean {
    return this.isOpen && callToken(call.metadata) !== undefined;
  }
}
