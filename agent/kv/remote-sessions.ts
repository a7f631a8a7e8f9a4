// Ends the sessions that no agent of their own can end: those of nodes without an agent, and those
// of hosts that have failed or left. A host judges the sessions that its clients create or read, so whoever
// holds a lock or waits for it has a judge. session-keeper.ts judges those of this host's own node.

import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { LockHolder } from '../../registry/records/kv/kv-entry.ts';
import { sessionKey } from '../../registry/records/kv/kv-records.ts';
import type { KvChanges } from './kv-changes.ts';
import { checkProblem, endsWithFailedNodeMs, hostSilenceMs, type Session } from './session.ts';
import type { SessionStore } from './session-store.ts';

/** Beyond this, the oldest is judged again only when a client reads it. */
const judgedMax = 10_000;
const endedAtOnce = 8;
/** By default, an agent may not read sessions, and asks again after this time. */
const deniedPauseMs = 300_000;
/** The holder on a failed host has had at least this long to notice its loss. */
const noticedMs = 15_000;

/** The other nodes, as the registry has them. The promises reject if it cannot be read. */
export interface NodeStates {
  /** The checks of a node and its services, by id; undefined if there is no such node. */
  of(node: string): Promise<ReadonlyMap<string, CheckStatus> | undefined>;
  /**
   * The revision at which its host was listed as failed; undefined if it runs. `gone`: it has left or was removed,
   * or its registration is newer than `sinceRevision`, so it has been away.
   */
  failedAt(node: string, sinceRevision?: number): Promise<number | 'gone' | undefined>;
  /** Resolves when both have every change that has been acknowledged. */
  confirm(): Promise<void>;
  /** Calls `listener` when `failedAt`, or with `hasChecks` also `of`, may have changed, until the result is called. */
  follow(node: string, { hasChecks }: { readonly hasChecks: boolean }, listener: () => void): () => void;
}

export interface RemoteSessionsOptions extends TaskEnvironment {
  readonly node: string;
  readonly nodes: NodeStates;
  readonly sessions: Pick<SessionStore, 'end' | 'existing' | 'ofNode'>;
  readonly changes: Pick<KvChanges, 'follow' | 'revision' | 'subscribe'>;
}

interface Judged {
  readonly session: Session;
  readonly ends: readonly (() => void)[];
  /** The failure of its host, and when the session ends for it. */
  failure?: { readonly revision: number | 'gone'; readonly endMs: number } | undefined;
}

