// Puts the records whose tags clients may change in the cluster (`EnableTagOverride`). A put never
// overwrites a version that this process has not seen: the owner of the records reads that first,
// and says what to write instead. The records are watched, so that the owner learns of a change
// before a crash or a stop could lose it. A record that has expired took its tags with it, so the
// owner then gets them from the key that outlives the lease (records/leases/tag-override.ts).

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { WatchStream, type WatchStreamOptions } from '../../common/client/watch/watch-stream.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, remove } from '../../common/wire/api/txn.ts';
import { type TagOverride, tagOverrideKey, tagOverrideRecords } from '../records/leases/tag-override.ts';
import type { DesiredRecord } from './desired-record.ts';
import { type PutOutcome, putIf, readKeys, type StoredKey } from './record-calls.ts';

/** After these, the registrar tries again with its back-off. */
const attemptsMax = 5;
const callTimeoutMs = 5_000;

/** Both methods return the record to write now; undefined if the wanted one stays. */
export interface TagOwner {
  adoptTags(key: string, stored: StoredKey): DesiredRecord | undefined;
  adoptOverride(key: string, override: TagOverride): DesiredRecord | undefined;
}

export interface SharedRecordsOptions extends Pick<WatchStreamOptions, 'clock' | 'random'> {
  readonly service: Service;
  readonly tagOwner?: TagOwner;
  /** Somebody else may have written a record. */
  readonly onChanged: () => void;
}

export class SharedRecords {
  readonly #options: SharedRecordsOptions;
  readonly #stream: WatchStream;
  /** By key: the revision that this process has read or written last. */
  readonly #seen = new Map<string, number>();
  readonly #watchers = new Map<string, Watcher>();
  #isClosed = false;

  constructor(options: SharedRecordsOptions) {
    const { clock, random, service } = options;
    this.#options = options;
    this.#stream = new WatchStream(service, { clock, random });
  }

  has(key: string): boolean {
    return this.#seen.has(key);
  }

  forget(key: string): void {
    this.#seen.delete(key);
    this.#watchers.get(key)?.close();
    this.#watchers.delete(key);
  }

  close(): void {
    this.#isClosed = true;
    for (const watcher of this.#watchers.values()) watcher.close();
  }

  /** Resolves with the record that was written. */
  async put(key: string, wanted: DesiredRecord, leaseId: bigint): Promise<PutOutcome & { record: DesiredRecord }> {
    const { service, tagOwner } = this.#options;
    const overrideKey = tagOverrideKey(key);
    let record = wanted;
    const exhausted = (): Error => new Error(`others change ${key} all the time`);
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const overrides = tagOwner && (await readKeys(service, [overrideKey]).catch(unlessDenied));
      const [seen, override] = [this.#seen.get(key) ?? 0, overrides?.get(overrideKey)];
      const conditions = [isUnchanged(key, seen)];
      if (overrides !== undefined) conditions.push(isUnchanged(overrideKey, override?.modRevision ?? 0));
      // While there is a record, it has the latest tags.
      const tags = seen === 0 && override ? tagOverrideRecords.parse(override.value) : undefined;
      record = (tags && tagOwner?.adoptOverride(key, tags)) ?? record;
      const outcome = await putIf(service, { key, value: record.value, leaseId }, ...conditions);
      if (outcome !== undefined) {
        this.#seen.set(key, outcome.modRevision);
        if (!this.#watchers.has(key)) this.watch(key, outcome.modRevision + 1, this.#options.onChanged);
        if (override !== undefined) await this.#delete(overrideKey, override.modRevision).catch(unlessDenied);
        return { ...outcome, record };
      }
      const stored = (await readKeys(service, [key])).get(key);
      record = (stored && tagOwner?.adoptTags(key, stored)) ?? record;
      this.#seen.set(key, stored?.modRevision ?? 0);
      return undefined;
    });
  }

  async #delete(key: string, modRevision: number): Promise<void> {
    const request = TxnRequest.create({ compare: [isUnchanged(key, modRevision)], success: [remove(key)] });
    await this.#options.service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  }

  /** Reports the writes of this key that this process has not seen, until `forget`. */
  watch(key: string, startRevision: number, onChanged: () => void): void {
    if (this.#isClosed) return;
    const { clock, random, service } = this.#options;
    const watcher = createWatcher(service, {
      clock,
      random,
      stream: this.#stream,
      key: Buffer.from(key),
      startRevision,
      onEvents: (_events, revision) => {
        if (revision > (this.#seen.get(key) ?? 0)) onChanged();
      },
      onCompacted: () => {
        this.watch(key, 0, onChanged);
        onChanged();
      },
      // The periodic audit still finds a change, and the next put tries again.
      onRefused: () => this.#watchers.delete(key),
    });
    this.#watchers.set(key, watcher);
  }
}

/** A user without the permission for overrides must still register its instances. */
function unlessDenied(error: unknown): undefined {
  if (!isDenied(error)) throw error;
}
