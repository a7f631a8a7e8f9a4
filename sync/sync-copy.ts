// One running copy of a sync. It takes part in the election, and publishes while it is elected. Every
// copy probes the source, so that a standby shows wrong credentials before it is needed, and can replace
// a leader that is cut off. A copy that reads another system than the registered instances came from
// stays out.

import { isRead } from '../common/client/calls/retry-policy.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import { withCalls } from '../common/client/with-calls.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { randomMark } from '../common/runtime/random.ts';
import { Task, untilDone } from '../common/runtime/tasks/task.ts';
import { TaskStatus } from '../common/runtime/tasks/task-status.ts';
import type { Call } from '../common/wire/api/call.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import { TxnRequest } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { createdAt, eitherOr, putWith, remove } from '../common/wire/api/txn.ts';
import { Election, type Term } from '../registry/keeper/election.ts';
import { syncLeaderRecords } from '../registry/records/sync/sync-records.ts';
import { readInheritance } from './inheritance.ts';
import { Publisher, type PublisherOptions } from './publisher.ts';
import type { WriteCounters } from './source.ts';
import { SyncKeys } from './sync-keys.ts';

/** After a crash, changes wait this long for the next copy. The answers stay meanwhile. */
const electionTtlSeconds = 5;
const probeEveryMs = 10_000;
/** Two copies that both pass the probe and both fail later do not replace each other more often. */
const replaceEveryMs = 300_000;
const handOverMs = 4_000;
const callTimeoutMs = 5_000;
const probeRetry = { minMs: 2_000, maxMs: 2_000 } as const;

export interface SyncCopyOptions
  extends Omit<PublisherOptions, 'term' | 'isInOffice' | 'inherited' | 'counters' | 'onIdentity' | 'onState'> {
  /** For operators: the name of its pod or machine. */
  readonly name: string;
}

export class SyncCopy {
  readonly counters: WriteCounters = { writes: 0, failures: 0 };
  readonly #options: SyncCopyOptions;
  readonly #keys: SyncKeys;
  readonly #probing: Task;
  /** Undefined while this copy is no candidate. */
  #election: Election | undefined;
  #term: Term | undefined;
  #reign: Reign | undefined;
  /** It lasts as long as the reign. */
  #publisher: Publisher | undefined;
  readonly #id: string;
  /** What identifies the source that this copy reads. */
  #identity: string | undefined;
  #probe: { readonly failure?: string } | undefined;
  /** The term of the leader that was in trouble at the last probe that passed. */
  #troubledTerm: number | undefined;
  #replacedAtMs = Number.NEGATIVE_INFINITY;
  #isTroubleLogged = false;

  constructor(options: SyncCopyOptions) {
    this.#options = options;
    this.#id = randomMark(options.random);
    this.#keys = new SyncKeys({ ...options, copyId: this.#id, onChange: () => this.#decide() });
    const run = (): Promise<number> => this.#probeSource();
    this.#probing = new Task(options, { name: 'reach the source', retry: probeRetry, isReported: () => true, run });
    void this.#probing.runNow();
  }

  /** Undefined unless this copy is elected, and has read what is registered. */
  get publisher(): Publisher | undefined {
    return this.#reign?.isInOffice ? this.#publisher : undefined;
  }

  /** Why this copy cannot use its source. */
  get sourceTrouble(): string | undefined {
    return this.#mismatch ?? this.#publisher?.trouble ?? this.#probe?.failure;
  }

  /** Undefined if this copy publishes, or could. */
  get notReady(): string | undefined {
    const starting = this.#probe === undefined ? 'the source has not answered yet' : undefined;
    const isDenied = this.#election?.isCandidate === false;
    return this.sourceTrouble ?? this.#keys.trouble ?? (isDenied ? 'its user may not write' : starting);
  }

  /** The instances stay for the next copy. */
  async stop(): Promise<void> {
    void this.#probing.stop();
    this.#keys.close();
    await this.publisher?.handOver(handOverMs);
    this.#endReign();
    await this.#election?.close();
  }

