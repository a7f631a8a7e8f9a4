// Follows a prefix of the key space, level-triggered: delivers a snapshot, then every change, and a
// new snapshot whenever the two cannot be joined (history compacted, cluster wiped or replaced). It
// keeps no copy of the data; the receiver builds what it needs (a DNS catalog, a set of instances).

import { type Backoff, backoffMs, createBackoff } from '../../runtime/backoff.ts';
import type { Timer } from '../../runtime/clock.ts';
import type { TaskEnvironment } from '../../runtime/tasks/task.ts';
import { TaskStatus } from '../../runtime/tasks/task-status.ts';
import {
  type Event,
  EventEventType,
  type KeyValue,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
} from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { isDenied } from '../is-denied.ts';
import { type OutgoingCall, outgoingCall, requireLeader } from '../outgoing-call.ts';
import type { Pace } from '../pace.ts';
import { type KeyRange, prefixRange } from '../prefix-range.ts';
import { CatchUpWait, type CatchUpWaitOptions } from './catch-up-wait.ts';
import { copyOfEvent, copyOfKeyValue } from './event-copy.ts';
import { advanceMark, type HistoryMark, historyIsBroken, judgeHeader } from './history-check.ts';
import { type MirrorReads, pageKeysDefault, readTimeoutMs } from './mirror-reads.ts';
import type { WatchedView } from './view-age.ts';
import { WatchStream } from './watch-stream.ts';
import { createWatcher, type Watcher } from './watcher.ts';

/**
 * `loading`: reading the prefix. `live`: the snapshot was delivered, and the watch is open and has
 * caught up with the revision at which it was confirmed. `lost`: neither; retrying or catching up.
 */
export type MirrorState = 'loading' | 'live' | 'lost';

const reloadMinMs = 100;
const reloadMaxMs = 5_000;
/** A snapshot of this age is as current as a watch, so its watch need not prove that it has caught up. */
const snapshotFreshMs = 1_000;
/** A watch that resumes further back makes etcd search its history for longer than a read takes. */
const behindRevisionsMax = 100_000;
/** How long `reach` waits for the server's progress, which may never come, before it reads. */
const progressPatienceMs = 100;

export interface MirrorOptions extends TaskEnvironment {
  /** With it, a denial shows as a failing task of this name. */
  readonly taskName?: string | undefined;
  /** Empty for all keys. */
  readonly prefix: string | Buffer;
  /** A range instead of the prefix. */
  readonly range?: KeyRange | undefined;
  readonly metadata?: ReadonlyMap<string, string>;
  /** How many keys to load per request; default 1000. */
  readonly pageKeys?: number;
  /** How long the watch may be silent before the server is probed; default 10 s. */
  readonly silenceMs?: number;
  /** A stream that is shared with other mirrors; default: one of its own. */
  readonly stream?: WatchStream | undefined;
  /** After a loss, it is resumed before the other mirrors of that stream. */
  readonly isUrgent?: boolean;
  /** Shared with other mirrors. It makes the first read of each load, with the default metadata and page size. */
  readonly reads?: MirrorReads | undefined;
  /** It delivers one snapshot and watches nothing. */
  readonly isOnce?: boolean | undefined;
  /** Each load, and the return after an outage, waits until the cluster has room. */
  readonly pace?: Pace | undefined;
  /** For keys that a user may well lack the right to read: the longest pause after a denial. */
  readonly deniedPauseMs?: number;
  /** Somebody waits for the first snapshot, so the first load ignores `pace`. */
  readonly isAwaited?: boolean;
  /**
   * Returns an error for a key that makes all others unusable. The mirror is then `lost`, and
   * delivers nothing until that key has changed.
   */
  readonly refusalOf?: (kv: KeyValue) => Error | undefined;
  /** A part of a snapshot that may follow, so that the receiver can spread its work. */
  readonly onPage?: (kvs: readonly KeyValue[]) => void;
  /**
   * The whole prefix at `revision`, ordered by key. Replaces everything known before. The receiver
   * may keep the values, which are copies.
   */
  readonly onSnapshot: (kvs: readonly KeyValue[], revision: number) => void;
  /**
   * Events in order, only whole revisions, without duplicates or gaps since the snapshot. Also
   * copies.
   */
  readonly onChange: (events: readonly Event[], revision: number) => void;
  /** Called on each change of state, and when an outage becomes a denial or the reverse; `error` is the reason for `lost`. */
  readonly onConnection?: (state: MirrorState, error?: Error) => void;
}

