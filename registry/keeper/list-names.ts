// The keeper's duty of keeping the directory of service names (service-names.ts). It works beside
// the stream of changes, so that a long first listing delays no hold. A name stays until the keeper
// has decided about its last instance: readers take a name without instances and holds for a
// service that may be about to be held.

import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { get, isAbsent, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { anyKeyBelow, hasKey, serviceNameRecords } from '../records/keeper/service-labels.ts';
import { heldPrefix } from '../records/leases/held-record.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { eachBelow, keeperCall, type TermContext } from './keeper-calls.ts';

/** Three reads for each, within etcd's 128 operations. */
const readsPerName = 3;
const namesPerCall = 40;
/** After most failures, the keys of all instances are read again. */
const retry = { minMs: 2_000, maxMs: 10_000 } as const;

/** Names are bytes in latin1. */
/** The entry without a name says that the directory has all names, so it is written with the last of them. */
const completeMark = '';

export class ListNames implements Duty {
  readonly name = 'list the names of services';
  readonly isFollowUp = true;
  readonly #context: TermContext;
  readonly #task: Task;
  /** Where a key makes its service exist. */
  readonly #places: readonly string[];
  readonly #names: string;
  /** What the directory has; undefined while it is being read. */
  #listed: Set<string> | undefined;
  /** Changes were missed, so the directory must be read again. */
  #isOutdated = false;
  /** Names that may have appeared or disappeared. */
  readonly #doubtful = new Set<string>();
  /** Names that are looked at again after the next decision. */
  readonly #undecided = new Set<string>();
  #decisions: ChangeBatch['decisions'] | undefined;

  constructor(context: TermContext) {
    const { prefix } = context;
    const bytes = (text: string): string => Buffer.from(text).toString('latin1');
    this.#context = context;
    this.#task = new Task(context, { name: this.name, retry, isPatient: true, run: () => this.#work() });
    this.#places = [instanceRecords.under(prefix).prefix, heldPrefix(undefined, prefix)].map(bytes);
    this.#names = bytes(serviceNameRecords.under(prefix).prefix);
  }

  close(): void {
    void this.#task.stop();
  }

  async handle({ decisions, events, followsGap }: ChangeBatch): Promise<void> {
    this.#decisions = decisions;
    this.#isOutdated ||= followsGap;
    for (const name of this.#undecided) this.#doubtful.add(name);
    this.#undecided.clear();
    for (const { type, kv } of events) {
      const key = kv?.key.toString('latin1') ?? '';
      const isPut = type === m.EventEventType.PUT;
      if (key.startsWith(this.#names)) this.#noteEntry(key.slice(this.#names.length), isPut);
      const name = this.#places.map((place) => nameBelow(place, key)).find(Boolean);
      if (name === undefined) continue;
      // A running task may be about to remove the name, by a read from before this put.
      if (!isPut || this.#task.isRunning || !this.#listed?.has(name)) this.#doubtful.add(name);
    }
    this.#task.want();
  }

  async #work(): Promise<void> {
    try {
      while (!this.#task.isStopped) {
        if (this.#listed === undefined || this.#isOutdated) {
          [this.#listed, this.#isOutdated] = [undefined, false];
          this.#listed = await this.#compare();
        } else if (this.#doubtful.size > 0) await this.#update(this.#listed);
        else break;
      }
    } catch (error) {
      // A write may have been applied. Reading all names again takes long, so a denial must not cause it.
      this.#isOutdated ||= !isDenied(error);
      throw error;
    }
  }

  /** Returns what the directory has, and adds to `doubtful` where the registry differs from it. */
  async #compare(): Promise<Set<string>> {
    const listed = await this.#scan(this.#names, (key) => key.slice(this.#names.length));
    const present = new Set<string>();
    for (const place of this.#places) {
      for (const name of await this.#scan(place, (key) => nameBelow(place, key))) present.add(name);
    }
    present.add(completeMark);
    for (const name of listed) if (!present.has(name)) this.#doubtful.add(name);
    for (const name of present) if (!listed.has(name)) this.#doubtful.add(name);
    return listed;
  }

  async #scan(prefix: string, nameOf: (key: string) => string | undefined): Promise<Set<string>> {
    const names = new Set<string>();
    await eachBelow(this.#context.service, { below: Buffer.from(prefix, 'latin1'), keysOnly: true }, ({ key }) => {
      const name = nameOf(key.toString('latin1'));
      if (name !== undefined) names.add(name);
    });
    return names;
  }

  async #update(listed: Set<string>): Promise<void> {
    const isLast = this.#doubtful.size <= namesPerCall;
    const due = this.#doubtful.values().filter((name) => isLast || name !== completeMark);
    const names = due.take(namesPerCall).toArray();
    for (const name of names) this.#doubtful.delete(name);
    await this.#correct(names, listed).catch((error: unknown) => {
      for (const name of names) this.#doubtful.add(name);
      throw error;
    });
  }

  async #correct(names: readonly string[], listed: Set<string>): Promise<void> {
    const decisions = this.#decisions!;
    const exist = await this.#exist(names, decisions().revision);
    const changed: string[] = [];
    for (const name of names.filter((each) => exist.has(each) !== listed.has(each))) {
      if (exist.has(name) || !decisions().isPending) changed.push(name);
      else this.#undecided.add(name);
    }
    if (changed.length === 0) return;
    const writes = changed.map((name) => {
      const key = Buffer.from(this.#names + name, 'latin1');
      const isEmpty = this.#placesOf(name).map((place) => isAbsent(prefixRange(place)));
      return exist.has(name) ? put(key, '') : onlyIf(isEmpty, remove(key));
    });
    const responses = await this.#context.term.write(writes);
    for (const [index, name] of changed.entries()) {
      if (exist.has(name)) listed.add(name);
      else if (responses?.[index]?.responseTxn?.succeeded) listed.delete(name);
    }
  }

  /** The names that have an instance or a hold now, or had an instance at `decidedRevision`. */
  async #exist(names: readonly string[], decidedRevision: number): Promise<ReadonlySet<string>> {
    const success = names.flatMap((name) => {
      const reads = this.#placesOf(name).map((place) => anyKeyBelow(place));
      return [...reads, get({ ...reads[0]?.requestRange, revision: decidedRevision })];
    });
    const { responses } = await this.#context.service.txn(m.TxnRequest.create({ success }), keeperCall());
    const readsOf = (index: number) => responses.slice(readsPerName * index, readsPerName * (index + 1));
    return new Set(names.filter((name, index) => name === completeMark || readsOf(index).some(hasKey)));
  }

  /** An entry has changed. If that is news, somebody else has written it, or the event is an old one. */
  #noteEntry(name: string, isListed: boolean): void {
    if (this.#listed === undefined || this.#listed.has(name) === isListed) return;
    if (isListed) this.#listed.add(name);
    else this.#listed.delete(name);
    this.#doubtful.add(name);
  }

  /** The prefixes of the instances and of the holds of a service. */
  #placesOf(name: string): Buffer[] {
    return this.#places.map((place) => Buffer.from(`${place}${name}/`, 'latin1'));
  }
}

/** `web` for `PLACE` `web/web-1`. */
function nameBelow(place: string, key: string): string | undefined {
  const slash = key.startsWith(place) ? key.indexOf('/', place.length) : -1;
  return slash > place.length ? key.slice(place.length, slash) : undefined;
}
