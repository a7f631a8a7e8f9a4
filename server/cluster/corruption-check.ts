// Checks that all members have the same data. From time to time the leader hashes its keys and
// their history at one revision, and has the other members do the same. A member that differs from
// the majority is named in a CORRUPT alarm, which stops the cluster from serving data that may be
// wrong (etcd's corruption check, op-guide/data_corruption, which is off by default there). The
// cost is one pass over the store, in slices. If a comparison is not possible, the next round tries
// again.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { HashAnswer, HashQuestion } from '../commands/generated/commands.ts';
import { hashKv } from '../mvcc/hash-kv.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

export const hashQuestionName = 'hash';

/**
 * Delay before a new leader's first comparison, and before the next one after a round without a
 * result.
 */
const soonMs = 60_000;
/** Hashing a large store takes minutes. The others get this many times as long as the leader has needed. */
const patiencePerOwnTime = 4;
/** After a round without a result, the pause is at least this many times as long as the leader's own hash took. */
const pausePerOwnTime = 20;

export interface CorruptionCheckOptions {
  /** Time between two comparisons; 0 turns them off. */
  readonly everyMs: number;
  readonly memberId: bigint;
  readonly store: MvccStore;
  readonly clock: Clock;
  readonly log: Logger;
  /** All members except this one. */
  readonly others: () => readonly bigint[];
  readonly isLeading: () => boolean;
  /** The member has `longerMs` more than the usual time for its answer. */
  readonly ask: (member: bigint, question: Buffer, longerMs: number) => Promise<Buffer>;
  readonly raiseAlarm: (member: bigint) => Promise<unknown>;
}

export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  #timer: Timer | undefined;
  #isChecking = false;
  /** How long this member's last hash took. */
  #ownMs = 0;

  constructor(options: CorruptionCheckOptions) {
    this.#options = options;
  }

  /** Call this when the member becomes leader. */
  start(): void {
    this.#scheduleIn(Math.min(soonMs, this.#options.everyMs));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #scheduleIn(delayMs: number): void {
    this.stop();
    if (this.#options.everyMs === 0) return;
    this.#timer = this.#options.clock.after(delayMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    const { everyMs, log, isLeading } = this.#options;
    if (this.#isChecking) return;
    this.#isChecking = true;
    let isDone = false;
    try {
      isDone = await this.check();
    } catch (error) {
      log.warn('could not compare the data of the members', { error: (error as Error).message });
    } finally {
      this.#isChecking = false;
    }
    const againMs = Math.max(soonMs, pausePerOwnTime * this.#ownMs);
    if (isLeading()) this.#scheduleIn(isDone ? everyMs : Math.min(againMs, everyMs));
  }

  /** Compares all members once. Returns false if at least one of them could not be compared. */
  async check(): Promise<boolean> {
    const { store, others, memberId, log } = this.#options;
    const asked = others();
    if (asked.length === 0) return true;
    const { compactRevision, currentRevision: revision } = store;
    const question: HashQuestion = { revision, compactRevision };
    const found = await this.#hashes(asked, question);
    const suspects = outliers(found);
    if (suspects.length === 0) return found.size === asked.length + 1;
    // Compares a second time, because an alarm stops the whole cluster.
    const again = await this.#hashes(
      asked.filter((id) => found.has(id)),
      question,
    );
    const confirmed = outliers(again);
    log.error('members have different data at the same revision', {
      revision,
      compactRevision,
      hashes: [...again].map(([id, hash]) => `${id.toString(16)}=${hash}`).join(' '),
      suspects: confirmed.map((id) => id.toString(16)).join(' '),
      comparedBy: memberId.toString(16),
    });
    for (const id of confirmed) await this.#options.raiseAlarm(id);
    return true;
  }

  async #hashes(members: readonly bigint[], question: HashQuestion): Promise<Map<bigint, number>> {
    const { ask, clock, memberId, store, log } = this.#options;
    const found = new Map<bigint, number>();
    const begunMs = clock.monotonicMs();
    const own = await answerHash(store, question);
    this.#ownMs = clock.monotonicMs() - begunMs;
    if (!own.comparable) return found;
    found.set(memberId, own.hash);
    const bytes = encode(HashQuestion, question);
    const asking = members.map(async (id) => {
      const answer = decode(HashAnswer, await ask(id, bytes, patiencePerOwnTime * this.#ownMs));
      if (answer.comparable) found.set(id, answer.hash);
    });
    for (const [i, settled] of (await Promise.allSettled(asking)).entries()) {
      if (settled.status === 'fulfilled') continue;
      const fields = { member: members[i]!.toString(16), error: (settled.reason as Error).message };
      log.info('a member did not report its hash', fields);
    }
    return found;
  }
}

/** Hashes this member's keys, if it has reached the revision and has the same compact revision. */
async function answerHash(store: MvccStore, { revision, compactRevision }: HashQuestion): Promise<HashAnswer> {
  if (store.currentRevision < revision || store.compactRevision !== compactRevision) return notComparable;
  const found = await hashKv(store, revision);
  return found.compactRevision === compactRevision ? { comparable: true, hash: found.hash } : notComparable;
}

/** The same, for an encoded question. */
export async function hashAnswer(store: MvccStore, question: Buffer): Promise<Buffer> {
  return encode(HashAnswer, await answerHash(store, decode(HashQuestion, question)));
}

const notComparable: HashAnswer = { comparable: false, hash: 0 };

/**
 * Members that differ from the majority. 0n means "some member, unknown which": etcd's mark when no
 * majority agrees.
 */
function outliers(hashes: ReadonlyMap<bigint, number>): bigint[] {
  const counts = new Map<number, number>();
  for (const hash of hashes.values()) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  if (counts.size <= 1) return [];
  const [right, holders] = [...counts].sort((a, b) => b[1] - a[1])[0]!;
  if (2 * holders <= hashes.size) return [0n];
  return [...hashes].filter(([, hash]) => hash !== right).map(([id]) => id);
}