export interface Mirror extends WatchedView {
  readonly state: MirrorState;
  /** The revision reached by everything delivered so far; 0 before the first snapshot. */
  readonly revision: number;
  /** The cluster of the last snapshot. */
  readonly clusterId?: bigint | undefined;
  /** Stops at once; no callback runs afterwards. */
  close(): void;
}

/** Starts loading at once. `reload` does so again, and its failure is reported like the first. */
export function createMirror(service: Service, options: MirrorOptions): Mirror & { reload(): void } {
  const mirror = new PrefixMirror(service, options);
  mirror.load(options.isAwaited);
  return mirror;
}

interface Snapshot {
  readonly kvs: readonly KeyValue[];
  readonly header: ResponseHeader;
  /** When the first page was asked for. */
  readonly askedAtMs: number;
  /** When the first page arrived, on the monotonic clock. */
  readonly readAtMs: number;
}

class PrefixMirror implements Mirror {
  readonly #service: Service;
  readonly #options: MirrorOptions;
  readonly #key: Buffer;
  readonly #rangeEnd: Buffer;
  readonly #metadata: ReadonlyMap<string, string>;
  readonly #backoff: Backoff;
  readonly #stream: WatchStream;
  state: MirrorState = 'loading';
  revision = 0;
  #mark: HistoryMark | undefined;
  #watcher: Watcher | undefined;
  /** The watch is open, but only a read can show that it leads to the cluster. */
  #awaitsCluster = false;
  #catchUp: CatchUpWait | undefined;
  /** The calls of `reach` in progress, each with what resolves it. */
  readonly #reaching = new Map<CatchUpWait, () => void>();
  /** A read has shown that the keys are as they were at this revision. */
  #comparedRevision = 0;
  #currentAtMs = Number.NEGATIVE_INFINITY;
  /** When the snapshot was read; undefined once its watch has been confirmed. */
  #readAtMs: number | undefined;
  #keyCount = 0;
  #call: OutgoingCall | undefined;
  #timer: Timer | undefined;
  #denial: TaskStatus | undefined;
  #isDenied = false;
  /** Counts loads, so that results of an earlier one are ignored. 0 after `close`. */
  #generation = 1;

