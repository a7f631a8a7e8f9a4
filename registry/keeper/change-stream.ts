// Gives the keeper's tasks every change of the registry, in order and without gaps between one
// keeper and the next. The keeper saves the revision that its tasks have dealt with; its successor
// reads the changes after it from the store's history. So a task may see the changes after the last
// save twice, and must write the same keys again then.

import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { type Backoff, createBackoff } from '../../common/client/backoff.ts';
import { copyOfEvent } from '../../common/client/event-copy.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { createWatcher, requireLeader, type Watcher } from '../../common/client/watcher.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { progressKey } from '../model/keeper-keys.ts';
import { registryRange } from '../model/key-layout.ts';
import { formatProgress, progressOf } from '../model/progress.ts';
import { changesOf, type RegistryChange } from '../model/registry-change.ts';
import type { Term } from './election.ts';

/** More events than this are not kept in memory: the watch starts again after those in progress. */
const waitingEventsMax = 50_000;
const callTimeoutMs = 5_000;
const retryPauses = { minMs: 100, maxMs: 5_000 } as const;
/** A task that fails this often misses the changes, so that it cannot hold up the others. */
const attemptsMax = 5;
/** How many revisions or events a successor reads again at most, if no lease expires. */
const unsavedMax = 5_000;
/** A batch of whole revisions ends after this many writes, so that other work gets its turn. */
const batchEvents = 1_000;

export interface ChangeBatch {
  /** All changes up to this revision have been delivered. */
  readonly revision: number;
  readonly changes: readonly RegistryChange[];
  /** The events themselves, for keys that are neither instances nor nodes. */
  readonly events: readonly m.Event[];
  /** Changes before this batch are missing: there was no keeper, and the history is compacted. */
  readonly followsGap: boolean;
}

/** Work that only the keeper does. */
export interface KeeperTask {
  /** For logs. */
  readonly name: string;
  /** This process has become the keeper. */
  begin?(term: Term): void;
  /** The next batch comes after the promise; if it rejects, the same batch comes again. */
  handle(batch: ChangeBatch, term: Term): Promise<void>;
  /** This process is no longer the keeper. */
  end?(): void;
}

export interface ChangeStreamOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix: string;
  readonly tasks: readonly KeeperTask[];
  readonly term: Term;
}

export class ChangeStream {
  readonly #options: ChangeStreamOptions;
  readonly #backoff: Backoff;
  #watcher: Watcher | undefined;
  #waiting: m.Event[] = [];
  /** The latest revision received, and the latest that all tasks have dealt with. */
  #received = 0;
  #done = 0;
  #saved = 0;
  #unsavedEvents = 0;
  #followsGap = false;
  #isWorking = false;
  /** The watch is closed until the waiting events are done. */
  #isOverrun = false;
  /** Operators have been warned. */
  #isRefused = false;
  #timer: Timer | undefined;
  #closed = false;

