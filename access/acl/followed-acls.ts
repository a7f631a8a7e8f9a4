// The ACLs as one process has them. They only become weaker when the cluster says so: not when it is
// away, and not when it has lost them. A process that has never known them reads nothing else from the
// cluster before it does.

import { createMirror } from '../../common/client/watch/mirror.ts';
import { withCalls } from '../../common/client/with-calls.ts';
import { silentLogger } from '../../common/log.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { type Changes, toldTo } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { aclModeRecord, aclRecords } from '../../registry/records/access/acl-records.ts';
import type { AclMode, AclReport } from '../../registry/records/nodes/acl-report.ts';
import { lostAdvice } from './acl-problems.ts';
import { modeTexts } from './acl-records.ts';
import { AclTable, aclRowOf } from './acl-table.ts';
import type { DefaultToken, SavedAcls } from './saved-acls.ts';

/** The other calls on the connection show whether the member is alive, so an idle host need not ask often. */
const silenceMs = 300_000;
const firstAttemptMs = 2_000;

export interface FollowedAclsOptions extends RoleEnvironment {
  readonly service: Service;
  /** Undefined without a data directory. */
  readonly saved: SavedAcls | undefined;
  /** The settings show that ACLs are in use. */
  readonly isExpected: boolean;
  /** They show that this cluster has some, so a cluster without any has lost them. */
  readonly isRequired: boolean;
  /** The digest of the secret for clients that have none. */
  readonly defaultDigest: () => string;
}

interface Attempt {
  readonly done: Promise<void>;
  end(error?: Error): void;
}

