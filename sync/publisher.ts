// The work of the elected copy: it follows the source, and hands the records of each origin that has
// changed to the registrar. It continues the lease of the last copy, so a takeover writes no instance.

import type { Logger } from '../common/log.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { DesiredRecord } from '../registry/publish/desired-record.ts';
import { Registrar } from '../registry/publish/registrar.ts';
import { noLeaseJournal } from '../registry/publish/retired-leases.ts';
import { parseKey } from '../registry/records/layouts/key-layout.ts';
import { taskProblems } from '../registry/records/nodes/problem-list.ts';
import { copiedQueriesPrefix } from '../registry/records/routing/prepared-query.ts';
import { syncHolder, syncStatusRecords } from '../registry/records/sync/sync-records.ts';
import { additionsFirst } from './additions-first.ts';
import type { SyncInheritance } from './inheritance.ts';
import type { Feed, FeedListener, Source, WriteCounters } from './source.ts';
import { WantedOrigins } from './wanted-origins.ts';

/** The lease is renewed every 20 s, and the keys are audited once a minute, however long it lasts. */
const attentionSecondsMax = 60;
/** More would delay the renewal of the election's lease. */
const instancesPerTurn = 2_000;
/** Subjects of problems that are no origins. */
const ofSource = '\0source';
const ofRights = '\0rights';

export interface PublisherOptions extends RoleEnvironment {
  /** It writes only during a term. */
  readonly service: Service;
  readonly source: Source;
  readonly node: string;
  readonly keepForSeconds: number;
  /** The revision of the latest election. */
  readonly term: () => number;
  readonly isInOffice: () => boolean;
  readonly inherited: SyncInheritance;
  readonly counters: WriteCounters;
  /** Asks for the right to write these services, where that is possible. Never rejects. */
  readonly prepareRights: (services: Iterable<string>) => Promise<void>;
  /** Called with what identifies the source, before anything from it is published. */
  readonly onIdentity: (identity: string | undefined) => void;
  /** `trouble` may have changed. */
  readonly onState: () => void;
}

export class Publisher {
  readonly #options: Omit<PublisherOptions, 'inherited'>;
  readonly #wanted: WantedOrigins;
  readonly #problems: OpenProblems;
  readonly #registrar: Registrar;
  readonly #feed: Feed;
  /** The origins that have to be read again. */
  readonly #changed = new Set<string>();
  readonly #endReports: (() => void) | undefined;
  #identity: string | undefined;
  #probeFailure: string | undefined;
  #isDue = false;
  #phase: 'reading' | 'following' | 'closed' = 'reading';
  /** For the log: the instances that were registered at the start, and are not wanted. */
  #removed = 0;