  constructor(options: ChangeStreamOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ ...retryPauses, random: options.random });
  }

  /** Continues where the last keeper saved its progress. */
  start(): void {
    this.#readProgress().then(
      ({ revision, isFirst }) => {
        this.#watch(revision);
        if (isFirst) void this.#save();
      },
      () => this.#again(() => this.start()),
    );
  }

  close(): void {
    this.#closed = true;
    this.#watcher?.close();
    this.#timer?.cancel();
  }

  #again(task: () => void): void {
    if (!this.#closed) this.#timer = this.#options.clock.after(this.#backoff.nextMs(), task);
  }

  async #readProgress(): Promise<{ revision: number; isFirst: boolean }> {
    const request = m.RangeRequest.create({ key: Buffer.from(progressKey(this.#options.prefix)) });
    const { header, kvs } = await this.#options.service.range(request, this.#call());
    const now = header?.revision ?? 0;
    const saved = kvs[0] === undefined ? Number.NaN : progressOf(kvs[0].value);
    // A restored store may be older than the progress that was saved in it.
    if (saved <= now) return { revision: saved, isFirst: false };
    this.#followsGap = true;
    return { revision: now, isFirst: true };
  }

  #call(): ReturnType<typeof outgoingCall> {
    return outgoingCall({ metadata: requireLeader, timeoutMs: callTimeoutMs });
  }

  #watch(revision: number): void {
    if (this.#closed) return;
    this.#isOverrun = false;
    this.#received = revision;
    this.#done = revision;
    this.#saved = revision;
    const { clock, log, prefix, random, service } = this.#options;
    this.#watcher = createWatcher(service, {
      clock,
      random,
      ...registryRange(prefix),
      startRevision: revision + 1,
      prevKv: true,
      onOpen: () => {
        this.#isRefused = false;
      },
      onEvents: (events, received) => {
        this.#backoff.reset();
        this.#received = received;
        for (const event of events) this.#waiting.push(copyOfEvent(event));
        this.#isOverrun = this.#waiting.length > waitingEventsMax;
        if (this.#isOverrun) this.#watcher?.close();
        void this.#work();
      },
      onProgress: (received) => {
        this.#received = received;
        void this.#work();
      },
      onCompacted: (compactRevision) => {
        log.warn('the keeper of the registry missed changes: the history is compacted', { revision, compactRevision });
        this.#followsGap = true;
        this.#again(() => this.#watch(Math.max(this.#done, compactRevision)));
      },
      onRefused: (error) => {
        log[this.#isRefused ? 'debug' : 'warn']('the keeper of the registry cannot follow it', {
          error: error.message,
        });
        this.#isRefused = true;
        this.#again(() => this.start());
      },
    });
  }

  async #work(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    while (!this.#closed && this.#received > this.#done) {
      const events = this.#waiting.splice(0, batchLength(this.#waiting));
      const revision = this.#waiting.length === 0 ? this.#received : events.at(-1)!.kv!.modRevision;
      const changes = changesOf(events, this.#options.prefix);
      const batch = { revision, changes, events, followsGap: this.#followsGap };
      if (events.length > 0) await Promise.all(this.#options.tasks.map((task) => this.#run(task, batch)));
      if (this.#closed) return;
      this.#followsGap = false;
      this.#done = revision;
      // Readers wait for this after a lease has expired. Otherwise, it only limits how much a
      // successor has to read.
      const isAwaited = changes.some(({ cause }) => cause === 'expired');
      this.#unsavedEvents += events.length;
      if (isAwaited || Math.max(this.#done - this.#saved, this.#unsavedEvents) >= unsavedMax) await this.#save();
      if (this.#waiting.length > 0) await new Promise<void>((resolve) => this.#options.clock.atTurnEnd(resolve));
      else if (this.#isOverrun) this.#watch(this.#done);
    }
    this.#isWorking = false;
  }

  async #run(task: KeeperTask, batch: ChangeBatch): Promise<void> {
    const { clock, log, term } = this.#options;
    for (let attempt = 1; !this.#closed; attempt++) {
      try {
        await task.handle(batch, term);
        return;
      } catch (error) {
        if (attempt === attemptsMax) {
          log.error(`the keeper of the registry could not do its work: ${task.name}`, { error: messageOf(error) });
          return;
        }
        await new Promise<void>((resolve) => clock.after(this.#backoff.nextMs(), resolve));
      }
    }
  }

  async #save(): Promise<void> {
    const { clock, prefix, term } = this.#options;
    const put = m.PutRequest.create({
      key: Buffer.from(progressKey(prefix)),
      value: Buffer.from(formatProgress(this.#done)),
    });
    for (let attempt = 1; attempt <= attemptsMax && !this.#closed; attempt++) {
      try {
        await term.write([m.RequestOp.create({ requestPut: put })]);
        this.#saved = this.#done;
        this.#unsavedEvents = 0;
        return;
      } catch {
        await new Promise<void>((resolve) => clock.after(this.#backoff.nextMs(), resolve));
      }
    }
  }
}

/** Deletions are not split, because a hold depends on how many instances vanish together. */
function batchLength(events: readonly m.Event[]): number {
  const last = events[batchEvents - 1]?.kv?.modRevision;
  let length = Math.min(batchEvents, events.length);
  while (length < events.length && events[length]!.kv?.modRevision === last) length++;
  return events.slice(0, length).some(({ type }) => type === m.EventEventType.DELETE) ? events.length : length;
}
