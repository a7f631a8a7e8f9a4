// The keeper's duty of keeping the directory of service names (service-names.ts). It works beside
// the stream of changes, so that a long first listing delays no hold. A name stays until the keeper
// has decided about its last instance: readers take a name without instances and holds for a
// service that may be about to be held.

import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Task } from '../../common/runtime/task.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { get, isAbsent, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import { heldPrefix } from '../model/held-record.ts';
import { namesPrefix, servicesPrefix } from '../model/key-kinds.ts';
import { anyKeyBelow, hasKey } from '../model/service-names.ts';
import type { ChangeBatch, Decisions, Duty } from './duty.ts';
import type { Term } from './election.ts';
import type { DutyOptions } from './keeper-calls.ts';
import { eachBelow, keeperCall, keeperTask } from './keeper-calls.ts';

/** Three reads for each, within etcd's 128 operations. */
const readsPerName = 3;
const namesPerCall = 40;

/** The work of one term. Names are bytes in latin1. */
interface Listing {
  readonly term: Term;
  /** What the directory has; undefined until it has been read. */
  listed: Set<string> | undefined;
  /** Names that may have appeared or disappeared. */
  readonly doubtful: Set<string>;
  /** Names that are looked at again after the next decision. */
  readonly undecided: Set<string>;
  readonly decisions: () => Decisions;
  readonly task: Task;
  /** Changes were missed, so the directory must be read again. */
  isOutdated: boolean;
}

export class ListNames implements Duty {
  readonly name = 'list the names of services';
  readonly isFollowUp = true;
  readonly #options: DutyOptions;
  /** Where a key makes its service exist. */
  readonly #places: readonly string[];
  readonly #names: string;
  #listing: Listing | undefined;

  constructor(options: DutyOptions) {
    const { prefix } = options;
    const bytes = (text: string): string => Buffer.from(text).toString('latin1');
    this.#options = options;
    this.#places = [servicesPrefix(prefix), heldPrefix(undefined, prefix)].map(bytes);
    this.#names = bytes(namesPrefix(prefix));
  }

  end(): void {
    void this.#listing?.task.stop();
    this.#listing = undefined;
  }

  async handle({ decisions, events, followsGap }: ChangeBatch, term: Term): Promise<void> {
    if (term.isOver) return;
    this.#listing ??= {
      term,
      decisions,
      listed: undefined,
      doubtful: new Set(),
      undecided: new Set(),
      task: keeperTask(this.#options, this.name, () => this.#work(listing)),
      isOutdated: false,
    };
    const listing: Listing = this.#listing;
    listing.isOutdated ||= followsGap;
    for (const name of listing.undecided) listing.doubtful.add(name);
    listing.undecided.clear();
    for (const { type, kv } of events) {
      const key = kv?.key.toString('latin1') ?? '';
      const isPut = type === m.EventEventType.PUT;
      if (key.startsWith(this.#names)) noteEntry(listing, key.slice(this.#names.length), isPut);
      const name = this.#places.map((place) => nameBelow(place, key)).find(Boolean);
      if (name === undefined) continue;
      if (!isPut || !listing.task.isIdle || !listing.listed?.has(name)) listing.doubtful.add(name);
    }
    listing.task.want();
  }

  async #work(listing: Listing): Promise<void> {
    try {
      while (!listing.task.isStopped) {
        if (listing.listed === undefined || listing.isOutdated) {
          listing.isOutdated = false;
          listing.listed = await this.#compare(listing.doubtful);
        } else if (listing.doubtful.size > 0) await this.#update(listing, listing.listed);
        else break;
      }
    } catch (error) {
      // A write may have been applied. Reading all names again takes long, so a denial must not cause it.
      listing.isOutdated ||= !isDenied(error);
      throw error;
    }
  }

  /** Returns what the directory has, and adds to `doubtful` where the registry differs from it. */
  async #compare(doubtful: Set<string>): Promise<Set<string>> {
    const listed = await this.#scan(this.#names, (key) => key.slice(this.#names.length));
    const present = new Set<string>();
    for (const place of this.#places) {
      for (const name of await this.#scan(place, (key) => nameBelow(place, key))) present.add(name);
    }
    // The mark of a complete directory is written last.
    present.add('');
    for (const name of listed) if (!present.has(name)) doubtful.add(name);
    for (const name of present) if (!listed.has(name)) doubtful.add(name);
    return listed;
  }

  async #scan(prefix: string, nameOf: (key: string) => string | undefined): Promise<Set<string>> {
    const names = new Set<string>();
    await eachBelow(this.#options.service, { below: Buffer.from(prefix, 'latin1'), keysOnly: true }, ({ key }) => {
      const name = nameOf(key.toString('latin1'));
      if (name !== undefined) names.add(name);
    });
    return names;
  }

  async #update(listing: Listing, listed: Set<string>): Promise<void> {
    const names: string[] = [];
    for (const name of listing.doubtful) {
      listing.doubtful.delete(name);
      if (names.push(name) === namesPerCall) break;
    }
    await this.#correct(names, listing, listed).catch((error: unknown) => {
      for (const name of names) listing.doubtful.add(name);
      throw error;
    });
  }

  async #correct(
    names: readonly string[],
    { decisions, term, undecided }: Listing,
    listed: Set<string>,
  ): Promise<void> {
    const exist = await this.#exist(names, decisions().revision);
    const changed = names.filter((name) => {
      if (exist.has(name) === listed.has(name)) return false;
      if (exist.has(name) || !decisions().isPending) return true;
      undecided.add(name);
      return false;
    });
    if (changed.length === 0) return;
    const writes = changed.map((name) => {
      const key = Buffer.from(this.#names + name, 'latin1');
      return exist.has(name)
        ? put(key, '')
        : onlyIf(
            this.#placesOf(name).map((place) => isAbsent(prefixRange(place))),
            remove(key),
          );
    });
    const responses = await term.write(writes);
    for (const [index, name] of changed.entries()) {
      if (exist.has(name)) listed.add(name);
      else if (responses?.[index]?.responseTxn?.succeeded) listed.delete(name);
    }
  }

  /** The names that have an instance or a hold now, or had an instance at `decidedRevision`. */
  async #exist(names: readonly string[], decidedRevision: number): Promise<ReadonlySet<string>> {
    const success = names.flatMap((name) => {
      const reads = this.#placesOf(name).map((place) => anyKeyBelow(place));
      const requestRange = m.RangeRequest.create({ ...reads[0]?.requestRange, revision: decidedRevision });
      return [...reads, get(requestRange)];
    });
    const { responses } = await this.#options.service.txn(m.TxnRequest.create({ success }), keeperCall());
    const readsOf = (index: number) => responses.slice(readsPerName * index, readsPerName * (index + 1));
    return new Set(names.filter((name, index) => name === '' || readsOf(index).some(hasKey)));
  }

  /** The prefixes of the instances and of the holds of a service. */
  #placesOf(name: string): Buffer[] {
    return this.#places.map((place) => Buffer.from(`${place}${name}/`, 'latin1'));
  }
}

/** An entry has changed. If that is news, somebody else has written it, or the event is an old one. */
function noteEntry({ doubtful, listed }: Listing, name: string, isListed: boolean): void {
  if (listed === undefined || listed.has(name) === isListed) return;
  if (isListed) listed.add(name);
  else listed.delete(name);
  doubtful.add(name);
}

/** `web` for `PLACE` `web/web-1`. */
function nameBelow(place: string, key: string): string | undefined {
  const slash = key.startsWith(place) ? key.indexOf('/', place.length) : -1;
  return slash > place.length ? key.slice(place.length, slash) : undefined;
}
