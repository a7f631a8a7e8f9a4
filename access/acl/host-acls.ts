// The ACLs for the roles of one process: whose token a secret is, which token counts where a client has
// none, and where denials are reported. access.ts decides; followed-acls.ts has the rules.

import { hiddenSecret, hiddenSecretText } from '../../common/consul/consul-api.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { isUuid } from '../../common/runtime/uuid.ts';
import { type Changes, toldTo } from '../../common/runtime/wait.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Token } from '../../registry/records/access/acl-records.ts';
import { digestOf, isQueryMark } from '../../registry/records/names/token-digest.ts';
import { type Reporter, reporterKey } from '../../registry/records/reports/usage-keys.ts';
import type { KnownCaller } from '../../registry/records/reports/usage-record.ts';
import { type Access, accessOf, type Lack } from './access.ts';
import { anonymousToken } from './acl-records.ts';
import type { Stored } from './acl-table.ts';
import { FollowedAcls } from './followed-acls.ts';
import { HostLogins } from './host-logins.ts';
import { needText, type Rights } from './rights.ts';
import { type FilteredRead, RightsIndexes, type RightsStamp } from './rights-indexes.ts';
import { SavedAcls } from './saved-acls.ts';
import { UseReports } from './use-reports.ts';

/** Their digests need not be computed for each request. */
const cachedSecretsMax = 20_000;
/** Timers have 31 bits. */
const waitMsMax = 86_400_000;

/** `dns` falls back to `default`, and that to the anonymous token. */
export type DefaultUse = 'default' | 'dns';
export type DefaultSecrets = Readonly<Partial<Record<DefaultUse, string | undefined>>>;

export interface Holder {
  readonly token: Stored<Token>;
  readonly rights: Rights;
  /** See `AclTable.revisionOf`. */
  readonly revision: number;
}

/** The service that a token belongs to, for reports of use; undefined unless it names exactly one. */
export function knownCallerOf(holder: Holder | undefined): KnownCaller | undefined {
  const [only, ...more] = holder?.token.serviceIdentities ?? [];
  return only === undefined || more.length > 0 ? undefined : { service: only.name, evidence: 'token' };
}

export interface HostAclsOptions extends RoleEnvironment {
  readonly service: Service;
  /** Empty if nothing is saved. */
  readonly dataDir: string;
  readonly disk: Disk;
  /** Called at the start and at each reload. It may throw. */
  readonly readDefaults: () => DefaultSecrets;
  /** The default token is also sent to a Consul, so it does not show that this cluster has ACLs. */
  readonly forwardsToConsul?: boolean;
  /** False for a process whose user may not write the use of tokens. */
  readonly reportsUse?: boolean;
  readonly datacenter: string;
  readonly reporter: Reporter;
}