  constructor({ inherited, ...options }: PublisherOptions) {
    const { counters, isInOffice, keepForSeconds, log, node, service, source } = options;
    const { byOrigin, leaseId, leaseIds, publications, status } = inherited;
    const lists = new ListedRecords(inherited.listed);
    this.#options = options;
    this.#identity = status?.source;
    this.#wanted = new WantedOrigins(node, byOrigin);
    this.#problems = new OpenProblems(log);
    this.#registrar = new Registrar({
      ...options,
      log: withInfoAsDebug(log),
      leaseTtlSeconds: keepForSeconds,
      attentionSeconds: Math.min(keepForSeconds, attentionSecondsMax),
      // A hold tests only the port, and the addresses of pods soon belong to others.
      holder: { node, name: syncHolder, dropExpired: true },
      inherited: { leaseId, publications },
      journal: { ...noLeaseJournal, last: { clusterId: 0n, leaseIds } },
      order: additionsFirst(counters),
      deletesRetired: true,
      onDenied: (keys) => this.#denied(keys),
    });
    const listener: FeedListener = {
      changed: (origins) => this.#change(origins),
      changedAll: () => this.#change([...this.#feed.origins(), ...this.#wanted.origins(), ...this.#troubledOrigins()]),
      changedState: () => this.#report(),
      confirm: (identity) => this.#confirm(identity),
      listed: (prefix, values, { isPartial } = { isPartial: false }) => {
        const changes = lists.replace(prefix, values, isPartial);
        if (changes.size > 0) this.#registrar.change(changes);
      },
    };
    this.#feed = source.follow(listener, { service, isInOffice, node, counters, lastStatus: status });
    this.#registrar.setDesired(new Map([...this.#wanted.records(), ...lists.records(), this.#status()]));
    this.#endReports = options.tasks?.onChange(() => this.#report());
  }

  get instanceCount(): number {
    return this.#wanted.size;
  }

  get problemCount(): number {
    return this.#problems.all().length;
  }

  get trouble(): string | undefined {
    return this.#feed.trouble ?? this.#probeFailure;
  }

  /** A watch can be silent for a while before it fails. */
  probed(failure: string | undefined): void {
    this.#probeFailure = failure;
    this.#report();
  }

  /** This copy has succeeded itself. */
  elected(): void {
    this.#feed.resumed?.();
    this.#report();
  }

  /** Writes what is known, and renews the lease for the next copy. */
  handOver(timeoutMs: number): Promise<void> {
    this.#close();
    return this.#registrar.handOver(timeoutMs);
  }

  /** Another copy may have been elected. */
  abandon(): void {
    this.#close();
    this.#registrar.abandon();
  }

  #close(): void {
    this.#phase = 'closed';
    this.#endReports?.();
    this.#feed.close();
  }

  #confirm(identity: string | undefined): void {
    this.#options.onIdentity(identity);
    if (identity === undefined || identity === this.#identity) return;
    if (this.#identity !== undefined) throw new Error('the registered instances are those of another cluster');
    this.#identity = identity;
    this.#report();
  }

  #troubledOrigins(): readonly string[] {
    return [...this.#problems.subjects()].filter((subject) => subject !== ofSource && subject !== ofRights);
  }

  #change(origins: Iterable<string>): void {
    for (const origin of origins) this.#changed.add(origin);
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.clock.atTurnEnd(() => this.#publish());
  }

  #publish(): void {
    this.#isDue = false;
    if (this.#phase === 'closed') return;
    const { clock, prepareRights } = this.#options;
    const all = new Map<string, DesiredRecord | undefined>();
    const services = new Set<string>();
    let hasNews = false;
    let work = 0;
    for (const origin of this.#changed) {
      this.#changed.delete(origin);
      const reading = this.#feed.read(origin, () => this.#wanted.sample(origin));
      const { changes, problems } = this.#wanted.update(origin, reading, clock.wallMs());
      const texts = problems.map((text) => `${origin}: ${text}`);
      hasNews = this.#problems.set(origin, texts) || hasNews;
      for (const [key, record] of changes) {
        all.set(key, record);
        if (record !== undefined) services.add(record.service);
        else this.#explainDeletion(key, origin);
      }
      work += 1 + (reading.instances?.length ?? 0);
      if (work >= instancesPerTurn) break;
    }
    void prepareRights(services);
    if (all.size > 0) this.#registrar.change(all);
    if (hasNews) this.#report();
    if (this.#changed.size > 0) this.#change([]);
    else if (this.#phase === 'reading' && this.#feed.isComplete) void this.#announce();
  }

  #explainDeletion(key: string, origin: string): void {
    if (this.#phase === 'reading') this.#removed++;
    this.#registrar.explainDeletion(key, { by: this.#options.node, why: `no longer in ${origin}` });
  }

  async #announce(): Promise<void> {
    this.#phase = 'following';
    await this.#registrar.idle();
    this.#options.log.info('in sync', {
      instances: this.#wanted.size,
      problems: this.problemCount,
      removed: this.#removed,
    });
  }

  #denied(keys: readonly string[]): void {
    const { node } = this.#options;
    const services = new Set(
      keys.map((key) => parseKey(key)).flatMap((it) => (it.kind === 'instance' ? it.service : [])),
    );
    const texts = Array.from(
      services,
      (name) =>
        `the sync may not register ${name}; to allow it: rollcall auth setup --agent ${node} --services ${name}`,
    );
    if (keys.some((key) => key.startsWith(copiedQueriesPrefix(node)))) {
      texts.push(
        'the sync may not copy prepared queries; give --queries to its join token, or to "rollcall auth setup"',
      );
    }
    if (this.#problems.set(ofRights, texts)) this.#report();
  }

  #report(): void {
    if (this.#phase === 'closed') return;
    this.#problems.set(ofSource, this.#feed.problems);
    this.#registrar.change(new Map([this.#status()]));
    this.#options.onState();
  }

  #status(): readonly [string, DesiredRecord] {
    const { node, source, tasks, term } = this.#options;
    const problems = [...taskProblems(tasks), ...this.#problems.all()];
    const status = {
      term: term(),
      source: this.#identity,
      trouble: this.trouble,
      problems,
      problemCount: problems.length,
    };
    const value = syncStatusRecords.format({
      ...status,
      exports: source.exports || undefined,
      reportsDrains: source.reportsDrains || undefined,
    });
    return [syncStatusRecords.key(node), { value, essence: value }];
  }
}