  get #mismatch(): string | undefined {
    const registered = this.#keys.status?.source;
    if (registered === undefined || this.#identity === undefined || registered === this.#identity) return undefined;
    return (
      `the instances of ${this.#options.node} come from another cluster. Choose another --cluster-name, or, if that ` +
      `cluster is gone, run "rollcall node forget ${this.#options.node}"`
    );
  }

  #decide(): void {
    const { revision, term } = this.#keys;
    if (this.#probing.isStopped || revision === 0) return;
    if (this.#mismatch === undefined) {
      this.#election ??= this.#campaign();
      this.#election.see(term !== undefined);
      const own = this.#term?.revision;
      if (own !== undefined && revision >= own && term !== own) this.#election.stepDown();
      this.#reviewReign();
    } else {
      this.#endReign();
      void this.#election?.close();
      this.#election = undefined;
    }
    this.#logTrouble();
  }

  /** A reign goes on only when the watch shows its new term, because it has then shown every term before. */
  #reviewReign(): void {
    const { reads, rivalRevision } = this.#keys;
    const last = this.#reign;
    if (last !== undefined && (reads !== last.reads || rivalRevision > last.latest)) this.#endReign();
    const [reign, own] = [this.#reign, this.#term?.revision];
    if (own === undefined || this.#probing.isStopped) return;
    if (reign === undefined) {
      this.#reign = new Reign(own, reads);
      void this.#lead(this.#reign);
    } else if (!reign.isInOffice && this.#keys.term === own) {
      reign.resume(own);
      this.#publisher?.elected();
    }
  }

  #endReign(): void {
    this.#reign?.end();
    this.#publisher?.abandon();
    [this.#reign, this.#publisher] = [undefined, undefined];
  }

  #campaign(): Election {
    const { node } = this.#options;
    const election = new Election({
      ...this.#options,
      office: {
        key: syncLeaderRecords.key(node),
        title: `the leader of ${node}`,
        leaseTtlSeconds: electionTtlSeconds,
        fields: { always: { copy: this.#id }, atFirst: {} },
        status: new TaskStatus(this.#options, { name: 'lead the sync' }),
        vacancyWarning: `nothing is synced, because this user may not write; "rollcall auth setup --agent ${node}" makes one`,
      },
      onElected: (term) => {
        this.#term = term;
        this.#reviewReign();
      },
      onLost: () => {
        this.#term = undefined;
        this.#reign?.suspend();
        this.#reviewReign();
      },
    });
    election.start();
    return election;
  }

  async #lead(reign: Reign): Promise<void> {
    const { keepForSeconds, node, prepareRights } = this.#options;
    const isOver = (): boolean => reign.isOver || this.#probing.isStopped;
    const service = this.#asLeader(() => reign.term());
    const inherited = await untilDone(this.#options, { name: 'read the registered instances', isOver }, () =>
      readInheritance(service, { node, ttlSeconds: keepForSeconds }),
    );
    if (inherited === undefined) return;
    // A lease can only be renewed by a user who may write all its keys.
    await prepareRights(inherited.services);
    if (isOver()) return;
    this.#publisher = new Publisher({
      ...this.#options,
      service,
      inherited,
      term: () => reign.latest,
      isInOffice: () => reign.isInOffice,
      counters: this.counters,
      onIdentity: (identity) => this.#identify(identity),
      onState: () => this.#logTrouble(),
    });
  }