export class FollowedAcls {
  table = new AclTable();
  /** Increases with every change. */
  version = 0;
  /** `unknown`: nothing says whether ACLs are on. `missing`: something does, and they have not been read. */
  knowledge: 'unknown' | 'missing' | 'known';
  /** Resolves when the cluster has been asked for the first time, whatever came of it. */
  firstAttempt: Promise<unknown> = Promise.resolve();
  /** That of the cluster when it first answered, which is the first read of a process. */
  firstRevision: number | undefined;
  readonly #options: FollowedAclsOptions;
  readonly #listeners = new Set<() => void>();
  /** Returns a function that ends it. */
  readonly onChange: Changes = toldTo(this.#listeners);
  /** What the cluster has. It is `table`, unless it has lost its mode. */
  #stored = new AclTable();
  #mirror: ReturnType<typeof createMirror> | undefined;
  #attempt: Attempt | undefined;
  #wasOn = false;
  #isDemanded = false;
  #trouble: AclReport['trouble'];
  #defaultToken: DefaultToken | undefined;
  #logged: string | undefined;

  constructor(options: FollowedAclsOptions) {
    this.#options = options;
    this.knowledge = options.isExpected ? 'missing' : 'unknown';
  }

  get mode(): AclMode {
    return this.knowledge === 'missing' || this.#isDemanded ? 'enforce' : (this.table.mode ?? 'off');
  }

  /** While this host's own files ask for ACLs, it enforces them whatever the cluster's mode is. */
  demand(isDemanded: boolean): void {
    if (isDemanded === this.#isDemanded) return;
    this.#isDemanded = isDemanded;
    this.#tell();
  }

  get report(): AclReport {
    return { mode: this.mode, ...(this.#trouble && { trouble: this.#trouble }) };
  }

  /** The table has every change that was acknowledged longer ago than this. */
  get ageMs(): number {
    return this.#options.clock.monotonicMs() - (this.#mirror?.currentAtMs ?? Number.NEGATIVE_INFINITY);
  }

  get isLive(): boolean {
    return this.#mirror?.state === 'live';
  }

  /** See `DefaultToken`. */
  get defaultSinceRevision(): number {
    return this.#defaultToken?.sinceRevision ?? 0;
  }

  /** Resolves when the saved ACLs are in force. */
  async start(): Promise<void> {
    const saved = await this.#options.saved?.read();
    this.#wasOn = saved !== undefined;
    if (saved === 'unreadable') this.knowledge = 'missing';
    else if (saved !== undefined)
      [this.table, this.#defaultToken, this.knowledge] = [saved.table, saved.defaultToken, 'known'];
    // This marks only the end of the attempt. `knowledge` says whether it has succeeded.
    this.firstAttempt = atMost(
      this.#options.clock,
      firstAttemptMs,
      this.#follow().catch(() => {}),
    );
  }

  /** Asks the cluster at once, unless they are known. Rejects with its error. */
  whenKnown(): Promise<void> {
    return this.knowledge === 'known' ? Promise.resolve() : (this.#attempt?.done ?? this.#follow());
  }

  /** The same client, whose reads succeed only when the ACLs are known. */
  before<Client extends Service>(client: Client): Client {
    return withCalls(client, {
      range: (request, call) => {
        if (this.knowledge !== 'unknown') return client.range(request, call);
        const [known, read] = [this.whenKnown(), (async () => client.range(request, call))()];
        // If the read fails too, its error is the one that the caller gets.
        known.catch(() => {});
        return read.then((response) => known.then(() => response));
      },
    });
  }

  /** Calls `listener` now, and whenever the report changes. Returns a function that ends it. */
  onReport(listener: (report: AclReport) => void): () => void {
    let told: string | undefined;
    const tell = (): void => {
      const text = JSON.stringify(this.report);
      if (text !== told) listener(this.report);
      told = text;
    };
    tell();
    return this.onChange(tell);
  }

  /** The next process cannot know which indexes this one gives from now on, so it must take a new revision. */
  defaultChanged(): void {
    this.#defaultToken = { digest: '', sinceRevision: this.defaultSinceRevision };
    this.#save();
  }

  async close(): Promise<void> {
    this.#mirror?.close();
    this.#attempt?.end(new Error('the process is stopping'));
    await this.#options.saved?.close();
  }

  #follow(): Promise<void> {
    const { clock, random, service, tasks } = this.#options;
    let end: Attempt['end'] = () => {};
    const done = new Promise<void>((resolve, reject) => {
      end = (error) => {
        this.#attempt = undefined;
        if (error === undefined) resolve();
        else reject(error);
      };
    });
    this.#attempt = { done, end };
    this.#mirror?.reload();
    this.#mirror ??= createMirror(service, {
      clock,
      random,
      silenceMs,
      tasks,
      taskName: 'read the ACLs',
      log: silentLogger,
      prefix: aclRecords.prefix,
      onSnapshot: (kvs, revision) => {
        this.firstRevision ??= revision;
        const digest = this.#options.defaultDigest();
        const last = this.#defaultToken ?? { digest, sinceRevision: 0 };
        // A restore may have set the revision back.
        const isSame = last.digest === digest && last.sinceRevision <= revision + 1;
        this.#defaultToken = isSame ? last : { digest, sinceRevision: revision + 1 };
        this.#stored = new AclTable(kvs.map(aclRowOf));
        this.#take();
      },
      onChange: (events) => {
        const isLost = events.some(
          ({ kv, type }) => type === EventEventType.DELETE && String(kv!.key) === aclModeRecord.key(),
        );
        if (isLost) this.table = new AclTable(this.table.rows());
        for (const { kv, type } of events) {
          this.#stored.apply(kv!.key.toString(), type === EventEventType.PUT ? aclRowOf(kv!) : undefined);
        }
        this.#take();
      },
      onConnection: (state, error) =>
        state === 'lost' && this.#failed(error ?? new Error('the cluster is not in reach')),
    });
    return done;
  }

  #take(): void {
    if (this.#stored.mode === undefined && !this.#wasOn) this.#takeRemains();
    const isLost = this.#stored.mode === undefined && this.#wasOn;
    this.#trouble = isLost ? 'lost' : undefined;
    if (isLost) {
      this.#log('error', `the cluster has lost its ACLs, so the last ones stay in force; ${lostAdvice}`);
    } else {
      [this.table, this.knowledge] = [this.#stored, 'known'];
      const { mode = 'off' } = this.table;
      this.#wasOn = mode !== 'off';
      if (this.#wasOn || this.#logged !== undefined) this.#log('info', modeTexts[mode]);
    }
    this.#save();
    this.#changed();
  }

  /** A process that has no last ACLs enforces what is left of them, if anything shows that they were on. */
  #takeRemains(): void {
    const { lastMode, revision } = this.#stored;
    const mode = lastMode ?? (this.#options.isRequired && revision === 0 ? 'enforce' : 'off');
    if (mode === 'off') return;
    this.table = Object.assign(new AclTable(this.#stored.rows()), { mode, modeRevision: revision });
    [this.knowledge, this.#wasOn] = ['known', true];
  }

  #save(): void {
    if (this.knowledge === 'known') this.#options.saved?.save({ table: this.table, defaultToken: this.#defaultToken });
  }

  #failed(error: Error): void {
    if (!isApiError(error, 'permissionDenied')) {
      this.#attempt?.end(error);
      return;
    }
    // A user from before ACLs may have been limited to some services.
    const outcome = this.mode === 'off' ? 'so this process enforces none' : 'so this process gets no changes of them';
    this.#log('warn', `its user may not read the ACLs in ${aclRecords.prefix}, ${outcome}`);
    this.#attempt?.end(this.knowledge === 'missing' ? error : undefined);
    if (this.#trouble === 'denied') return;
    this.#trouble = 'denied';
    this.#changed();
  }

  #changed(): void {
    this.#attempt?.end();
    this.#tell();
  }

  #tell(): void {
    this.version++;
    for (const listener of this.#listeners) listener();
  }

  #log(level: 'info' | 'warn' | 'error', text: string): void {
    if (text !== this.#logged) this.#options.log[level](text);
    this.#logged = text;
  }
}