/** The registrar logs every key, and a sync has thousands. */
function withInfoAsDebug(log: Logger): Logger {
  return {
    error: (message, fields) => log.error(message, fields),
    warn: (message, fields) => log.warn(message, fields),
    info: (message, fields) => log.debug(message, fields),
    debug: (message, fields) => log.debug(message, fields),
    child: (fields) => withInfoAsDebug(log.child(fields)),
  };
}

/**
 * What a sync keeps besides instances, such as the nodes and prepared queries of Consul. As with origins, it begins
 * with what the registry has, and a list shrinks only when the source knows all of it.
 */
class ListedRecords {
  /** By key. */
  readonly #values: Map<string, string>;

  constructor(registered: ReadonlyMap<string, string>) {
    this.#values = new Map(registered);
  }

  *records(): Generator<readonly [string, DesiredRecord]> {
    for (const [key, value] of this.#values) yield [key, { value, essence: value }];
  }

  /** `values`: by the rest of the key after `prefix`. Returns the changes by key; undefined deletes. */
  replace(
    prefix: string,
    values: ReadonlyMap<string, string>,
    isPartial = false,
  ): ReadonlyMap<string, DesiredRecord | undefined> {
    const changes = new Map<string, DesiredRecord | undefined>();
    for (const key of this.#values.keys()) {
      if (isPartial || !key.startsWith(prefix) || values.has(key.slice(prefix.length))) continue;
      this.#values.delete(key);
      changes.set(key, undefined);
    }
    for (const [name, value] of values) {
      if (this.#values.get(prefix + name) === value) continue;
      this.#values.set(prefix + name, value);
      changes.set(prefix + name, { value, essence: value });
    }
    return changes;
  }
}

/** The problems that are open, by their subject. Each is logged once, when it begins. */
class OpenProblems {
  readonly #log: Logger;
  readonly #bySubject = new Map<string, readonly string[]>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Replaces the problems of a subject. Returns whether they have changed. */
  set(subject: string, texts: readonly string[]): boolean {
    const before = this.#bySubject.get(subject) ?? [];
    const added = texts.filter((text) => !before.includes(text));
    for (const text of added) this.#log.warn(text);
    if (texts.length === 0) this.#bySubject.delete(subject);
    else this.#bySubject.set(subject, texts);
    return added.length > 0 || texts.length !== before.length;
  }

  subjects(): Iterable<string> {
    return this.#bySubject.keys();
  }

  all(): readonly string[] {
    return [...this.#bySubject.values()].flat();
  }
}