  #asLeader(term: Fence['term']): Service {
    const { node, service } = this.#options;
    return fenced(service, { key: syncLeaderRecords.key(node), term });
  }

  #identify(identity: string | undefined): void {
    this.#identity = identity ?? this.#identity;
    this.#decide();
  }

  async #probeSource(): Promise<number> {
    const identity = await this.#options.source.probe(this.#probing.signal).catch(async (error: unknown) => {
      await this.#probed({ failure: messageOf(error) }, undefined);
      throw error;
    });
    await this.#probed({}, identity);
    return probeEveryMs;
  }

  async #probed(probe: { readonly failure?: string }, identity: string | undefined): Promise<void> {
    if (this.#probing.isStopped) return;
    this.#probe = probe;
    this.#publisher?.probed(probe.failure);
    this.#identify(identity);
    this.#logTrouble();
    await this.#replaceTroubledLeader();
  }

  /** One probe is not enough: after an outage of the source, the leader needs a moment too. */
  async #replaceTroubledLeader(): Promise<void> {
    const { clock, log, node } = this.#options;
    const { status, term } = this.#keys;
    const isBetter = this.#term === undefined && this.notReady === undefined;
    const before = this.#troubledTerm;
    this.#troubledTerm = isBetter && status?.trouble !== undefined && status.term === term ? term : undefined;
    if (before === undefined || before !== this.#troubledTerm) return;
    if (clock.monotonicMs() < this.#replacedAtMs + replaceEveryMs) return;
    this.#replacedAtMs = clock.monotonicMs();
    log.warn('replacing the leader, which cannot read the source', { reason: status?.trouble });
    const request = TxnRequest.create({ success: [remove(syncLeaderRecords.key(node))] });
    try {
      await this.#asLeader(async () => before).txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
    } catch (error) {
      log.warn('cannot replace the leader', { error: messageOf(error) });
    }
  }

  #logTrouble(): void {
    const { log } = this.#options;
    const reason = this.sourceTrouble;
    if ((reason !== undefined) === this.#isTroubleLogged) return;
    this.#isTroubleLogged = reason !== undefined;
    if (reason === undefined) log.info('the source can be read again');
    else log.error('cannot use the source; the registered instances stay as they are', { reason });
  }
}

interface Fence {
  /** The election key. */
  readonly key: string;
  /** The revision at which this copy has created it. Writes wait for this. */
  readonly term: () => Promise<number>;
}

/**
 * The cluster for an elected copy. All copies use the same lease, so that alone would let one that was paused and
 * replaced write old states over new ones. Each write therefore compares the election key.
 */
function fenced(service: Service, { key, term }: Fence): Service {
  const write = async (success: m.RequestOp[], call: Call): Promise<m.TxnResponse> => {
    const response = await service.txn(m.TxnRequest.create({ compare: [createdAt(key, await term())], success }), call);
    if (!response.succeeded) throw new Error('the term of this copy has ended');
    return response;
  };
  return withCalls(service, {
    async put(request, call) {
      const { header, responses } = await write([putWith(request)], call);
      return { header, prevKv: responses[0]?.responsePut?.prevKv };
    },
    async txn(request, call) {
      if (isRead('txn', request)) return service.txn(request, call);
      const { header, responses } = await write([eitherOr(request.compare, request.success, request.failure)], call);
      return { ...responses[0]!.responseTxn!, header };
    },
  });
}

/**
 * Terms of one copy between which no other copy has led. A copy that is too slow to renew its lease succeeds itself,
 * so its work lasts for the reign, and only its writes wait for the next term.
 */
class Reign {
  /** The revision of its latest election. */
  latest: number;
  /** `SyncKeys.reads` at its beginning. */
  readonly reads: number;
  isOver = false;
  #isInOffice = true;
  #waiting: (() => void)[] = [];

  constructor(revision: number, reads: number) {
    this.reads = reads;
    this.latest = revision;
  }

  get isInOffice(): boolean {
    return this.#isInOffice && !this.isOver;
  }

  /** Resolves with the revision of the election as soon as there is a term. Rejects when the reign is over. */
  async term(): Promise<number> {
    while (!this.#isInOffice && !this.isOver) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (this.isOver) throw new Error('this copy is no longer the leader');
    return this.latest;
  }

  suspend(): void {
    this.#isInOffice = false;
  }

  resume(revision: number): void {
    [this.latest, this.#isInOffice] = [revision, true];
    this.#wake();
  }

  end(): void {
    this.isOver = true;
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