export class RemoteSessions {
  readonly #options: RemoteSessionsOptions;
  readonly #task: Task;
  readonly #judged = new Map<string, Judged>();
  /** Their nodes may have changed, or have failed. */
  readonly #due = new Set<Judged>();
  /** They may have ended. */
  readonly #unsure = new Set<string>();
  #deniedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: RemoteSessionsOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'end the sessions of other nodes',
      isPatient: true,
      run: () => this.#run(),
    });
  }

  /** A read at this revision has found the session. */
  seen(session: Session, revision: number): void {
    const { changes, node, nodes } = this.#options;
    const { id, isAgentless } = session;
    const canFail = isAgentless === true || endsWithFailedNodeMs(session) !== undefined;
    if (!canFail || session.node === node || this.#judged.has(id) || this.#task.isStopped) return;
    if (this.#judged.size >= judgedMax) this.#forget(this.#judged.keys().next().value!);
    const look = (): void => {
      this.#due.add(judged);
      this.#task.want();
    };
    const doubt = (): void => {
      this.#unsure.add(id);
      this.#task.want();
    };
    const ends = [
      nodes.follow(session.node, { hasChecks: isAgentless === true }, look),
      changes.subscribe({ key: sessionKey(id), isTree: false }, doubt),
    ];
    const judged: Judged = { session, ends };
    this.#judged.set(id, judged);
    if (!changes.follow(revision) || changes.revision > revision) doubt();
    look();
  }

  /** The lock delay of a session that has ended, or is about to. Its TTL may end it before its failed host does. */
  delayMsOf({ delayMs, session }: LockHolder): number {
    const judged = this.#judged.get(session);
    if (judged?.session.endsWithNodeMs === undefined) return delayMs;
    return Math.min(delayMs, Math.max(0, this.#leftMs(judged)) + Math.max(0, delayMs - noticedMs));
  }

  /** A client of this host has changed a node. Resolves when its sessions have been judged once. Never rejects. */
  async nodeChanged(node: string): Promise<void> {
    const { clock, sessions } = this.#options;
    if (clock.monotonicMs() < this.#deniedUntilMs) return;
    try {
      await sessions.ofNode(node);
    } catch (error) {
      // The hosts whose clients use the sessions judge them too.
      if (isApiError(error, 'permissionDenied')) this.#deniedUntilMs = clock.monotonicMs() + deniedPauseMs;
    }
    if (!this.#task.isIdle) await this.#task.runNow();
  }

  close(): void {
    void this.#task.stop();
    for (const id of [...this.#judged.keys()]) this.#forget(id);
  }

  /** Resolves with the time until the next session of a failed host is due. */
  async #run(): Promise<number | undefined> {
    const [unsure, due] = [[...this.#unsure], [...this.#due]];
    this.#unsure.clear();
    this.#due.clear();
    try {
      const existing = await this.#options.sessions.existing(unsure);
      for (const id of unsure) if (!existing.has(id)) this.#ended(id);
      const failing = await this.#failing(due);
      // The copy of the registry may be older than a session.
      if (failing.length > 0) await this.#options.nodes.confirm();
      const ends = (await this.#failing(failing)).map((judged) => () => this.#end(judged.session));
      await runBounded(ends, endedAtOnce);
    } catch (error) {
      for (const id of unsure) this.#unsure.add(id);
      for (const judged of due) this.#due.add(judged);
      throw error;
    }
    const waiting = due.filter((judged) => judged.failure !== undefined && this.#judged.has(judged.session.id));
    for (const judged of waiting) this.#due.add(judged);
    return waiting.length === 0 ? undefined : Math.min(...waiting.map((judged) => this.#leftMs(judged)));
  }

  async #failing(candidates: readonly Judged[]): Promise<readonly Judged[]> {
    const failing: Judged[] = [];
    for (const judged of candidates) {
      if (this.#judged.get(judged.session.id) === judged && (await this.#isFailing(judged))) failing.push(judged);
    }
    return failing;
  }

  async #isFailing(judged: Judged): Promise<boolean> {
    const { clock, nodes } = this.#options;
    const { failure, session } = judged;
    // Without a TTL, its lease does not expire, and nobody may have been watching while the host was away.
    const since = session.isOfOtherHost && session.ttlMs === 0 ? session.createIndex : undefined;
    const hasHost = !session.isAgentless || session.isOfOtherHost;
    const revision = hasHost ? ((await nodes.failedAt(session.node, since)) ?? 0) : 0;
    if (session.isAgentless && revision === 0) {
      judged.failure = undefined;
      return checkProblem(await nodes.of(session.node), session) !== undefined;
    }
    const nowMs = clock.monotonicMs();
    // A host that is gone was not silent before, so its clients need the whole time to notice.
    if (revision === 'gone' || session.isOfOtherHost) judged.failure ??= { revision, endMs: nowMs + hostSilenceMs };
    else if (revision <= session.createIndex) judged.failure = undefined;
    else if (revision !== failure?.revision)
      judged.failure = { revision, endMs: nowMs + endsWithFailedNodeMs(session)! };
    return this.#leftMs(judged) <= 0;
  }

  #leftMs({ failure }: Judged): number {
    return (failure?.endMs ?? Number.POSITIVE_INFINITY) - this.#options.clock.monotonicMs();
  }

  async #end(session: Session): Promise<void> {
    const { log, sessions } = this.#options;
    const cause = session.isAgentless ? 'its node or a check' : 'its failed host';
    log.info(`a session ends because of ${cause}`, { session: session.id, node: session.node });
    await sessions.end(session, { freesFirst: session.endsWithNodeMs !== undefined });
    this.#forget(session.id);
  }

  /** Until it would have ended with its host, `delayMsOf` needs it. */
  #ended(id: string): void {
    const judged = this.#judged.get(id);
    const leftMs = judged === undefined ? 0 : this.#leftMs(judged);
    if (leftMs > 0 && Number.isFinite(leftMs)) this.#unsure.add(id);
    else this.#forget(id);
  }

  #forget(id: string): void {
    const judged = this.#judged.get(id);
    if (judged === undefined) return;
    for (const end of judged.ends) end();
    this.#judged.delete(id);
    this.#due.delete(judged);
    this.#unsure.delete(id);
  }
}
