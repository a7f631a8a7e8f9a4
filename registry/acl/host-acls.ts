// The ACLs for the roles of one process: whose token a secret is, which token counts where a client has
// none, and what becomes of a denial in each mode. rights.ts decides; followed-acls.ts has the rules.

import { readTokenFile } from '../../common/consul/consul-options.ts';
import { realDisk } from '../../common/runtime/real-disk.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { AclValues } from './acl-options.ts';
import { anonymousToken, digestOf, isQueryMark, type Token } from './acl-records.ts';
import { isExpired, type Stored } from './acl-table.ts';
import { FollowedAcls } from './followed-acls.ts';
import { type Need, needText, type Rights } from './rights.ts';
import { SavedAcls } from './saved-acls.ts';
import { UseReports } from './use-reports.ts';

/** Their digests need not be computed for each request. */
const cachedSecretsMax = 20_000;

/** `dns` falls back to `default`, and that to the anonymous token. */
export type DefaultUse = 'default' | 'dns';

export interface Holder {
  readonly token: Stored<Token>;
  readonly rights: Rights;
}

export interface HostAclsOptions extends RoleEnvironment {
  readonly service: Service;
  readonly values: Partial<AclValues> & { readonly dataDir: string };
  readonly datacenter: string;
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
}

export class HostAcls {
  readonly rules: FollowedAcls;
  readonly #options: HostAclsOptions;
  readonly #reports: UseReports;
  readonly #holders = new Map<string, Holder>();
  readonly #listeners = new Set<() => void>();
  #defaults: Readonly<Record<DefaultUse, string | undefined>>;

  /** Throws a UsageError if a file has no token. */
  constructor(options: HostAclsOptions) {
    const { dataDir } = options.values;
    const [role, node] = options.name.split(' on ');
    this.#options = options;
    this.#defaults = this.#readDefaults();
    this.#reports = new UseReports({ ...options, reporter: `${node}~${role}` });
    this.rules = new FollowedAcls({
      ...options,
      saved: dataDir === '' ? undefined : new SavedAcls({ ...options, dataDir, disk: realDisk }),
      isExpected: this.secretFor('dns') !== undefined,
    });
    this.rules.onChange(() => this.#changed());
  }

  /** Undefined if this process has none, so that the anonymous token counts. */
  secretFor(use: DefaultUse): string | undefined {
    return this.#defaults[use] ?? this.#defaults.default;
  }

  /** Until the process ends or reloads. An empty secret removes it. */
  setDefault(use: DefaultUse, secret: string): void {
    this.#defaults = { ...this.#defaults, [use]: secret || undefined };
    this.#changed();
  }

  /** Reads the files of the default tokens again. Throws a UsageError, and then changes nothing. */
  reload(): void {
    const { dns = this.#defaults.dns, default: general = this.#defaults.default } = this.#readDefaults();
    this.#defaults = { dns, default: general };
    this.#changed();
  }

  /** Undefined if the secret is that of no token, or of one that has expired. Counts as a use. */
  holderOf(given: string | undefined, use: DefaultUse = 'default'): Holder | undefined {
    const wallMs = this.#options.clock.wallMs();
    const holder = this.#valid(given ?? this.secretFor(use), wallMs);
    if (holder !== undefined) this.#reports.used(holder.token.id, wallMs);
    return holder;
  }

  /** The same for the `Token` of a prepared query. */
  holderWith(digest: string): Holder | undefined {
    const { clock, datacenter } = this.#options;
    const token = this.rules.table.tokenWith(digest);
    if (token === undefined || isExpired(token, clock.wallMs())) return undefined;
    this.#reports.used(token.id, clock.wallMs());
    return { token, rights: this.rules.table.rightsOf(token, datacenter) };
  }

  /** Whether a prepared query with this `Token` is executed with it. One that was never imported is not. */
  isDelegating(digest: string): boolean {
    return digest !== '' && (!isQueryMark(digest) || this.rules.table.tokenWith(digest) !== undefined);
  }

  /** The holder of a default token, without a use. */
  peek(use: DefaultUse): Holder | undefined {
    return this.#valid(this.secretFor(use), this.#options.clock.wallMs());
  }

  /** Reports that a need is not met; without one, that the secret is unknown. Returns whether that has an effect. */
  deny(holder: Holder | undefined, need: Need | undefined, via: string, isAlwaysEnforced = false): boolean {
    const wasEnforced = isAlwaysEnforced || this.rules.mode === 'enforce';
    this.#reports.denied({
      token: holder?.token.id ?? '',
      need: need ? needText(need) : 'a known token',
      via,
      wasEnforced,
    });
    return wasEnforced;
  }

  /** Called when a decision may have changed, except by the expiry of a token. Returns a function that ends it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async close(): Promise<void> {
    this.#reports.close();
    await this.rules.close();
  }

  #valid(secret: string | undefined, wallMs: number): Holder | undefined {
    const holder = this.#holders.get(secret ?? '') ?? this.#lookUp(secret ?? '');
    return holder === undefined || isExpired(holder.token, wallMs) ? undefined : holder;
  }

  #lookUp(secret: string): Holder | undefined {
    const { table } = this.rules;
    const token = secret === '' ? table.get('tokens', anonymousToken.id) : table.tokenWith(digestOf(secret));
    if (token === undefined) return undefined;
    if (this.#holders.size >= cachedSecretsMax) this.#holders.clear();
    const holder = { token, rights: table.rightsOf(token, this.#options.datacenter) };
    this.#holders.set(secret, holder);
    return holder;
  }

  #readDefaults(): Readonly<Record<DefaultUse, string | undefined>> {
    const { aclDefaultTokenFile = '', aclDnsTokenFile = '' } = this.#options.values;
    return {
      default: readTokenFile('--acl-default-token-file', aclDefaultTokenFile),
      dns: readTokenFile('--acl-dns-token-file', aclDnsTokenFile),
    };
  }

  #changed(): void {
    this.#holders.clear();
    for (const listener of this.#listeners) listener();
  }
}