export class HostAcls {
  readonly rules: FollowedAcls;
  readonly logins: HostLogins;
  readonly #options: HostAclsOptions;
  readonly #reports: UseReports;
  readonly #endingLogins: Task;
  readonly #holders = new Map<string, Holder>();
  readonly #listeners = new Set<() => void>();
  /** Called when a decision may have changed. Returns a function that ends it. */
  readonly onChange: Changes = toldTo(this.#listeners);
  readonly #indexes = new RightsIndexes();
  #defaults: DefaultSecrets;
  /** For the first of the tokens in use that expires. */
  #expiry: { readonly atMs: number; readonly timer: Timer } | undefined;

  constructor(options: HostAclsOptions) {
    this.#options = options;
    this.#defaults = this.#readDefaults();
    this.#reports = new UseReports({ ...options, reporter: reporterKey(options.reporter) });
    if (options.reportsUse === false) this.#reports.close();
    const isExpected = this.secretFor('dns') !== undefined;
    this.rules = new FollowedAcls({
      ...options,
      saved: options.dataDir === '' ? undefined : new SavedAcls(options),
      isExpected,
      isRequired: isExpected && options.forwardsToConsul !== true,
      defaultDigest: () => digestOf(this.secretFor('default') ?? ''),
    });
    this.rules.onChange(() => this.#changed());
    this.logins = new HostLogins({ ...options, onEnd: () => this.#changed() });
    this.#endingLogins = endLoginsWithMethods(this.rules, this.logins, options);
  }

  get isOn(): boolean {
    return this.rules.mode !== 'off';
  }

  /** Undefined if this process has none, so that the anonymous token counts. */
  secretFor(use: DefaultUse): string | undefined {
    return this.#defaults[use] ?? this.#defaults.default;
  }

  /** Until the process ends or reloads. An empty secret removes it. */
  setDefault(use: DefaultUse, secret: string): void {
    this.#setDefaults({ ...this.#defaults, [use]: secret || undefined });
  }

  /** Reads the default tokens again. If that throws, it changes nothing. */
  reload(): void {
    const { dns = this.#defaults.dns, default: general = this.#defaults.default } = this.#readDefaults();
    this.#setDefaults({ dns, default: general });
  }

  /** A placeholder must not stop a host, whose services and clients with tokens do not need the default. */
  #readDefaults(): DefaultSecrets {
    const secrets = this.#options.readDefaults();
    if (Object.values(secrets).includes(hiddenSecret))
      this.#options.log.error(`the file of a default token has no secret; ${hiddenSecretText}`);
    return secrets;
  }

  /** Undefined if the secret is that of no token, or of one that has expired. Counts as a use. */
  holderOf(given: string | undefined, use: DefaultUse = 'default'): Holder | undefined {
    const wallMs = this.#options.clock.wallMs();
    const holder = this.#valid(given ?? this.secretFor(use), wallMs);
    // The cluster does not know the tokens of logins.
    if (holder !== undefined && !this.logins.get(holder.token.id)) this.#reports.used(holder.token.id, wallMs);
    return holder;
  }

  /** The same for the `Token` of a prepared query. */
  holderWith(digest: string): Holder | undefined {
    const { clock } = this.#options;
    const token = this.rules.table.tokenWith(digest);
    if (token === undefined || this.isOver(token)) return undefined;
    this.#reports.used(token.id, clock.wallMs());
    return this.#holding(token);
  }

  /** Whether the token has expired, has lost its auth method, or has logged out here. */
  isOver(token: Token, wallMs: number = this.#options.clock.wallMs()): boolean {
    return this.rules.table.isOver(token, wallMs) || (token.login !== undefined && this.logins.hasLoggedOut(token.id));
  }

  /** Whether the secret proves anything. That of the anonymous token is public. */
  isCredential(secret: string): boolean {
    return (this.holderOf(secret)?.token.id ?? anonymousToken.id) !== anonymousToken.id;
  }

  /** What a client with this secret, or with none, may see. Undefined if ACLs were never enabled. */
  stampOf(secret: string | undefined): RightsStamp | undefined {
    const { defaultSinceRevision, mode, table } = this.rules;
    if (table.mode === undefined) return undefined;
    const holder = this.#valid(secret ?? this.secretFor('default'), this.#options.clock.wallMs());
    const reader = secret === undefined ? '' : (holder?.token.id ?? '?');
    if (mode !== 'enforce') return { reader, rights: mode, revision: table.modeRevision };
    const since = secret === undefined ? defaultSinceRevision : 0;
    const revision = Math.max(table.modeRevision, holder?.revision ?? 0, since);
    return { reader, rights: `${holder?.rights.digest} ${since}`, revision };
  }

  /** The index of an answer for such a client. Compare it again after each `onChange`. */
  indexOf(secret: string | undefined, read: FilteredRead): number {
    const stamp = this.stampOf(secret);
    return stamp === undefined ? read.index : this.#indexes.indexOf(stamp, read);
  }

  /** Whether a prepared query with this `Token` is executed with it. One that was never imported is not. */
  isDelegating(digest: string): boolean {
    return digest !== '' && (!isQueryMark(digest) || this.rules.table.tokenWith(digest) !== undefined);
  }

  /** The holder of a default token, without a use. */
  peek(use: DefaultUse): Holder | undefined {
    return this.#valid(this.secretFor(use), this.#options.clock.wallMs());
  }

  /** `via` is the way in, for reports; without it, nothing is reported. `rules` are for a client without a holder. */
  accessOf(holder: Holder | undefined, via?: string, rules: Rights | undefined = holder?.rights): Access {
    const report = (lack: Lack, wasEnforced: boolean): void => {
      const need = typeof lack === 'string' ? lack : needText(lack);
      if (via !== undefined) this.#reports.denied({ token: holder?.token.id ?? '', need, via, wasEnforced });
    };
    return accessOf({ mode: this.rules.knowledge === 'missing' ? 'unread' : this.rules.mode, rules, report });
  }

  async close(): Promise<void> {
    this.#expiry?.timer.cancel();
    this.#reports.close();
    void this.#endingLogins.stop();
    await Promise.all([this.rules.close(), this.logins.close()]);
  }

  #valid(secret: string | undefined, wallMs: number): Holder | undefined {
    const holder = this.#holders.get(secret ?? '') ?? this.#lookUp(secret ?? '');
    return holder === undefined || this.isOver(holder.token, wallMs) ? undefined : holder;
  }

  #lookUp(secret: string): Holder | undefined {
    const { table } = this.rules;
    // Lists of tokens show these, so they are no secrets, even if an import or a write to the store made them one.
    if (secret === hiddenSecret || (isUuid(secret) && table.get('tokens', secret) !== undefined)) return undefined;
    const digest = digestOf(secret);
    const token =
      secret === ''
        ? table.get('tokens', anonymousToken.id)
        : (table.tokenWith(digest) ?? this.logins.tokenWith(digest));
    if (token === undefined) return undefined;
    if (this.#holders.size >= cachedSecretsMax) this.#holders.clear();
    const holder = this.#holding(token);
    this.#holders.set(secret, holder);
    return holder;
  }

  #holding(token: Stored<Token>): Holder {
    const [{ clock, datacenter }, { table }] = [this.#options, this.rules];
    const { expiresMs: atMs = Number.POSITIVE_INFINITY } = token;
    if (atMs > clock.wallMs() && atMs < (this.#expiry?.atMs ?? Number.POSITIVE_INFINITY)) {
      this.#expiry?.timer.cancel();
      this.#expiry = {
        atMs,
        timer: clock.after(Math.min(atMs - clock.wallMs() + 1, waitMsMax), () => this.#changed()),
      };
    }
    return { token, rights: table.rightsOf(token, datacenter), revision: table.revisionOf(token) };
  }

  #setDefaults(secrets: DefaultSecrets): void {
    const isOther = secrets.default !== this.#defaults.default && this.isOn;
    this.#defaults = secrets;
    if (isOther) {
      this.rules.defaultChanged();
      // Clients now get their last index plus one. No key may get that revision, or they would take it for known.
      this.#reports.touch();
    }
    this.#changed();
  }

  #changed(): void {
    this.#holders.clear();
    this.#expiry?.timer.cancel();
    this.#expiry = undefined;
    for (const listener of this.#listeners) listener();
  }
}

/**
 * Deletes the tokens of an auth method from the host's disk as soon as the host sees the method go. They are refused
 * from then on anyway, but a restore of the cluster could bring the method back. The caller stops the task.
 */
function endLoginsWithMethods(rules: FollowedAcls, logins: HostLogins, environment: TaskEnvironment): Task {
  let known: readonly string[] = [];
  const ended = new Set<string>();
  const run = async (): Promise<void> => {
    const ids = [...ended];
    await logins.remove(ids);
    for (const id of ids) ended.delete(id);
  };
  const task = new Task(environment, { name: 'delete the tokens of a deleted auth method', run });
  rules.onChange(() => {
    const { table } = rules;
    const methods = new Set([...table.all('methods').map(({ id }) => id), ...table.unreadable('methods')]);
    const gone = known.filter((id) => !methods.has(id));
    known = [...methods];
    if (gone.length === 0) return;
    for (const { id, login } of logins.all()) if (gone.includes(login?.method ?? '')) ended.add(id);
    task.want();
  });
  return task;
}
