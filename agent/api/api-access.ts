// Decides who may use the agent's HTTP API. Programs on the same host, and clients with a
// certificate, need a token only if the agent has some; everybody else always does. The answers are
// Consul's: status 403, and texts that its client libraries look for.

import type { IncomingMessage } from 'node:http';
import { isLoopback } from '../../common/config/host-port.ts';
import type { AccessScope } from '../../common/serve/access-tokens.ts';
import type { TokenSource } from '../../common/serve/token-source.ts';

export interface ApiAccessOptions {
  readonly tokens: Pick<TokenSource, 'current'>;
  /**
   * Other hosts can connect to one of the ports without a certificate. A closed port is a loopback
   * address, a Unix socket, or a port that asks for certificates.
   */
  readonly isOpenPort: boolean;
}

export type ApiClient = Pick<IncomingMessage, 'headers' | 'socket'>;

export class ApiAccess {
  readonly #options: ApiAccessOptions;
  /** Requests in progress, and how each one ends when it may no longer read. */
  readonly #readers = new Map<ApiClient, (refusal: string) => void>();
  readonly #ofClosedPorts = new WeakSet<ApiClient['socket']>();

  constructor(options: ApiAccessOptions) {
    this.#options = options;
  }

  /** An open port beside it changes nothing for this connection. */
  cameThroughClosedPort({ socket }: ApiClient): void {
    if (this.#options.isOpenPort) this.#ofClosedPorts.add(socket);
  }

  /** The text that refuses the client; undefined if it has the right. */
  refusal(right: AccessScope, client: ApiClient): string | undefined {
    const tokens = this.#options.tokens.current;
    if (tokens === undefined) {
      if (!this.#options.isOpenPort || this.#ofClosedPorts.has(client.socket) || isFromThisHost(client))
        return undefined;
      return (
        'Permission denied: this agent has no tokens, so it answers only over loopback or a Unix socket; ' +
        'create one on its host with "rollcall token create FILE" and start the agent with --http-token-file FILE'
      );
    }
    const secret = tokenIn(client.headers);
    if (secret === undefined) {
      return 'Permission denied: the request has no token (X-Consul-Token, or Authorization: Bearer)';
    }
    const scope = tokens.scopeOf(secret);
    if (scope === undefined) return 'ACL not found: this agent does not know the token';
    return right === 'read' || scope === 'write' ? undefined : 'Permission denied: this token may only read';
  }

  /** Calls `end` if the client loses the right to read, until the returned function is called. */
  whileReading(client: ApiClient, end: (refusal: string) => void): () => void {
    this.#readers.set(client, end);
    return () => this.#readers.delete(client);
  }

  /** Ends the streams and blocking queries of revoked tokens. */
  tokensChanged(): void {
    for (const [client, end] of this.#readers) {
      const refusal = this.refusal('read', client);
      if (refusal !== undefined) end(refusal);
    }
  }
}

/** A closed connection no longer has a remote address, and then nobody knows who it was. */
function isFromThisHost({ socket }: ApiClient): boolean {
  return isLoopback(socket.remoteAddress ?? '');
}

/** In Consul's order. An empty header counts as none. */
export function tokenIn({ 'x-consul-token': own, authorization = '' }: IncomingMessage['headers']): string | undefined {
  const named = Array.isArray(own) ? own[0] : own;
  return named || /^Bearer\s+(\S+)\s*$/i.exec(authorization)?.[1];
}