  constructor(service: Service, options: MirrorOptions) {
    this.#service = service;
    this.#options = options;
    this.#metadata = options.metadata ?? requireLeader;
    ({ key: this.#key, rangeEnd: this.#rangeEnd } = options.range ?? prefixRange(options.prefix));
    this.#backoff = createBackoff({ minMs: reloadMinMs, maxMs: reloadMaxMs, random: options.random });
    this.#stream = options.stream ?? new WatchStream(service, { ...options, asksProgress: true });
  }

  get clusterId(): bigint | undefined {
    return this.#mark?.clusterId;
  }

  get currentAtMs(): number {
    const isFollowed = this.state === 'live' && this.#watcher !== undefined;
    return isFollowed ? Math.max(this.#currentAtMs, this.#stream.currentAtMs) : this.#currentAtMs;
  }

  /** Also resolves when the mirror is closed. It needs no watch if the keys have not changed. */
  reach(target: number): Promise<void> {
    const isOver = this.#generation === 0 || this.#options.isOnce === true;
    if (isOver || Math.max(this.revision, this.#comparedRevision) >= target) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const wait = this.#waitFor(target, {
        service: this.#options.reads ?? this.#service,
        onCaughtUp: () => {
          this.#reaching.delete(wait);
          this.#comparedRevision = target;
          resolve();
        },
        onOverdue: () => {
          this.#reaching.delete(wait);
          reject(new Error('this host is behind the cluster'));
        },
      });
      this.#reaching.set(wait, resolve);
      wait.compareAfter(this.state === 'live' && this.#stream.askProgress() ? progressPatienceMs : 0);
    });
  }

  close(): void {
    this.#stop();
    this.#denial?.unlist();
    this.#generation = 0;
    for (const [wait, resolve] of this.#reaching) {
      wait.close();
      resolve();
    }
  }

  #stop(): void {
    this.#currentAtMs = this.currentAtMs;
    this.#generation++;
    this.#watcher?.close();
    this.#watcher = undefined;
    this.#catchUp?.close();
    this.#call?.cancel();
    this.#timer?.cancel();
  }

  reload(): void {
    this.state = 'loading';
    this.load();
  }

  load(isAwaited = false): void {
    if (this.#generation === 0) return;
    this.#stop();
    const generation = this.#generation;
    this.#readPages(generation, isAwaited ? undefined : this.#options.pace).then(
      (snapshot) => {
        if (snapshot !== undefined && generation === this.#generation) this.#loaded(snapshot);
      },
      (error: Error) => {
        if (generation === this.#generation) this.#reloadLater(error);
      },
    );
  }

  async #readPages(generation: number, pace: Pace | undefined): Promise<Snapshot | undefined> {
    if (pace !== undefined) await pace.room(this.#key);
    if (generation !== this.#generation) return undefined;
    const range = { key: this.#key, rangeEnd: this.#rangeEnd };
    const askedAtMs = this.#options.clock.monotonicMs();
    const first = await (this.#options.reads?.firstPage(range) ?? this.#readPage(this.#key, 0));
    const readAtMs = this.#options.clock.monotonicMs();
    const header = first.header;
    if (header === undefined) throw new Error('the response to a range request has no header');
    const kvs: KeyValue[] = [];
    const add = (page: RangeResponse): void => {
      const copies = page.kvs.map(copyOfKeyValue);
      if (page.more && generation === this.#generation) this.#options.onPage?.(copies);
      for (const kv of copies) kvs.push(kv);
    };
    add(first);
    for (let page = first; page.more && page.kvs.length > 0 && generation === this.#generation;) {
      // Continue after the last key: its successor in byte order is the key itself plus a zero
      // byte.
      page = await this.#readPage(Buffer.concat([page.kvs.at(-1)!.key, Buffer.of(0)]), header.revision);
      add(page);
    }
    return { kvs, header, askedAtMs, readAtMs };
  }

  async #readPage(key: Buffer, revision: number): Promise<RangeResponse> {
    this.#call = outgoingCall({ metadata: this.#metadata, timeoutMs: readTimeoutMs });
    const limit = this.#options.pageKeys ?? pageKeysDefault;
    return this.#service.range(RangeRequest.create({ key, rangeEnd: this.#rangeEnd, revision, limit }), this.#call);
  }

  #loaded({ askedAtMs, kvs, header, readAtMs }: Snapshot): void {
    if (this.#isRefused(kvs)) return;
    const generation = this.#generation;
    this.#mark = header;
    this.#readAtMs = readAtMs;
    this.#keyCount = kvs.length;
    this.revision = header.revision;
    this.#comparedRevision = 0;
    this.#currentAtMs = askedAtMs;
    this.#options.onSnapshot(kvs, header.revision);
    this.#advanced();
    if (generation !== this.#generation) return;
    const { clock, isOnce, isUrgent, random } = this.#options;
    if (isOnce === true) {
      this.#live();
      return;
    }
    const watcher = createWatcher(this.#service, {
      clock,
      random,
      stream: this.#stream,
      isUrgent,
      key: this.#key,
      rangeEnd: this.#rangeEnd,
      startRevision: header.revision + 1,
      onOpen: (opened) => this.#watching(opened),
      onEvents: (events, revision) => {
        if (this.#isRefused(events.flatMap(({ type, kv }) => (type === EventEventType.PUT && kv) || []))) return;
        this.revision = revision;
        this.#comparedRevision = 0;
        for (const { type, kv } of events)
          this.#keyCount += type === EventEventType.PUT ? Number(kv?.version === 1) : -1;
        this.#options.onChange(events.map(copyOfEvent), revision);
        this.#advanced();
      },
      onProgress: (revision) => {
        this.revision = revision;
        this.#advanced();
      },
      onLost: (error) => {
        this.#awaitsCluster = false;
        this.#catchUp?.close();
        this.#become('lost', error);
      },
      onCompacted: (compactRevision) => {
        this.#options.log.info('history compacted, loading again', { compactRevision, revision: this.revision });
        this.#reloadLater();
      },
      onRefused: (error) => this.#reloadLater(error),
    });
    // A service in this process answers at once, so the mirror may have stopped by now.
    if (generation === this.#generation) this.#watcher = watcher;
    else watcher.close();
  }

  #advanced(): void {
    this.#catchUp?.advanced();
    for (const wait of this.#reaching.keys()) wait.advanced();
  }

  #isRefused(kvs: readonly KeyValue[]): boolean {
    for (const kv of kvs) {
      const refusal = this.#options.refusalOf?.(kv);
      if (refusal === undefined) continue;
      this.#reloadLater(refusal);
      return true;
    }
    return false;
  }

  #watching(header: ResponseHeader): void {
    const mark = { ...this.#mark!, revision: this.revision };
    const verdict = judgeHeader(mark, header);
    if (verdict === 'broken') {
      this.#reloadBroken(header);
      return;
    }
    if (verdict === 'doubtful') this.#settleDoubt(mark, header);
    else this.#mark = advanceMark(mark, header);
    // etcd's grpc-proxy confirms a watch also while its cluster is away, with an empty header.
    this.#awaitsCluster = verdict === 'doubtful' && header.revision === 0;
    this.#catchUp?.close();
    if (!this.#awaitsCluster) this.#catchUpTo(header.revision);
  }

  /** `target` is Infinity if the confirmation had no revision. */
  #catchUpTo(target: number): void {
    const { clock, log } = this.#options;
    const readAtMs = this.#readAtMs;
    this.#readAtMs = undefined;
    const isFresh = readAtMs !== undefined && clock.monotonicMs() - readAtMs <= snapshotFreshMs;
    if (isFresh || target <= this.revision) {
      this.#live();
      return;
    }
    const reload = (): void => {
      log.info('the watch is behind, loading again', { revision: this.revision, confirmedRevision: target });
      this.#reloadLater();
    };
    const isKnown = Number.isFinite(target);
    // After a slow load, another one would end just as far behind.
    if (isKnown && readAtMs === undefined && target - this.revision > behindRevisionsMax) {
      reload();
      return;
    }
    this.#catchUp?.close();
    const onOverdue = (): void => (this.#stream.isResuming ? this.#catchUpTo(target) : reload());
    const wait = this.#waitFor(target, { service: this.#service, onCaughtUp: () => this.#live(), onOverdue });
    this.#catchUp = wait;
    if (!isKnown || !this.#stream.askProgress()) void wait.compare();
  }

  #waitFor(target: number, parts: Pick<CatchUpWaitOptions, 'service' | 'onCaughtUp' | 'onOverdue'>): CatchUpWait {
    const { clock, random } = this.#options;
    return new CatchUpWait({
      ...parts,
      clock,
      random,
      range: { key: this.#key, rangeEnd: this.#rangeEnd },
      metadata: this.#metadata,
      target,
      position: () => ({ revision: this.revision, keyCount: this.#keyCount }),
    });
  }

  #live(): void {
    this.#backoff.reset();
    this.#denial?.worked();
    this.#become('live');
  }

  #settleDoubt(mark: HistoryMark, header: ResponseHeader): void {
    const generation = this.#generation;
    const options = { key: this.#key, metadata: this.#metadata, timeoutMs: readTimeoutMs };
    historyIsBroken(this.#service, mark, options).then(
      (broken) => {
        if (generation !== this.#generation) return;
        if (broken) this.#reloadBroken(header);
        else if (this.#awaitsCluster) this.#catchUpTo(Number.POSITIVE_INFINITY);
      },
      // The read failed, so the doubt remains; loading again resolves it as well.
      (error: Error) => {
        if (generation === this.#generation) this.#reloadLater(error);
      },
    );
  }

  #reloadBroken(header: ResponseHeader): void {
    this.#options.log.warn('the history of the cluster has changed (wiped, restored or replaced), loading again', {
      clusterId: header.clusterId,
      revision: header.revision,
      knownRevision: this.revision,
    });
    this.#reloadLater();
  }

  /** Always waits first: endpoints that belong to two clusters would otherwise make it spin. */
  #reloadLater(error?: Error): void {
    this.#stop();
    const { clock, deniedPauseMs: maxMs, random, taskName: name } = this.#options;
    if (name !== undefined && isDenied(error)) {
      this.#denial ??= new TaskStatus(this.#options, { name });
      this.#denial.failed(error);
    }
    const isSlow = maxMs !== undefined && isDenied(error);
    const pauseMs = isSlow ? backoffMs(0, { minMs: maxMs, maxMs, random }) : this.#backoff.nextMs();
    this.#timer = clock.after(pauseMs, () => this.load());
    this.#become(error === undefined ? 'loading' : 'lost', error);
  }

  #become(state: MirrorState, error?: Error): void {
    if (state === this.state && isDenied(error) === this.#isDenied) return;
    this.#currentAtMs = this.currentAtMs;
    [this.state, this.#isDenied] = [state, isDenied(error)];
    if (error === undefined) this.#options.onConnection?.(state);
    else this.#options.onConnection?.(state, error);
  }
}
