// What a joined host keeps on disk, and the requests that change it: the first certificate comes with
// a token, later ones with the host's key. host-upkeep.ts decides when to ask.

import type { KeyObject } from 'node:crypto';
import { readCredentials } from '../../common/client/read-credentials.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import { clientOptions } from '../../common/config/client-options.ts';
import { askCluster, askUntilDecided, NoAnswer, type Question } from '../../common/join/join-client.ts';
import { type JoinValues, readJoinToken, refuseOtherCluster } from '../../common/join/join-options.ts';
import { type HostAnswer, type HostRequest, joinPaths, type RightsAnswer } from '../../common/join/join-routes.ts';
import { type JoinToken, tokenIdOf } from '../../common/join/join-token.ts';
import { endpointsOf, endpointUrl, MachineFiles } from '../../common/join/machine-files.ts';
import { sharedKey } from '../../common/join/shared-key.ts';
import { dataHome } from '../../common/runtime/data-home.ts';
import { type RoleEnvironment, UsageError } from '../../common/runtime/role.ts';
import { syncNode } from '../model/sync-records.ts';

export interface HostState extends Omit<HostAnswer, 'renewAfterMs'> {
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

interface Parts extends JoinedHostOptions {
  readonly files: MachineFiles<HostState>;
  readonly key: KeyObject;
  readonly token: JoinToken | undefined;
}

export class HostIdentity {
  /** The URLs of the core nodes that the running host has learned of. */
  learnedUrls: () => readonly string[] = () => [];
  readonly #parts: Parts;
  /** Undefined only during the first join. */
  #state: HostState | undefined;
  /** Renewals in a row that nobody answered. */
  #silences = 0;

  /**
   * Only the first start needs the cluster. Undefined for a host that has not joined, and is not asked
   * to. Rejects with a UsageError or StartError.
   */
  static async open(options: JoinedHostOptions): Promise<HostIdentity | undefined> {
    const { node, values } = options;
    const files = new MachineFiles<HostState>(values.dataDir, 'host');
    const state = values.dataDir === '' ? undefined : await files.state();
    const token = readJoinToken(values, { hasJoined: state !== undefined });
    if (state === undefined && token === undefined) return undefined;
    if (token?.sync !== undefined && node !== syncNode(token.sync)) {
      throw new UsageError(`--join: this token is only for the sync "${token.sync}"`);
    }
    if (values.dataDir === '') throw new UsageError('--join: needs --data-dir, where this host keeps its key');
    if (token?.sync !== undefined) await files.adoptKey(sharedKey(token));
    if (state !== undefined)
      refuseOtherCluster(token, state.cluster, `remove ${files.directory} to leave that cluster`);
    const identity = new HostIdentity({ ...options, files, key: await files.key(), token }, state);
    if (state === undefined) await identity.#join(token!, askUntilDecided);
    else {
      await identity.#writeFiles(state);
      const home = (await dataHome(values.dataDir)).id;
      // On a full disk, a later renaming only waits for the old lease.
      if (state.node === node && state.home !== home) await files.save({ ...state, home }).catch(() => {});
    }
    return identity;
  }

  private constructor(parts: Parts, state: HostState | undefined) {
    this.#parts = parts;
    this.#state = state;
  }

  get state(): HostState {
    return this.#state!;
  }

  /** The ordinary settings that joining stands for. */
  get settings(): Partial<RoleClientValues> {
    const endpoints = [...this.#chosenEndpoints(), ...this.state.endpoints].map(endpointUrl);
    const withoutUser = { user: '', password: '', passwordFile: '' };
    return { ...this.#parts.files.paths(), ...withoutUser, endpoints, discoverySrv: '', insecureSkipTlsVerify: false };
  }

  /** The token in the settings, unless this host has joined with it. */
  get newToken(): JoinToken | undefined {
    const { token } = this.#parts;
    return token !== undefined && tokenIdOf(token.secret) !== this.#state?.tokenId ? token : undefined;
  }

  /** Gets a new certificate. A new token may name the CA and the addresses of a cluster that was rebuilt. */
  async renew(): Promise<void> {
    // A sync shows its token each time, as each of its starts does.
    const token = this.#parts.token?.sync === undefined ? this.newToken : this.#parts.token;
    const byKey = async (): Promise<void> =>
      this.#take(await askCluster(this.#question(joinPaths.host, await this.#request()), this.#parts));
    try {
      await (token === undefined
        ? byKey()
        : this.#join(token, askCluster).catch((error) => byKey().catch(() => Promise.reject(error))));
      this.#silences = 0;
    } catch (error) {
      if (error instanceof NoAnswer) this.#silences++;
      throw error;
    }
  }

  askForRights(services: readonly string[]): Promise<RightsAnswer> {
    return askCluster(this.#question(joinPaths.rights, { node: this.#parts.node, services }), this.#parts);
  }

  /** Saves the `host:port` of the core nodes for commands and the next start. Not during `renew`. */
  async setEndpoints(endpoints: readonly string[]): Promise<void> {
    if (endpoints.toSorted().join() !== this.state.endpoints.toSorted().join())
      await this.#keep({ ...this.state, endpoints });
  }

  async #join(token: JoinToken, ask: typeof askCluster): Promise<void> {
    const { log, node, values } = this.#parts;
    const body = { ...(await this.#request()), ...readCredentials(values), secret: token.secret };
    const question = { ...this.#question(joinPaths.host, body), trust: token };
    const isNew = this.newToken !== undefined;
    await this.#take(await ask<HostAnswer>(question, this.#parts), token);
    if (isNew) log.info('joined the cluster', { node, tokenId: tokenIdOf(token.secret) });
  }

  async #request(): Promise<HostRequest> {
    const { node, values } = this.#parts;
    const state = this.#state;
    if (state === undefined || state.node === node) return { node };
    return { node, formerNode: state.node, isFormerOver: state.home === (await dataHome(values.dataDir)).id };
  }

  #question(path: string, body: object): Question {
    const ofToken = this.newToken?.endpoints ?? [];
    const saved = this.#state?.endpoints ?? [];
    const endpoints = [
      ...new Set([...this.#chosenEndpoints(), ...ofToken, ...saved, ...endpointsOf(this.learnedUrls())]),
    ];
    return { endpoints, trust: this.#state?.trusted ?? '', key: this.#parts.key, path, body, failures: this.#silences };
  }

  #chosenEndpoints(): string[] {
    const { endpoints } = this.#parts.values;
    return endpoints.join() === clientOptions.endpoints.default ? [] : endpointsOf(endpoints);
  }

  async #take({ renewAfterMs, ...answer }: HostAnswer, token?: JoinToken): Promise<void> {
    const { clock, node, values } = this.#parts;
    const { cluster, tokenId } = token === undefined ? this.state : { ...token, tokenId: tokenIdOf(token.secret) };
    const issuedMs = clock.wallMs();
    const home = (await dataHome(values.dataDir)).id;
    const dueMs = issuedMs + renewAfterMs;
    await this.#keep({ ...answer, kind: 'host', cluster, node, tokenId, issuedMs, dueMs, home });
  }

  async #keep(state: HostState): Promise<void> {
    await this.#parts.files.save(state);
    await this.#writeFiles(state);
    this.#state = state;
  }

  async #writeFiles({ certificate, endpoints, trusted }: HostState): Promise<void> {
    const { files } = this.#parts;
    await files.write({ 'ca.pem': trusted, 'cert.pem': certificate });
    await files.writeEnvironment('client.env', endpoints, files.paths());
  }
}
