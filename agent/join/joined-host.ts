// A host that has joined: gets its first certificate with a token, and later ones with its key. It
// asks when the certificate is due, when the cluster has a new CA, and when it is refused. Only the
// first start needs the cluster. server/join/DESIGN.md has the protocol.

import type { KeyObject } from 'node:crypto';
import type { MaybePromise } from '../../common/api/call.ts';
import type { Member } from '../../common/api/generated/messages.ts';
import { createBackoff } from '../../common/client/backoff.ts';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { readCredentials } from '../../common/client/read-credentials.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import { clientOptions } from '../../common/config/client-options.ts';
import { type JoinValues, readJoinToken, refuseOtherCluster } from '../../common/config/join-options.ts';
import { type Authority, digestOf } from '../../common/join/authority.ts';
import { askCluster, askUntilDecided, NoAnswer, type Question } from '../../common/join/join-client.ts';
import {
  type HostAnswer,
  type HostRequest,
  JoinRefused,
  joinPaths,
  type RightsAnswer,
} from '../../common/join/join-routes.ts';
import { type JoinToken, tokenIdOf } from '../../common/join/join-token.ts';
import { endpointsOf, endpointUrl, MachineFiles } from '../../common/join/machine-files.ts';
import { silentLogger } from '../../common/log.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { dataHome } from '../../common/runtime/data-home.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type RoleEnvironment, StartError, UsageError } from '../../common/runtime/role.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { isTlsProblem } from '../../common/tls/tls-problem.ts';
import { allowsService, authorityKey, joinedEndpoints, parseJoinRecord } from '../../registry/model/join-records.ts';
import type { JoinedAccess } from '../../registry/start-roles.ts';
import { deniesService } from './denied-service.ts';
import { notAllowedText, withRightsOnDemand } from './rights-on-demand.ts';

interface HostState extends Omit<HostAnswer, 'renewAfterMs'> {
  readonly kind: 'host';
  readonly cluster: string;
  readonly node: string;
  /** The token that it has used. It is not shown again, so a removed host stays out. */
  readonly tokenId: string;
  /** By this machine's clock. */
  readonly issuedMs: number;
  readonly dueMs: number;
  /** The `DataHome.id` in which it last ran under this name. */
  readonly home: string;
}

export interface JoinedHostOptions extends RoleEnvironment {
  readonly values: JoinValues & RoleClientValues & { readonly dataDir: string };
  readonly node: string;
}

const lookEveryMs = 1_000;
/** A start waits this long for a certificate that is overdue, and then goes on without it. */
const startPatienceMs = 3_000;

export class JoinedHost implements JoinedAccess {
  readonly #options: JoinedHostOptions;
  readonly #files: MachineFiles<HostState>;
  readonly #key: KeyObject;
  readonly #token: JoinToken | undefined;
  readonly #backoff;
  readonly #refusedServices: ThrottledLog;
  #state: HostState | undefined;
  #client: ClusterClient | undefined;
  #mirror: Mirror | undefined;
  #timer: Timer | undefined;
  /** As the cluster has it now. */
  #authority: { readonly serial: number; readonly signer: string } | undefined;
  #members: readonly Member[] = [];
  #isRefused = false;
  #silences = 0;
  /** On the monotonic clock; infinite while a request is in progress. */
  #notBeforeMs = 0;
  #loggedProblem = '';
  /** Of the last request, if that was final. */
  #refusal: string | undefined;

