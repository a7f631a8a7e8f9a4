// Reads of keys and sessions that may wait for a change, and their indexes. ../kv/wait-guard.ts ends a
// wait whose view cannot be confirmed.

import type { Context } from 'koa';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import type { Topic } from '../kv/kv-changes.ts';
import type { KvEntries, KvTree } from '../kv/kv-store.ts';
import type { Sessions } from '../kv/session-store.ts';
import type { Aged } from '../kv/stale-reads.ts';
import { callerOf } from './caller.ts';
import { acceptedAge } from './kv-answers.ts';
import { type CatalogPolls, unsureWaitMs } from './long-polls.ts';
import { readQuery } from './read-query.ts';
import { waiterOf } from './request-holder.ts';

/** npm's `consul` gives up its lock if the answer comes a second after the wait is over. */
const lateMsMax = 500;
const smallBytesMax = 4096;

export interface Indexed<T> extends Aged<T> {
  readonly index: number;
}

/** What a client reads, and may wait for. */
export interface KvRead<T> extends Topic {
  /** ACLs may leave parts out, so the answer changes with the caller's rights. */
  readonly isFiltered: boolean;
  read(reading: ReadOptions): Promise<T>;
  /** The revisions at which the parts of the answer were written. */
  modified(answer: T): readonly number[];
  /** Whether the answer shows a lock or a session. */
  isLocked(answer: T): boolean;
  /** Whether each waiting client may keep it in memory. */
  isSmall?(answer: T): boolean;
}

export const ofEntries: Pick<KvRead<KvEntries>, 'modified' | 'isLocked' | 'isSmall'> = {
  modified: ({ entries }) => entries.map(({ modifyIndex }) => modifyIndex),
  isLocked: ({ entries }) => entries.some(({ holder }) => holder !== undefined),
  isSmall: ({ entries }) => entries.length === 1 && entries[0]!.value.length <= smallBytesMax,
};

export const ofTree: Pick<KvRead<KvTree>, 'modified' | 'isLocked'> = {
  modified: ({ lastModified }) => (lastModified === 0 ? [] : [lastModified]),
  isLocked: ({ isLocked }) => isLocked,
};

export const ofSessions: Pick<KvRead<Sessions>, 'modified' | 'isLocked'> = {
  modified: ({ sessions }) => sessions.map(({ createIndex }) => createIndex),
  isLocked: ({ sessions }) => sessions.length > 0,
};

export class KvWaits {
  readonly #kv: Pick<ConsulKv, 'changes' | 'clock' | 'guard' | 'staleReads'>;
  readonly #polls: CatalogPolls;
  #count = 0;

  constructor(kv: ConsulKv, polls: CatalogPolls) {
    this.#kv = kv;
    this.#polls = polls;
  }

  /** Reads, and if the client knows the answer already, waits for a change and reads again. */
  async answer<T extends Pick<KvEntries, 'revision' | 'ended'>>(
    context: Context,
    { isFiltered, isLocked, isSmall, modified, read, ...topic }: KvRead<T>,
  ): Promise<Indexed<T>> {
    const { index: known, waitMs } = readQuery(context.query);
    const { changes, clock, guard, staleReads } = this.#kv;
    // The confirmation of the ACLs counts towards the wait.
    const { arrivedMs: startMs = clock.monotonicMs() } = context.state as { readonly arrivedMs?: number };
    const accepted = acceptedAge(context);
    const subject = `kv ${topic.isTree} ${topic.key}`;
    const withRights = (index: number, credible: number): number =>
      isFiltered ? callerOf(context).indexOf({ subject, index, known: credible }) : index;
    const rights = (): string | undefined => (isFiltered ? callerOf(context).stamp?.rights : undefined);
    const look = async (): Promise<Indexed<T> & { readonly isFollowed: boolean }> => {
      const heard = changes.revision;
      const once = (): Promise<Aged<T>> => staleReads.read(read, accepted);
      const aged = await (known === 0 ? once() : guard.patiently(once, accepted.signal));
      const { revision } = aged.answer;
      // Only a cluster that has lost history answers with less than it has announced.
      if (aged.ageMs === 0 && revision < Math.min(heard, changes.revision)) changes.restart();
      const isFollowed = changes.follow(revision) && revision >= heard;
      const index = changes.indexOf(topic, revision, modified(aged.answer), aged.answer.ended);
      return { ...aged, isFollowed, index: withRights(index, known <= revision ? known : 0) };
    };
    if (known === 0) return look();
    let changedAt = 0;
    const key = `:kv:${this.#count++}`;
    const changed = (revision: number): void => {
      changedAt = Math.max(changedAt, revision);
      this.#polls.changed(key);
    };
    let loss: unknown;
    const end = (error?: unknown): void => {
      // A client that accepts old data may still get some.
      if (accepted.ageMsMax === 0) loss = error;
      changed(Number.POSITIVE_INFINITY);
    };
    // A holder gets its answer on time also during an election: at worst the first one, with its age.
    let first: Indexed<T> | undefined;
    const leftMs = (): number => Math.max(0, startMs + waitMs - clock.monotonicMs());
    const ends = [changes.subscribe(topic, changed)];
    try {
      const knownRights = rights();
      let before: Awaited<ReturnType<typeof look>> | undefined = await look();
      if (before.index > known) return before;
      const { revision } = before.answer;
      if (changes.isEmptyTree(topic, modified(before.answer))) {
        ends.push(changes.pulse.subscribe(() => changed(Number.POSITIVE_INFINITY)));
      }
      if (Number.isFinite(accepted.ageMsMax)) ends.push(guard.add({ isLocked: isLocked(before.answer), end }));
      // An index beyond the store's is from another system, such as the Consul that had the keys before.
      const isOurs = before.index === known || (known <= revision && !changes.isDoubtful(known));
      const isSure = before.isFollowed && isOurs;
      if (accepted.ageMsMax === 0 && isSure && isLocked(before.answer) && isSmall?.(before.answer)) first = before;
      // Thousands of clients may wait, and values are large.
      before = undefined;
      await this.#polls.wait({
        key,
        ...waiterOf(context),
        waitMs: first !== undefined ? leftMs() : isSure ? waitMs : Math.min(waitMs, unsureWaitMs),
        isPunctual: first !== undefined,
        isKnown: () => changedAt <= revision && rights() === knownRights,
        signal: accepted.signal,
      });
    } finally {
      for (const each of ends) each();
    }
    if (loss !== undefined) throw loss;
    const late = (): Indexed<T> => ({ ...first!, ageMs: clock.monotonicMs() - startMs });
    const last = await (first === undefined ? look() : withDeadline(clock, leftMs() + lateMsMax, look(), late));
    // After a restore, only another index tells the client that the answer is another one.
    const isExact = !topic.isTree && modified(last.answer).length > 0;
    if (isExact || changes.isDoubtful(known)) return last;
    // Another agent may know of a later deletion. A greater index than the store's is a mistake.
    return { ...last, index: Math.max(last.index, Math.min(known, last.answer.revision)) };
  }
}
