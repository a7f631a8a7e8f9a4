// Decides when a joined host updates its identity. It renews the certificate when that is due, when
// the cluster has a new CA, and when it is refused. In between, it saves changed addresses of the
// core nodes.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { type Authority, digestOf } from '../../common/join/authority.ts';
import { JoinRefused } from '../../common/join/join-routes.ts';
import { silentLogger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import { authorityKey, joinedEndpoints, parseJoinRecord } from '../model/join-records.ts';
import type { HostIdentity, JoinedHostOptions } from './host-identity.ts';

const lookEveryMs = 1_000;

export class HostUpkeep {
  readonly #identity: HostIdentity;
  readonly #options: JoinedHostOptions;
  readonly #backoff: Backoff;
  #client: ClusterClient | undefined;
  #mirror: Mirror | undefined;
  #timer: Timer | undefined;
  /** As the cluster has it now. */
  #authority: { readonly serial: number; readonly signer: string } | undefined;
  #members: readonly Member[] = [];
  #isDenied = false;
  /** The identity makes one change at a time. */
  #isChanging = false;
  /** On the monotonic clock. */
  #notBeforeMs = 0;
  /** Why the last renewal failed. */
  #failure: { readonly reason: string; readonly isFinal: boolean } | undefined;

  constructor(identity: HostIdentity, options: JoinedHostOptions) {
    this.#identity = identity;
    this.#options = options;
    this.#backoff = createBackoff({ minMs: 1_000, maxMs: 20_000, random: options.random });
  }

  /** Why the cluster has refused the last renewal. */
  get refusal(): string | undefined {
    return this.#failure?.isFinal ? this.#failure.reason : undefined;
  }

  get isDue(): boolean {
    const { dueMs, issuedMs, node, serial, signer } = this.#identity.state;
    const nowMs = this.#options.clock.wallMs();
    const newest = this.#authority;
    const isOutdated =
      newest !== undefined && newest.serial >= serial && (newest.serial > serial || newest.signer !== signer);
    const endpoints = this.#client?.endpointStatus() ?? [];
    const isShutOut =
      endpoints.every(({ state }) => state !== 'ready') &&
      endpoints.some(({ error }) => isTlsProblem(new Error(error)));
    const isRefused = isShutOut || this.#isDenied || this.refusal !== undefined;
    return nowMs >= dueMs || nowMs < issuedMs || node !== this.#options.node || isOutdated || isRefused;
  }

  /** Keeps the identity up to date from now on. */
  follow(client: ClusterClient): void {
    const { clock, random } = this.#options;
    this.#client = client;
    this.#timer = clock.every(lookEveryMs, () => {
      if (this.#isChanging || clock.monotonicMs() < this.#notBeforeMs) return;
      void (this.isDue ? this.renew() : this.#saveMembers(client.listedMembers()));
    });
    const key = Buffer.from(authorityKey);
    this.#mirror = createMirror(client, {
      clock,
      random,
      log: silentLogger,
      prefix: key,
      range: { key, rangeEnd: Buffer.alloc(0) },
      silenceMs: 600_000,
      onSnapshot: ([kv]) => this.#see(parseJoinRecord(kv?.value)),
      onChange: (events) => this.#see(parseJoinRecord(events.at(-1)!.kv?.value)),
      onConnection: (state, error) => {
        this.#isDenied = state === 'lost' && isDenied(error);
      },
    });
  }

  /** Never rejects. Even after a success it pauses, so that nothing can make it ask in a loop. */
  async renew(): Promise<void> {
    const { clock, log } = this.#options;
    this.#isChanging = true;
    try {
      await this.#identity.renew();
      this.#failure = undefined;
      if (!this.isDue) this.#backoff.reset();
    } catch (error) {
      const [reason, isFinal] = [messageOf(error), error instanceof JoinRefused];
      if (reason !== this.#failure?.reason)
        log[isFinal ? 'error' : 'warn']('cannot renew the certificate of this host', { reason });
      this.#failure = { reason, isFinal };
    }
    this.#isChanging = false;
    this.#notBeforeMs = clock.monotonicMs() + this.#backoff.nextMs();
  }

  close(): void {
    this.#timer?.cancel();
    this.#mirror?.close();
  }

  #see(authority: Authority | undefined): void {
    const { clock, random } = this.#options;
    if (authority === undefined || authority.serial === this.#authority?.serial) return;
    this.#authority = { serial: authority.serial, signer: digestOf(authority.lineage[0]!) };
    this.#backoff.reset();
    // Core nodes need a moment to fetch the key of a new CA.
    this.#notBeforeMs = clock.monotonicMs() + lookEveryMs + random.next() * authority.spreadMs;
  }

  /** Keeps the addresses of replaced core nodes out of `client.env`, and out of the next start. Never rejects. */
  async #saveMembers(members: readonly Member[]): Promise<void> {
    if (members === this.#members) return;
    this.#members = members;
    const endpoints = joinedEndpoints(members, () => true);
    if (endpoints.length === 0) return;
    this.#isChanging = true;
    await this.#identity
      .setEndpoints(endpoints)
      .catch((error: unknown) =>
        this.#options.log.warn('cannot save the addresses of the core nodes', { reason: messageOf(error) }),
      );
    this.#isChanging = false;
  }
}