  /** Undefined for a host that has not joined, and is not asked to. Rejects with a UsageError or StartError. */
  static async open(options: JoinedHostOptions): Promise<JoinedHost | undefined> {
    const { clock, values } = options;
    const files = new MachineFiles<HostState>(values.dataDir, 'host');
    const state = values.dataDir === '' ? undefined : await files.state();
    const token = readJoinToken(values, { hasJoined: state !== undefined });
    if (state === undefined && token === undefined) return undefined;
    if (values.dataDir === '') throw new UsageError('--join: needs --data-dir, where this host keeps its key');
    if (state !== undefined)
      refuseOtherCluster(token, state.cluster, `remove ${files.directory} to leave that cluster`);
    const host = new JoinedHost(options, files, await files.key(), token);
    host.#state = state;
    if (state === undefined) await host.#join(token!, askUntilDecided);
    else {
      await host.#writeFiles(state);
      const home = (await dataHome(values.dataDir)).id;
      // On a full disk, a later renaming only waits for the old lease.
      if (state.node === options.node && state.home !== home) await files.save({ ...state, home }).catch(() => {});
      if (host.#isDue() || host.#newToken() !== undefined) await atMost(clock, startPatienceMs, host.#renew());
      // Under a name that it cannot get, it could register nothing.
      if (host.#state?.node !== options.node && host.#refusal !== undefined) {
        throw new StartError(`cannot rename the host "${state.node}": ${host.#refusal}`);
      }
    }
    return host;
  }

  private constructor(options: JoinedHostOptions, files: MachineFiles<HostState>, key: KeyObject, token?: JoinToken) {
    this.#options = options;
    this.#files = files;
    this.#key = key;
    this.#token = token;
    this.#backoff = createBackoff({ minMs: 1_000, maxMs: 20_000, random: options.random });
    this.#refusedServices = new ThrottledLog(options.log, options.clock, { burst: 10, perSecond: 0.1 });
  }

  /** The ordinary settings that joining stands for. */
  get settings(): Partial<RoleClientValues> {
    const endpoints = [...this.#chosenEndpoints(), ...this.#state!.endpoints].map(endpointUrl);
    const withoutUser = { user: '', password: '', passwordFile: '' };
    return { ...this.#files.paths(), ...withoutUser, endpoints, discoverySrv: '', insecureSkipTlsVerify: false };
  }

  get refusal(): string | undefined {
    return this.#refusal;
  }

  refusalOf(service: string): MaybePromise<string | undefined> {
    const { node } = this.#options;
    if (allowsService(this.#state!, service)) return undefined;
    return deniesService(this.#client!, node, service).then((isDenied) => {
      if (!isDenied) return undefined;
      this.#refusedServices.warn(notAllowedText, { service, allowed: this.#state!.services.join() });
      return `${notAllowedText}; to allow it: rollcall auth setup --agent ${node} --services ${service}`;
    });
  }

  /** Keeps the certificate valid from now on. The result asks for the right to each new service. */
  over(client: ClusterClient): ClusterClient {
    const { clock, random } = this.#options;
    this.#client = client;
    this.#timer = clock.every(lookEveryMs, () => {
      if (clock.monotonicMs() < this.#notBeforeMs) return;
      void (this.#isDue() ? this.#renew() : this.#followMembers(client.listedMembers()));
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
        this.#isRefused = state === 'lost' && isDenied(error);
      },
    });
    return withRightsOnDemand(client, {
      ...this.#options,
      ask: (services) => {
        const body = { node: this.#options.node, services };
        return askCluster<RightsAnswer>(this.#question(joinPaths.rights, body), this.#options);
      },
    });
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
    if (this.#notBeforeMs !== Number.POSITIVE_INFINITY) {
      this.#notBeforeMs = clock.monotonicMs() + lookEveryMs + random.next() * authority.spreadMs;
    }
  }

  #isDue(): boolean {
    const { dueMs, issuedMs, node, serial, signer } = this.#state!;
    const nowMs = this.#options.clock.wallMs();
    const newest = this.#authority;
    const isOutdated =
      newest !== undefined && newest.serial >= serial && (newest.serial > serial || newest.signer !== signer);
    const endpoints = this.#client?.endpointStatus() ?? [];
    const isShutOut =
      endpoints.every(({ state }) => state !== 'ready') &&
      endpoints.some(({ error }) => isTlsProblem(new Error(error)));
    return (
      nowMs >= dueMs || nowMs < issuedMs || node !== this.#options.node || isOutdated || isShutOut || this.#isRefused
    );
  }

  #newToken(): JoinToken | undefined {
    return this.#token !== undefined && tokenIdOf(this.#token.secret) !== this.#state?.tokenId
      ? this.#token
      : undefined;
  }

  /** Never rejects. Even after a success it pauses, so that nothing can make it ask in a loop. */
  async #renew(): Promise<void> {
    const { clock, log } = this.#options;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    try {
      const token = this.#newToken();
      const byKey = async (): Promise<void> =>
        this.#take(await askCluster(this.#question(joinPaths.host, await this.#request()), this.#options));
      // A new token may name the CA and the addresses of a cluster that was rebuilt.
      await (token === undefined
        ? byKey()
        : this.#join(token, askCluster).catch((error) => byKey().catch(() => Promise.reject(error))));
      this.#loggedProblem = '';
      this.#refusal = undefined;
      this.#silences = 0;
      if (!this.#isDue()) this.#backoff.reset();
    } catch (error) {
      const reason = messageOf(error);
      const level = error instanceof JoinRefused ? 'error' : 'warn';
      if (reason !== this.#loggedProblem) log[level]('cannot renew the certificate of this host', { reason });
      this.#loggedProblem = reason;
      this.#refusal = error instanceof JoinRefused ? reason : undefined;
      if (error instanceof NoAnswer) this.#silences++;
    }
    this.#notBeforeMs = clock.monotonicMs() + this.#backoff.nextMs();
  }

  /** Keeps the addresses of replaced core nodes out of `client.env`, and out of the next start. Never rejects. */
  async #followMembers(members: readonly Member[]): Promise<void> {
    if (members === this.#members) return;
    this.#members = members;
    const endpoints = joinedEndpoints(members, () => true);
    if (endpoints.length === 0 || endpoints.toSorted().join() === this.#state!.endpoints.toSorted().join()) return;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    await this.#keep({ ...this.#state!, endpoints }).catch((error: unknown) =>
      this.#options.log.warn('cannot save the addresses of the core nodes', { reason: messageOf(error) }),
    );
    this.#notBeforeMs = 0;
  }

  async #join(token: JoinToken, ask: typeof askCluster): Promise<void> {
    const { log, node, values } = this.#options;
    const body = { ...(await this.#request()), ...readCredentials(values), secret: token.secret };
    const question = { ...this.#question(joinPaths.host, body), trust: token };
    await this.#take(await ask<HostAnswer>(question, this.#options), token);
    log.info('joined the cluster', { node, tokenId: tokenIdOf(token.secret) });
  }

  async #request(): Promise<HostRequest> {
    const { node, values } = this.#options;
    const state = this.#state;
    if (state === undefined || state.node === node) return { node };
    return { node, formerNode: state.node, isFormerOver: state.home === (await dataHome(values.dataDir)).id };
  }

  #question(path: string, body: object): Question {
    const learned = endpointsOf(this.#client?.endpointStatus().map(({ endpoint }) => endpoint) ?? []);
    const ofToken = this.#newToken()?.endpoints ?? [];
    const endpoints = [
      ...new Set([...this.#chosenEndpoints(), ...ofToken, ...(this.#state?.endpoints ?? []), ...learned]),
    ];
    return { endpoints, trust: this.#state?.trusted ?? '', key: this.#key, path, body, failures: this.#silences };
  }

  #chosenEndpoints(): string[] {
    const { endpoints } = this.#options.values;
    return endpoints.join() === clientOptions.endpoints.default ? [] : endpointsOf(endpoints);
  }

  async #take({ renewAfterMs, ...answer }: HostAnswer, token?: JoinToken): Promise<void> {
    const { clock, node, values } = this.#options;
    const { cluster, tokenId } = token === undefined ? this.#state! : { ...token, tokenId: tokenIdOf(token.secret) };
    const issuedMs = clock.wallMs();
    const home = (await dataHome(values.dataDir)).id;
    const dueMs = issuedMs + renewAfterMs;
    await this.#keep({ ...answer, kind: 'host', cluster, node, tokenId, issuedMs, dueMs, home });
  }

  async #keep(state: HostState): Promise<void> {
    await this.#files.save(state);
    await this.#writeFiles(state);
    this.#state = state;
  }

  async #writeFiles({ certificate, endpoints, trusted }: HostState): Promise<void> {
    await this.#files.write({ 'ca.pem': trusted, 'cert.pem': certificate });
    await this.#files.writeEnvironment('client.env', endpoints, this.#files.paths());
  }
}
