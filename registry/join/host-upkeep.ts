// Decides when a joined host updates its identity. It renews the certificate when that is due, when
// the cluster has a new CA, and when it is refused. In between, it saves changed addresses of the
// core nodes.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { followKeys } from '../../common/client/follow-keys.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import type { Mirror } from '../../common/client/mirror.ts';
import { type Authority, digestOf } from '../../common/join/authority.ts';
import { JoinRefused } from '../../common/join/join-routes.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { Task } from '../../common/runtime/task.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import { joinedEndpoints, parseJoinRecord } from '../model/join-records.ts';
import { authorityKey } from '../model/key-kinds.ts';
import type { HostIdentity, JoinedHostOptions } from './host-identity.ts';

const lookEveryMs = 1_000;
const retry = { minMs: 1_000, maxMs: 20_000 } as const;

export class HostUpkeep {
  readonly #identity: HostIdentity;
  readonly #options: JoinedHostOptions;
  /** The identity makes one change at a time, so one task makes all. */
  readonly #task: Task;
  #client: ClusterClient | undefined;
  #mirror: Mirror | undefined;
  /** As the cluster has it now. */
  #authority: { readonly serial: number; readonly signer: string } | undefined;
  #members: readonly Member[] = [];
  #isDenied = false;
  /** Renewals in a row after which another was due. */
  #fruitless = 0;
  #isRenewalWanted = false;
  /** Why the cluster has refused the last renewal. */
  refusal: string | undefined;

  constructor(identity: HostIdentity, options: JoinedHostOptions) {
    this.#identity = identity;
    this.#options = options;
    this.#task = new Task(options, { name: 'renew the identity of this host', retry, run: () => this.#look() });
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
    this.#client = client;
    this.#task.want(lookEveryMs);
    const followed = followKeys({
      ...this.#options,
      service: client,
      prefix: authorityKey,
      isOneKey: true,
      silenceMs: 600_000,
      parse: ({ value }) => parseJoinRecord<Authority>(value),
      onChange: () => this.#see(followed.values.get('')),
      onConnection: (state, error) => {
        this.#isDenied = state === 'lost' && isDenied(error);
      },
    });
    this.#mirror = followed;
  }

  /** Resolves after one attempt, also if that fails. */
  renew(): Promise<void> {
    this.#isRenewalWanted = true;
    return this.#task.runNow();
  }

  close(): void {
    void this.#task.stop();
    this.#mirror?.close();
  }

  #see(authority: Authority | undefined): void {
    const { random } = this.#options;
    if (authority === undefined || authority.serial === this.#authority?.serial) return;
    this.#authority = { serial: authority.serial, signer: digestOf(authority.lineage[0]!) };
    this.#fruitless = 0;
    this.#task.resetPauses();
    // Core nodes need a moment to fetch the key of a new CA.
    this.#task.rest(lookEveryMs + random.next() * authority.spreadMs);
  }

  /** Resolves with the pause before the next look. */
  async #look(): Promise<number> {
    if (!this.#isRenewalWanted && !this.isDue) return this.#saveMembers().then(() => lookEveryMs);
    this.#isRenewalWanted = false;
    await this.#identity.renew().catch((error: unknown) => {
      this.refusal = error instanceof JoinRefused ? error.message : undefined;
      throw error;
    });
    this.refusal = undefined;
    // Even after a success it pauses, so that nothing can make it ask in a loop.
    this.#fruitless = this.isDue ? this.#fruitless + 1 : 0;
    return backoffMs(this.#fruitless, { ...retry, random: this.#options.random });
  }

  /** Keeps the addresses of replaced core nodes out of `client.env`, and out of the next start. */
  async #saveMembers(): Promise<void> {
    const members = this.#client?.listedMembers() ?? this.#members;
    const endpoints = members === this.#members ? [] : joinedEndpoints(members, () => true);
    if (endpoints.length > 0) await this.#identity.setEndpoints(endpoints);
    this.#members = members;
  }
}
