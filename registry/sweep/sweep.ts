// Deletes the keys whose lifetime has ended, once an hour. kind-sweep.ts does that for one kind of record; this file
// decides when, and who. The leader of the core nodes sweeps all kinds. On etcd, the keeper sweeps those of the registry,
// and a host those of Consul's KV, if nobody else has done that for a day.
//
// A key ends with its age, or with its owner. Ages come from the calendar, a stored table of revisions and elapsed
// hours, so no wrong clock deletes anything. A key without its owner is an orphan, and ends when it has been one in an
// unbroken series of runs.

import { Task } from '../../common/runtime/tasks/task.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { get } from '../../common/wire/api/txn.ts';
import { sendAll } from '../kv/kept-store.ts';
import { defaultPrefix, kvPrefix, type RecordKind } from '../records/declaration.ts';
import { kvSweepRecord } from '../records/kv/history-records.ts';
import { dayMs, hourMs } from '../records/lifetimes.ts';
import { recordKinds } from '../records/record-kinds.ts';
import { KindSweep, type SweepAccess } from './kind-sweep.ts';
import { StoredCalendar, tryWrite } from './stored-calendar.ts';

/** A process that has just started, or has just been elected, has more urgent work. */
const firstMs = 60_000;
const retry = { minMs: 30_000, maxMs: 60_000 } as const;

/** Kinds without owners come first, because the end of one of their keys may end a key of another kind. */
const sweptKinds = recordKinds
  .filter(({ lifetime }) => lifetime.sweep)
  .sort((a, b) => Number(a.lifetime.sweep!.owners !== undefined) - Number(b.lifetime.sweep!.owners !== undefined));

export interface SweepOptions extends SweepAccess {
  /** `core` sweeps all kinds, `keeper` those of the registry, and `kv` those of Consul's KV. */
  readonly role: 'core' | 'keeper' | 'kv';
  /** Default: always. */
  readonly isInCharge?: () => boolean;
}

const areas = { core: '/', keeper: defaultPrefix, kv: kvPrefix } as const;

export class Sweep {
  readonly name = 'delete the keys that have ended';
  readonly #options: SweepOptions;
  readonly #task: Task;
  readonly #calendar: StoredCalendar;
  readonly #kinds: readonly KindSweep[];
  /** The revision of `kvSweepRecord` when this host last read it. If it has changed, another process sweeps. */
  #sweptRevision = 0;

  constructor(options: SweepOptions) {
    const { random, role } = options;
    this.#options = options;
    this.#calendar = new StoredCalendar(options);
    this.#kinds = sweptKinds
      .filter(({ prefix }) => prefix.startsWith(areas[role]))
      .map((kind) => new KindSweep(kind, options));
    // A host without the right to Consul's KV asks only once.
    const run = () => (role === 'kv' ? unless(['permissionDenied'], () => this.#runAsHost()) : this.#run());
    this.#task = new Task(options, { name: this.name, retry, run, isPatient: true });
    this.#task.want(role === 'kv' ? hourMs + random.next() * (dayMs - hourMs) : firstMs);
  }

  get isRunning(): boolean {
    return this.#task.isRunning;
  }

  close(): void {
    void this.#task.stop();
  }

  /** Costs one read a day while others sweep. */
  async #runAsHost(): Promise<number> {
    const [swept] = await sendAll(this.#options, [get(kvSweepRecord.key())]);
    const before = this.#sweptRevision;
    this.#sweptRevision = swept?.responseRange?.kvs[0]?.modRevision ?? 0;
    if (this.#sweptRevision === before) await this.#run();
    else this.#leaveOutRun();
    return dayMs;
  }

  /** An owner may be there during this run, so the series of each orphan is broken. */
  #leaveOutRun(): void {
    for (const kind of this.#kinds) kind.forgetOrphans();
  }

  async #run(): Promise<number> {
    const { clock, isInCharge } = this.#options;
    const time = isInCharge?.() === false ? undefined : await this.#calendar.read();
    if (time === undefined) {
      this.#leaveOutRun();
      return hourMs;
    }
    const withKeys: RecordKind[] = [];
    for (const sweep of this.#kinds) {
      const hadKeys = await unless(['permissionDenied'], () => sweep.run(time.calendar, () => this.#task.isStopped));
      if (hadKeys) withKeys.push(sweep.kind);
    }
    // A cluster in which nothing ages is spared the hourly write.
    if (withKeys.some(({ lifetime }) => lifetime.by === 'age')) await time.save();
    else this.#calendar.skip();
    // This tells the hosts that they need not sweep.
    if (withKeys.some(({ area }) => area === kvPrefix)) {
      const written = await tryWrite(this.#options, kvSweepRecord.key(), String(clock.wallMs()));
      this.#sweptRevision = written ?? this.#sweptRevision;
    }
    return hourMs;
  }
}
