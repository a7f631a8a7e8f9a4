// The keeper's task of keeping the directory of service names (service-names.ts). It works beside
// the stream of changes, so that a long first listing delays no hold.

import { isApiError } from '../../common/api/errors.ts';
import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { heldPrefix } from '../model/held-record.ts';
import { servicesPrefix } from '../model/key-layout.ts';
import { anyKeyBelow, hasKey, namesPrefix } from '../model/service-names.ts';
import type { Term } from './election.ts';
import { eachBelow, keeperCall } from './keeper-calls.ts';
import type { ChangeBatch, KeeperTask } from './keeper-task.ts';

const retryMs = 2_000;
/** Two reads for each, within etcd's 128 operations. */
const namesPerCall = 60;

export interface ListNamesOptions {
  readonly service: Service;
  readonly prefix: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The work of one term. Names are bytes in latin1. */
interface Listing {
  readonly term: Term;
  /** What the directory has; undefined until it has been read. */
  listed: Set<string> | undefined;
  /** Names that may have appeared or disappeared. */
  readonly doubtful: Set<string>;
  isWorking: boolean;
}

export class ListNames implements KeeperTask {
  readonly name = 'to list the names of services';
  readonly #options: ListNamesOptions;
  /** Where a key makes its service exist. */
  readonly #places: readonly string[];
  readonly #names: string;
  #listing: Listing | undefined;
  #retry: Timer | undefined;

  constructor(options: ListNamesOptions) {
    const { prefix } = options;
    const bytes = (text: string): string => Buffer.from(text).toString('latin1');
    this.#options = options;
    this.#places = [servicesPrefix(prefix), heldPrefix(undefined, prefix)].map(bytes);
    this.#names = bytes(namesPrefix(prefix));
  }

  begin(term: Term): void {
    this.#listing = { term, listed: undefined, doubtful: new Set(), isWorking: false };
    void this.#work(this.#listing);
  }

  end(): void {
    this.#listing = undefined;
    this.#retry?.cancel();
  }

  async handle({ events, followsGap }: ChangeBatch): Promise<void> {
    const listing = this.#listing;
    if (listing === undefined) return;
    if (followsGap && !listing.isWorking) listing.listed = undefined;
    for (const { type, kv } of events) {
      const key = kv?.key.toString('latin1') ?? '';
      const isPut = type === m.EventEventType.PUT;
      if (key.startsWith(this.#names) && !isPut && listing.listed?.delete(key.slice(this.#names.length))) {
        // Somebody else has deleted it.
        listing.doubtful.add(key.slice(this.#names.length));
      }
      const name = this.#places.map((place) => nameBelow(place, key)).find(Boolean);
      if (name === undefined) continue;
      if (!isPut || listing.isWorking || !listing.listed?.has(name)) listing.doubtful.add(name);
    }
    void this.#work(listing);
  }

  async #work(listing: Listing): Promise<void> {
    if (listing.isWorking) return;
    listing.isWorking = true;
    const { clock, log } = this.#options;
    try {
      listing.listed ??= await this.#compare(listing.doubtful);
      while (listing.doubtful.size > 0 && listing === this.#listing) await this.#update(listing, listing.listed);
      listing.isWorking = false;
    } catch (error) {
      if (listing !== this.#listing) return;
      if (isApiError(error, 'permissionDenied')) {
        log.warn(`the keeper may not write ${this.#names}: hosts with --follow used may miss services`);
        this.end();
        return;
      }
      log.debug(`the keeper of the registry failed ${this.name}; retrying`, { error: messageOf(error) });
      this.#retry = clock.after(
        retryMs,
        () => void this.#work(Object.assign(listing, { isWorking: false, listed: undefined })),
      );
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

  async #update({ doubtful, term }: Listing, listed: Set<string>): Promise<void> {
    const names: string[] = [];
    for (const name of doubtful) {
      doubtful.delete(name);
      if (names.push(name) === namesPerCall) break;
    }
    const success = names.flatMap((name) =>
      this.#places.map((place) => anyKeyBelow(Buffer.from(`${place}${name}/`, 'latin1'))),
    );
    const { responses } = await this.#options.service.txn(m.TxnRequest.create({ success }), keeperCall());
    const writes = names.flatMap((name, index) => {
      const exists = name === '' || responses.slice(2 * index, 2 * index + 2).some(hasKey);
      if (exists === listed.has(name)) return [];
      const key = Buffer.from(this.#names + name, 'latin1');
      if (exists) listed.add(name);
      else listed.delete(name);
      return m.RequestOp.create(
        exists
          ? { requestPut: m.PutRequest.create({ key }) }
          : { requestDeleteRange: m.DeleteRangeRequest.create({ key }) },
      );
    });
    if (writes.length > 0) await term.write(writes);
  }
}

/** `web` for `PLACE` `web/web-1`. */
function nameBelow(place: string, key: string): string | undefined {
  const slash = key.startsWith(place) ? key.indexOf('/', place.length) : -1;
  return slash > place.length ? key.slice(place.length, slash) : undefined;
}
