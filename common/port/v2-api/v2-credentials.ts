// Credentials of v2 clients: `Authorization: Basic` with the name and password of a v3 user, as
// `etcdctl -u NAME:PASSWORD` sends them with each request. They are exchanged for a token, which is
// kept, because checking a password takes a tenth of a second.

import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Call } from '../../wire/api/call.ts';
import { isApiError } from '../../wire/api/errors.ts';
import { AuthenticateRequest } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { GatewayCall } from '../gateway/gateway-call.ts';

/** How many tokens to keep; the oldest makes room. */
const tokensMax = 1_000;
const scheme = /^Basic +/i;

export class V2Credentials {
  readonly #service: Pick<Service, 'authenticate'>;
  /** By a keyed digest of the header, so that memory holds no passwords. */
  readonly #tokens = new Map<string, string>();
  readonly #secret = randomBytes(32);

  constructor(service: Pick<Service, 'authenticate'>) {
    this.#service = service;
  }

  /**
   * Runs `work` as the user who makes the request; again if its token has ended meanwhile. Without
   * Basic credentials, the caller is known by its token or certificate, as in the v3 API. Rejects
   * like `work`, and with `authFailed`.
   */
  async as<T>(request: IncomingMessage, work: (call: Call) => Promise<T>): Promise<T> {
    const call = new GatewayCall(request);
    const header = request.headers.authorization ?? '';
    if (!scheme.test(header)) return work(call);
    const id = createHash('sha256').update(this.#secret).update(header).digest('base64');
    const known = this.#tokens.get(id);
    try {
      return await work(withToken(call, known ?? (await this.#authenticate(id, header, call))));
    } catch (error) {
      if (known === undefined || !isApiError(error, 'invalidAuthToken')) throw error;
      return work(withToken(call, await this.#authenticate(id, header, call)));
    }
  }

  /** Undefined while authentication is disabled: then credentials do not matter, as in etcd. */
  async #authenticate(id: string, header: string, call: Call): Promise<string | undefined> {
    this.#tokens.delete(id);
    try {
      const { token } = await this.#service.authenticate(basicLogin(header)!, call);
      const [oldest] = this.#tokens.keys();
      if (this.#tokens.size >= tokensMax && oldest !== undefined) this.#tokens.delete(oldest);
      this.#tokens.set(id, token);
      return token;
    } catch (error) {
      if (isApiError(error, 'authNotEnabled')) return undefined;
      throw error;
    }
  }
}

/** Undefined for an Authorization header of another scheme. */
export function basicLogin(header = ''): AuthenticateRequest | undefined {
  if (!scheme.test(header)) return undefined;
  const text = Buffer.from(header.replace(scheme, ''), 'base64').toString();
  const colon = text.indexOf(':');
  const [name, password] = colon < 0 ? [text, ''] : [text.slice(0, colon), text.slice(colon + 1)];
  return AuthenticateRequest.create({ name, password });
}

function withToken(call: Call, token: string | undefined): Call {
  const { authority, peer, timeoutMs } = call;
  return {
    metadata: new Map(token === undefined ? [] : [['token', token]]),
    timeoutMs,
    peer,
    authority,
    // The password says who it is.
    certificateName: undefined,
    cancelled: false,
    onCancel: (listener) => call.onCancel(listener),
  };
}
