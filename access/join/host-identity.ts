// The identity of a joined host: makes the requests that ../identity/host-machine.ts decides on, and keeps
// their results in the host's files. host-upkeep.ts decides when.

import { createPrivateKey, type KeyObject } from 'node:crypto';
import * as v from 'valibot';
import { readCredentials } from '../../common/client/auth/read-credentials.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import { clientOptions } from '../../common/config/client-options.ts';
import type * as field from '../../common/records/fields.ts';
import { StartError, UsageError } from '../../common/runtime/role.ts';
import { syncNode } from '../../registry/records/names/node-name.ts';
import {
  afterAnswer,
  afterRefusal,
  atStart,
  detourOf,
  firstAsk,
  type HostAsk,
  type HostSelf,
  type HostState,
  hasNewToken,
  hostStateSchema,
  isTokenUnheard,
  requestOf,
} from '../identity/host-machine.ts';
import { askCluster, askUntilDecided, NoAnswer, type Question } from '../trust/join-client.ts';
import { type JoinValues, readJoinToken, refuseOtherCluster } from '../trust/join-options.ts';
import {
  type HostRequest,
  hostAnswerSchema,
  JoinRefused,
  joinPaths,
  type PermissionsAnswer,
  permissionsAnswerSchema,
} from '../trust/join-routes.ts';
import {
  endpointsOf,
  endpointUrl,
  type MachineEnvironment,
  MachineFiles,
  newKey,
  pemOf,
} from '../trust/machine-files.ts';
import { sharedKey } from '../trust/shared-key.ts';

/** In one attempt. The first may tell a host that its record has an earlier token. */
const answersMax = 4;

export interface JoinedHostOptions extends MachineEnvironment {
  readonly values: JoinValues & RoleClientValues & { readonly dataDir: string };
  readonly node: string;
  readonly datacenter?: string;
}

export class HostIdentity {
  /** The URLs of the core nodes that the running host has learned of. */
  learnedUrls: () => readonly string[] = () => [];
  readonly self: HostSelf;
  /** This process has joined. */
  readonly isNew: boolean;
  /** Why the cluster does not know the key of its certificate; undefined if it may. */
  exclusion: JoinRefused | undefined;
  /** By how much this clock was ahead of that of a core node at the first contact. */
  clockAheadMs: number | undefined;
  readonly #options: JoinedHostOptions;
  readonly #files: MachineFiles<HostState>;
  /** Undefined only during the first join. */
  #state: HostState | undefined;
  #key: KeyObject;
  /** Renewals in a row that nobody answered. */
  #silences = 0;
  #tokenProblem: string | undefined;

  /**
   * Only the first start needs the cluster. Undefined for a host that has not joined, and is not asked
   * to. Rejects with a UsageError or StartError.
   */
  static async open(options: JoinedHostOptions): Promise<HostIdentity | undefined> {
    const { node, values } = options;
    const files = new MachineFiles<HostState>(values.dataDir, 'host', hostStateSchema, options);
    const state = values.dataDir === '' ? undefined : await files.state();
    const token = readJoinToken(values, { hasJoined: state !== undefined });
    if (state === undefined && token === undefined) return undefined;
    if (token?.isReader) throw new UsageError('--join: this token is only for "rollcall datacenter add"');
    if (token?.sync !== undefined && node !== syncNode(token.sync)) {
      throw new UsageError(`--join: this token is only for the sync "${token.sync}"`);
    }
    if (values.dataDir === '') throw new UsageError('--join: needs --data-dir, where this host keeps its key');
    if (state !== undefined)
      refuseOtherCluster(token, state.cluster, 'run "rollcall node reset" to leave that cluster');
    // A second process would rename the running one, or change its rights.
    if (state !== undefined && (state.node !== node || hasNewToken(state, { token }))) files.demandUnused();
    const key =
      token?.sync === undefined
        ? state?.key === undefined
          ? await files.key()
          : createPrivateKey(state.key)
        : sharedKey(token);
    const self = { node, token, home: await files.home(), macs: files.macs() };
    const identity = new HostIdentity(options, { files, key, self, state });
    if (state === undefined) await identity.#attempt(askUntilDecided);
    else await identity.#keep(atStart(state, self));
    return identity;
  }

  private constructor(
    options: JoinedHostOptions,
    found: { files: MachineFiles<HostState>; key: KeyObject; self: HostSelf; state: HostState | undefined },
  ) {
    this.#options = options;
    this.#files = found.files;
    this.#key = found.key;
    this.#state = found.state;
    this.self = found.self;
    this.isNew = found.state === undefined;
  }

  get state(): HostState {
    return this.#state!;
  }

