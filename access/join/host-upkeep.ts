// Keeps the identity of a running host up to date: tells ../identity/host-machine.ts what the host sees,
// renews when that is due, and in between saves changed addresses of the core nodes.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { Pace } from '../../common/client/pace.ts';
import type { Mirror } from '../../common/client/watch/mirror.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type Authority, authorityRecord } from '../../registry/records/access/join-records.ts';
import { isDue, isOutForGood, type Sight } from '../identity/host-machine.ts';
import { digestOf } from '../trust/authority.ts';
import { joinedEndpoints } from '../trust/join-records.ts';
import { JoinRefused } from '../trust/join-routes.ts';
import { endpointsOf } from '../trust/machine-files.ts';
import type { HostIdentity, JoinedHostOptions } from './host-identity.ts';

const lookEveryMs = 1_000;
const retry = { minMs: 1_000, maxMs: 60_000 } as const;

export type FollowedClient = Service & Pick<ClusterClient, 'endpointStatus' | 'listedMembers'>;

export class HostUpkeep {
  readonly #identity: HostIdentity;
  readonly #options: JoinedHostOptions;
  /** The identity makes one change at a time, so one task makes all. */
  readonly #task: Task;
  #client: FollowedClient | undefined;
  #mirror: Mirror | undefined;
  #pace: Pace | undefined;
  /** As the cluster has it now. */
  #authority: { readonly serial: number; readonly signer: string } | undefined;
  /** What that was when the last request began. */
  #askedAt: object | undefined;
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
    return this.#isDueWith(this.#authority && { ...this.#authority, isNews: this.#authority !== this.#askedAt });
  }

  #isDueWith(authority: Sight['authority']): boolean {
    const { self, state } = this.#identity;
    const endpoints = this.#client?.endpointStatus() ?? [];
    const isRefused =
      endpoints.every(({ state }) => state !== 'ready') &&
      endpoints.some(({ error }) => isTlsProblem(new Error(error)));
    return isDue(state, self, {
      nowMs: this.#options.clock.wallMs(),
      authority,
      isShutOut: isRefused || this.#isDenied,
    });
  }

  /** Keeps the identity up to date from now on. */
  follow(client: FollowedClient): void {
    this.#client = client;
    if (this.#task.isStopped) return;
    this.#pace = new Pace({ ...this.#options, service: client });
    this.#task.want(lookEveryMs);
    const followed = authorityRecord.follow({
      ...this.#options,
      service: client,
      silenceMs: 600_000,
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
    this.#pace?.close();
  }

  #see(authority: Authority | undefined): void {
    const { random } = this.#options;
    if (authority === undefined) return;
    const [{ serial }, signer] = [authority, digestOf(authority.lineage[0]!)];
    if (serial === this.#authority?.serial && signer === this.#authority.signer) return;
    this.#authority = { serial, signer };
    this.#fruitless = 0;
    this.#task.resetPauses();
    // Core nodes need a moment to fetch the key of a new CA.
    this.#task.rest(lookEveryMs + random.next() * authority.spreadMs);
  }

  /**
   * A new CA concerns the whole fleet and is not urgent, and renewals that fail on a busy cluster add to its load.
   * But a host without a connection may need the renewal to get one.
   */
  get #mayWait(): boolean {
    const isConnected = this.#client?.endpointStatus().some(({ state }) => state === 'ready') === true;
    return isConnected && !this.#isDueWith(undefined);
  }

  /** Resolves with the pause before the next look. */
  async #look(): Promise<number> {
    if (!this.#isRenewalWanted && !this.isDue) return this.#saveEndpoints().then(() => lookEveryMs);
    if (this.#mayWait) {
      await this.#pace!.room(Buffer.from(authorityRecord.key()));
      if (this.#task.isStopped) return lookEveryMs;
    }
    // It stays wanted until the cluster has answered.
    this.#isRenewalWanted = true;
    const seen = this.#authority;
    const { signer } = this.#identity.state;
    await this.#identity.renew().catch((error: unknown) => {
      if (error instanceof JoinRefused) this.refusal = error.message;
      if (error instanceof JoinRefused && isOutForGood(this.#identity.state, error.kind)) this.#giveUp();
      throw error;
    });
    [this.#askedAt, this.#isRenewalWanted, this.refusal] = [seen, false, undefined];
    // The cluster counts a host for a new CA only when it reports that.
    if (this.#identity.state.signer !== signer && this.#fruitless++ === 0) return 0;
    // Even after a success it pauses, so that nothing can make it ask in a loop.
    this.#fruitless = this.isDue ? this.#fruitless + 1 : 0;
    return backoffMs(this.#fruitless, { ...retry, random: this.#options.random });
  }

  #giveUp(): void {
    this.#options.log.error(`${this.refusal}; it does not ask again until it is restarted`);
    this.close();
  }

  /** Keeps the addresses of replaced core nodes out of `client.env`, and out of the next start. */
  #saveEndpoints(): Promise<void> {
    const working = (this.#client?.endpointStatus() ?? []).flatMap(({ endpoint, state }) =>
      state === 'ready' ? endpoint : [],
    );
    return this.#identity.setEndpoints(
      joinedEndpoints(this.#client?.listedMembers() ?? [], () => true),
      endpointsOf(working),
    );
  }
}
