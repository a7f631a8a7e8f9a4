// Decides who may use the agent's HTTP API. Programs on the same host, and clients with a
// certificate, need a token only if the agent has some; everybody else always does. While ACLs
// are enforced, their tokens count as well, and caller.ts decides what each may do. The answers are
// Consul's: status 403, and texts that its client libraries look for.

import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { isForwarded, tokenIn, tokenRights } from '../../access/acl/operations-sight.ts';
import { type Need, Rights } from '../../access/acl/rights.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { hiddenSecret } from '../../common/consul/consul-api.ts';
import { socketUser } from '../../common/linux/socket-user.ts';
import { peerUser } from '../../common/port/listener/kernel-tcp.ts';
import type { AccessScope } from '../../common/port/serve/access-tokens.ts';
import type { TokenSource } from '../../common/port/serve/token-source.ts';
import { TransientListeners } from '../../common/runtime/transient-map.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import { labelledKinds } from '../../registry/records/access/acl-records.ts';
import type { DemandedProtection } from '../demanded-protection.ts';
import { Caller, unknownSecret } from './caller.ts';

/** Under ACLs, a token of the host's file may do what it did before, which does not include managing them. */
const localRights = Object.fromEntries(
  (['read', 'write'] as const).map((level) => {
    const rules = [...labelledKinds, 'operator' as const].map((kind) => ({ kind, level, label: '', isPrefix: true }));
    return [level, new Rights(rules.map((rule) => ({ ...rule, from: "the host's token file" })))];
  }),
);

export interface ApiAccessOptions {
  readonly acls?: HostAcls | undefined;
  readonly tokens: Pick<TokenSource, 'current'>;
  /**
   * Other hosts can connect to one of the ports without a certificate. A closed port is a loopback
   * address, a Unix socket, or a port that asks for certificates.
   */
  readonly isOpenPort: boolean;
  readonly protection?: Pick<DemandedProtection, 'refusal'> | undefined;
}

export type ApiClient = Pick<IncomingMessage, 'headers' | 'socket' | 'url'>;

export class ApiAccess {
  readonly #options: ApiAccessOptions;
  /** For each request in progress: what ends it if it may no longer read. */
  readonly #reviews = new TransientListeners();
  /** Calls `review` whenever rights may have changed, until the returned function is called. */
  readonly whileReading: Changes = this.#reviews.add;
  readonly #ofClosedPorts = new WeakSet<ApiClient['socket']>();

  constructor(options: ApiAccessOptions) {
    this.#options = options;
  }

  /** An open port beside it changes nothing for this connection. */
  cameThroughClosedPort({ socket }: ApiClient): void {
    this.#ofClosedPorts.add(socket);
  }

  get hasAcls(): boolean {
    return this.#options.acls?.isOn === true;
  }

  /** ACLs are on, and this host gets their changes. */
  get followsAcls(): boolean {
    return this.hasAcls && this.#options.acls?.rules.report.trouble === undefined;
  }

  get knowsAcls(): boolean {
    return (this.#options.acls?.rules.knowledge ?? 'known') === 'known';
  }

  /** Waits for the first answer of the cluster, but not for a cluster that is away. Never rejects. */
  async learnAcls(): Promise<void> {
    await this.#options.acls?.rules.firstAttempt;
  }

  /** `via`: the route, for reports. */
  callerOf({ headers }: ApiClient, via: string): Caller {
    const { acls, tokens } = this.#options;
    const secret = tokenIn(headers);
    const scope = secret === undefined || !this.hasAcls ? undefined : tokens.current?.scopeOf(secret);
    return new Caller({ acls, secret, via, localRights: scope && localRights[scope] });
  }

  /**
   * The text that refuses the client; undefined if it has the right, or if ACLs decide about its token.
   * `isTokenOptional`: a secret that nobody knows counts as none.
   */
  refusal(right: AccessScope, client: ApiClient, { isTokenOptional = false } = {}): string | undefined {
    const { acls, protection } = this.#options;
    if (protection?.refusal !== undefined) return protection.refusal;
    const secret = acls?.rules.mode === 'enforce' ? tokenIn(client.headers) : undefined;
    if (secret !== undefined && acls!.isCredential(secret)) return undefined;
    const refusal = this.#ownRefusal(right, client);
    const isForAcls = this.#options.tokens.current === undefined || secret === hiddenSecret;
    const isUnknown = secret !== undefined && !isTokenOptional && isForAcls;
    return refusal !== undefined && isUnknown && acls!.holderOf(secret) === undefined ? unknownSecret(secret) : refusal;
  }

  /**
   * Those of a client of any port of this process, while ACLs are enforced. It may have come through another
   * port than ours, so ours being closed proves nothing.
   */
  rightsOf(client: ApiClient): Rights | undefined {
    const { acls, tokens } = this.#options;
    const secret = tokenIn(client.headers);
    const scope = secret === undefined ? undefined : tokens.current?.scopeOf(secret);
    if (scope !== undefined) return localRights[scope];
    if (acls === undefined || this.refusal('read', client) !== undefined) return undefined;
    return this.#ofClosedPorts.has(client.socket) ? acls.holderOf(secret)?.rights : tokenRights(acls, client);
  }

  /**
   * Whether the client has shown that it may stop this host: by a token or a certificate of its own, or as root or as
   * this host's user. A default token proves nothing, because every account of the machine has it.
   */
  async isAdministrator(client: ApiClient, need: Need): Promise<boolean> {
    const { acls, tokens } = this.#options;
    const [secret, socket] = [tokenIn(client.headers), client.socket];
    if (secret !== undefined && tokens.current?.scopeOf(secret) === 'write') return true;
    if (secret !== undefined && acls?.isOn && acls.isCredential(secret))
      return this.callerOf(client, '').access.has(need);
    if ((socket as Partial<TLSSocket>).authorized) return true;
    const user = await clientUser(client);
    return user !== undefined && (user === 0 || user === process.getuid?.());
  }

  /** Ends the streams and blocking queries of revoked tokens. */
  tokensChanged(): void {
    this.#reviews.tell();
  }

  #ownRefusal(right: AccessScope, client: ApiClient): string | undefined {
    const tokens = this.#options.tokens.current;
    if (tokens === undefined) {
      const isNear =
        !this.#options.isOpenPort ||
        this.#ofClosedPorts.has(client.socket) ||
        isLoopback(client.socket.remoteAddress ?? '');
      if (isNear && !isRelayed(client)) return undefined;
      return (
        'Permission denied: this agent has no tokens, so it answers only over loopback or a Unix socket, and not through a reverse proxy; ' +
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
}

/** The account of this machine that has made the request. Undefined if that is not known. */
export async function clientUser(client: ApiClient): Promise<number | undefined> {
  if (isForwarded(client)) return undefined;
  return client.socket.remoteAddress === undefined ? peerUser(client.socket) : socketUser(client.socket);
}

/** Whether a reverse proxy without a certificate has passed the request on from another machine. */
function isRelayed(client: ApiClient): boolean {
  // Consul's clients name the address for `?near=_ip` in X-Forwarded-For.
  const asksForNearest = /^\/v1\/query\/[^/?]+\/execute\?(.*&)?near=_ip(&|$)/.test(client.url ?? '');
  return isForwarded(client) && !asksForNearest && !(client.socket as Partial<TLSSocket>).authorized;
}

export { tokenIn };