  /** The ordinary settings that joining stands for. */
  get settings(): Partial<RoleClientValues> {
    const endpoints = [...new Set([...this.#chosenEndpoints(), ...this.state.endpoints])].map(endpointUrl);
    const withoutUser = { user: '', password: '', passwordFile: '' };
    return { ...this.#files.paths(), ...withoutUser, endpoints, discoverySrv: '', insecureSkipTlsVerify: false };
  }

  /** Gets a new certificate, and whatever it takes for that. Rejects with JoinRefused or JoinDelayed. */
  async renew(): Promise<void> {
    try {
      await this.#attempt(askCluster);
      this.#silences = 0;
    } catch (error) {
      if (error instanceof NoAnswer) this.#silences++;
      throw error;
    }
  }

  askForRights(services: readonly string[], guarded?: readonly string[]): Promise<PermissionsAnswer> {
    return askCluster(
      this.#question(joinPaths.rights, permissionsAnswerSchema, { node: this.self.node, services, guarded }),
      this.#options,
    );
  }

  async leave(): Promise<void> {
    await askCluster(this.#question(joinPaths.leave, v.unknown(), { node: this.self.node }), this.#options);
  }

  /** Saves for commands and the next start the `host:port` of the members, and which way works. Not during `renew`. */
  async setEndpoints(members: readonly string[], working: readonly string[]): Promise<void> {
    const isSame = members.length === 0 || members.toSorted().join() === this.state.endpoints.toSorted().join();
    const state = isSame ? this.state : { ...this.state, endpoints: members };
    const detour = detourOf(state, this.#chosenEndpoints(), working);
    if (!isSame || detour?.join() !== state.detour?.join()) await this.#keep({ ...state, detour });
  }

  close(): Promise<void> {
    return this.#files.close();
  }

  async #attempt(send: typeof askCluster): Promise<void> {
    /** Why the token did not help. */
    let problem: { readonly error: unknown; readonly message: string } | undefined;
    for (let [ask, answers] = [firstAsk(this.#state, this.self), 0]; ;) {
      try {
        const request = await this.#ask(ask, send);
        if (problem !== undefined || !isTokenUnheard(this.state, this.self, request))
          return this.#reportToken(problem?.message);
        if (++answers === answersMax) return this.#reportToken('a copy of this machine keeps showing another token');
        ask = { key: 'own', token: true };
      } catch (error) {
        const refusal = error instanceof StartError ? error.cause : error;
        if (!(refusal instanceof JoinRefused)) throw error;
        if (ask.key === 'own' && refusal.kind !== undefined && refusal.kind !== 'copy') this.exclusion = refusal;
        if (ask.token && refusal.kind === undefined) problem = { error, message: refusal.message };
        const { next, state } = afterRefusal(this.#state, this.self, { ask, kind: refusal.kind });
        if (state !== this.#state) await this.#keep(state!);
        if (next === undefined) throw (state && problem?.error) ?? error;
        ask = next;
      }
    }
  }

  async #ask(ask: HostAsk, send: typeof askCluster): Promise<HostRequest> {
    const { clock, datacenter, log, values } = this.#options;
    const { self } = this;
    const key = ask.key === 'own' ? this.#key : await this.#nextKey();
    // The cluster may take the token although its answer is lost. A process with another token must then renew too.
    if (ask.token && this.#state?.dueMs && hasNewToken(this.#state, self))
      await this.#keep({ ...this.#state, dueMs: 0 });
    const before = this.#state;
    const request = requestOf(before, self, ask);
    const body = request.secret === undefined ? request : { ...request, ...readCredentials(values), datacenter };
    const alsoTrusted = hasNewToken(before, self) ? self.token!.authority : undefined;
    const onClock = (aheadMs: number): void => {
      this.clockAheadMs = aheadMs;
    };
    const trust = before === undefined ? { trust: self.token!, onClock } : { alsoTrusted };
    const answer = await send(
      { ...this.#question(joinPaths.host, hostAnswerSchema, body, key), ...trust },
      this.#options,
    );
    const state = afterAnswer(before, self, { answer, key: pemOf(key), request, nowMs: clock.wallMs() });
    const chosen = this.#chosenEndpoints();
    this.#key = key;
    this.exclusion = undefined;
    await this.#keep(before === undefined ? { ...state, detour: detourOf(state, chosen, chosen) } : state);
    const { node, tokenId } = state;
    if (request.uses === undefined) log.info('joined the cluster', { node, tokenId });
    else if (before!.node !== node) log.info('this host has been renamed', { node, formerNode: before!.node });
    else if (before!.tokenId !== tokenId) log.info('this host has the rights of another token now', { tokenId });
    return request;
  }

  /** It is on disk before the cluster learns of it. */
  async #nextKey(): Promise<KeyObject> {
    const { node } = this.self;
    const state = this.#state;
    if (state === undefined) return this.#files.replaceKey();
    if (state.next?.node !== node) await this.#keep({ ...state, next: { node, key: pemOf(newKey()) } });
    this.#files.demandSaved();
    return createPrivateKey(this.state.next!.key);
  }

  #reportToken(refusal: string | undefined): void {
    const problem =
      refusal ?? (hasNewToken(this.#state, this.self) ? 'the core nodes must be upgraded first' : undefined);
    if (problem !== undefined && problem !== this.#tokenProblem) {
      this.#options.log.warn(`the join token has no effect, and this host keeps its rights: ${problem}`);
    }
    this.#tokenProblem = problem;
  }

  #question<Answer>(path: string, answer: field.Field<Answer>, body: object, key = this.#key): Question<Answer> {
    const ofToken = hasNewToken(this.#state, this.self) ? this.self.token!.endpoints : [];
    const saved = this.#state?.endpoints ?? [];
    const endpoints = [
      ...new Set([...this.#chosenEndpoints(), ...ofToken, ...saved, ...endpointsOf(this.learnedUrls())]),
    ];
    return {
      endpoints,
      answer,
      trust: this.#state?.trusted ?? '',
      key,
      path,
      body,
      failures: this.#silences,
    };
  }

  #chosenEndpoints(): readonly string[] {
    const { endpoints } = this.#options.values;
    return endpoints.join() === clientOptions.endpoints.default ? (this.#state?.detour ?? []) : endpointsOf(endpoints);
  }

  #keep(state: HostState): Promise<void> {
    const paths = this.#files.paths();
    this.#state = state;
    return this.#files.keep(state, {
      [paths.cacert]: state.trusted,
      [paths.key]: state.key ?? pemOf(this.#key),
      [paths.cert]: state.certificate,
      ...this.#files.environmentFile('client.env', state.detour ?? state.endpoints, paths),
    });
  }
}
