// Puts together what a host does because it has joined: its identity, the upkeep of that, and its
// rights to services. server/join/DESIGN.md has the protocol.

import type { ClientOptions } from '../../common/client/cluster-client.ts';
import { mayWrite } from '../../common/client/may-write.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { instancePrefix } from '../../registry/records/layouts/instance-slot.ts';
import { hasNewToken } from '../identity/host-machine.ts';
import { allowsService } from '../trust/join-records.ts';
import type { PermissionsAnswer } from '../trust/join-routes.ts';
import { HostIdentity, type JoinedHostOptions } from './host-identity.ts';
import { type FollowedClient, HostUpkeep } from './host-upkeep.ts';
import { notAllowedText, PermissionsOnDemand } from './permissions-on-demand.ts';

/** A start waits this long for a certificate that is overdue, and then goes on without it. */
const startTimeoutMs = 3_000;
/** A host that stops waits this long to be removed. Otherwise that happens later. */
const leaveTimeoutMs = 5_000;
/** A registration waits this long to learn whether the cluster would refuse it. */
const permissionsTimeoutMs = 2_000;

export class JoinedHost implements JoinedAccess {
  /** The process is stopping, and will call `leave`. */
  isLeaving = false;
  readonly #options: JoinedHostOptions;
  readonly #identity: HostIdentity;
  readonly #upkeep: HostUpkeep;
  readonly rights: PermissionsOnDemand;
  readonly #refusedServices: ThrottledLog;
  #client: FollowedClient | undefined;

  /** Undefined for a host that has not joined, and is not asked to. Rejects with a UsageError or StartError. */
  static async open(options: JoinedHostOptions): Promise<JoinedHost | undefined> {
    const identity = await HostIdentity.open(options);
    if (identity === undefined) return undefined;
    const upkeep = new HostUpkeep(identity, options);
    const { isEphemeral, isRemoved } = identity.state;
    const mayBeOut =
      !identity.isNew && (isEphemeral === true || isRemoved === true || hasNewToken(identity.state, identity.self));
    if (upkeep.isDue || mayBeOut) await atMost(options.clock, startTimeoutMs, upkeep.renew());
    // Under a name that it cannot get, it could register nothing.
    if (identity.state.node !== options.node && upkeep.refusal !== undefined) {
      upkeep.close();
      await identity.close();
      throw new StartError(`cannot rename the host "${identity.state.node}": ${upkeep.refusal}`);
    }
    return new JoinedHost(options, identity, upkeep);
  }

  private constructor(options: JoinedHostOptions, identity: HostIdentity, upkeep: HostUpkeep) {
    this.#options = options;
    this.#identity = identity;
    this.#upkeep = upkeep;
    this.rights = new PermissionsOnDemand({
      ...options,
      ask: (services) => this.#askForRights(services),
      tokenId: () => identity.state.tokenId,
      isNew: identity.isNew,
    });
    this.#refusedServices = new ThrottledLog(options.log, options.clock, { burst: 10, perSecond: 0.1 });
  }

  get settings(): Partial<RoleClientValues> {
    return this.#identity.settings;
  }

  get clockAheadMs(): number | undefined {
    return this.#identity.clockAheadMs;
  }

  get mayBeCopy(): boolean | undefined {
    return this.#identity.state.mayBeCopy;
  }

  get refusal(): string | undefined {
    return this.#upkeep.refusal;
  }

  /** A renewal that ends after the start may be the only news of the core nodes that exist. */
  get clientOptions(): Required<Pick<ClientOptions, 'discovery' | 'keepsStandby' | 'whyNotConnect'>> {
    const find = async (): Promise<readonly string[]> => this.settings.endpoints!;
    return {
      discovery: { name: 'the core nodes of this host', find },
      keepsStandby: true,
      whyNotConnect: this.#whyNotConnect,
    };
  }

  /** A host neither knocks with a certificate that is of no use, nor acts under the name of its original. */
  readonly #whyNotConnect = (): string | undefined => {
    const { exclusion, state } = this.#identity;
    return (
      exclusion?.message ??
      (state.node === this.#options.node ? undefined : `this host still has the certificate of "${state.node}"`)
    );
  };

  /** Whether the cluster has removed this host, is about to, or has lost it in a restore. */
  get isOut(): boolean {
    const { isEphemeral, isRemoved } = this.#identity.state;
    return isRemoved === true || this.#identity.exclusion !== undefined || (this.isLeaving && isEphemeral === true);
  }

  /** Whether the join token allows this name. An operator may have granted more. */
  allows(service: string): boolean {
    return allowsService(this.#identity.state, service);
  }

  /** See `RightsRequest.guarded`. */
  askForGuardRights(names: readonly string[]): Promise<PermissionsAnswer> {
    return this.#askForRights([], names);
  }

  #askForRights(services: readonly string[], guarded?: readonly string[]): Promise<PermissionsAnswer> {
    const obstacle = this.#whyNotConnect();
    return obstacle === undefined
      ? this.#identity.askForRights(services, guarded)
      : Promise.reject(new Error(obstacle));
  }

  refusalOf(service: string): MaybePromise<string | undefined> {
    return this.allows(service) ? undefined : this.#refusalBeyondToken(service);
  }

  /** Keeps the certificate valid from now on. The result asks for the right to each new service. */
  over<Client extends FollowedClient>(client: Client): Client {
    this.#client = client;
    this.#identity.learnedUrls = () => client.endpointStatus().map(({ endpoint }) => endpoint);
    this.#upkeep.follow(client);
    return this.rights.over(client);
  }

  /** Call it after the host has deregistered for good. An ephemeral one is then removed. Never rejects. */
  async leave(): Promise<void> {
    this.#upkeep.close();
    if (this.#identity.state.isEphemeral !== true || this.#whyNotConnect() !== undefined) return;
    const { clock, log } = this.#options;
    const left = this.#identity.leave().then(
      () => log.info('this ephemeral host has left the cluster'),
      (error: unknown) => log.warn('the cluster removes this ephemeral host only later', { reason: messageOf(error) }),
    );
    await atMost(clock, leaveTimeoutMs, left);
  }

  close(): Promise<void> {
    this.#upkeep.close();
    this.rights.close();
    return this.#identity.close();
  }

  /** An operator may have granted more than the token allows, so only the cluster can tell. */
  async #refusalBeyondToken(service: string): Promise<string | undefined> {
    const { node } = this.#options;
    const call = outgoingCall({ timeoutMs: permissionsTimeoutMs });
    // An outage must not fail a registration.
    if (await mayWrite(this.#client!, instancePrefix(service, node), call).catch(() => true)) return undefined;
    this.#refusedServices.warn(notAllowedText, { service, allowed: this.#identity.state.services.join() });
    return `${notAllowedText}; to allow it: rollcall auth setup --agent ${node} --services ${service}`;
  }
}

/** What the cluster refuses a host that has joined. */
export interface JoinedAccess {
  /** Why it gets no certificate, for instance because it was removed. */
  readonly refusal: string | undefined;
  /** By how much its clock was ahead of that of a core node, if this process has joined. */
  readonly clockAheadMs?: number | undefined;
  readonly mayBeCopy?: boolean | undefined;
  /** Why it may not register this service. Answers at once if its token allows that. Never rejects. */
  refusalOf(service: string): MaybePromise<string | undefined>;
}
