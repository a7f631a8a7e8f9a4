// What the keeper says about services, as far as a partial reader needs it. It watches the keeper's
// key, and the record of each label in use (registry/records/keeper/service-labels.ts). It reads the hashes of all labels
// only while unknown names are too many to look up, or if it serves as a fallback. It follows the list
// of all names only if nobody writes labels: before the first keeper.

import type { Mirror } from '../../common/client/watch/mirror.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { decisionMaxMs } from '../catalog/may-be-held.ts';
import { indexedKey, isCatchingUp, keeperRecord } from '../records/keeper/keeper-keys.ts';
import {
  bucketHas,
  hashOfLabel,
  type LabelRecord,
  labelHashRecords,
  labelRecords,
  serviceNameRecords,
} from '../records/keeper/service-labels.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { oneKey } from './copied-keys.ts';
import type { OpenMirror } from './followed-service.ts';

/** The hashes are followed for this long after their last use. */
const hashesLingerMs = 15 * 60_000;

export interface ServiceDirectoryOptions {
  readonly prefix: string;
  readonly clock: Clock;
  readonly open: OpenMirror;
  /** Enough is known to follow services, or the names of any label may have changed. */
  readonly onReady: () => void;
  /** The names of a label have been read, or have changed. `removed`: those that it no longer has. */
  readonly onNames: (label: string, removed: readonly string[]) => void;
  readonly onRecord: (label: string, record: LabelRecord) => void;
  readonly onHashes: () => void;
}

interface WatchedLabel {
  readonly mirror: Mirror;
  /** Undefined until they are known. */
  names: readonly string[] | undefined;
  record?: LabelRecord;
}

export class ServiceDirectory {
  readonly #options: ServiceDirectoryOptions;
  /** The keeper's key and the marks of complete indexes; undefined until they have been read. */
  #keeperKeys: Map<string, Buffer> | undefined;
  /** Undefined while there is a keeper. */
  #unkeptSinceMs: number | undefined;
  readonly #labels = new Map<string, WatchedLabel>();
  /** By label; the empty name says that the list is complete. */
  #allNames: { readonly mirror: Mirror; readonly byLabel: Map<string, readonly string[]> } | undefined;
  #hashes: { readonly mirror: Mirror; readonly buckets: Map<string, string>; usedAtMs: number } | undefined;

  constructor(options: ServiceDirectoryOptions) {
    this.#options = options;
    this.#unkeptSinceMs = options.clock.monotonicMs();
  }

  get isReady(): boolean {
    return this.#keeperKeys !== undefined && (this.#allNames?.mirror.revision ?? 1) > 0;
  }

  get keeper(): 'none' | 'catching up' | 'current' {
    const value = this.#keeperKeys?.get(keeperRecord.under(this.#options.prefix).key());
    return value === undefined ? 'none' : isCatchingUp(value) ? 'catching up' : 'current';
  }

  /** There is a keeper that writes labels and addresses. */
  get isIndexing(): boolean {
    return this.#keeperKeys?.has(keeperRecord.under(this.#options.prefix).key()) === true;
  }

  /** Whether a name that is not listed is no service, or only just became one. */
  get hasAll(): boolean {
    return this.#isComplete && this.#unkeptSinceMs === undefined;
  }

  /** Nobody keeps the lists. A change of keeper is over sooner. */
  get isUnkept(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    return !this.#isComplete || nowMs - (this.#unkeptSinceMs ?? nowMs) > decisionMaxMs;
  }

  /** Whether a keeper has written this index completely, and no older one has taken over since. */
  has(index: 'labels' | 'addresses'): boolean {
    const isMarked = this.#keeperKeys?.has(indexedKey(index, this.#options.prefix)) === true;
    return isMarked;
  }

  /** Undefined if they are not known. The empty label has the empty name if the lists are complete. */
  namesOf(label: string): readonly string[] | undefined {
    if (label === '') return this.#isComplete ? [''] : [];
    return this.#allNames === undefined ? this.#labels.get(label)?.names : (this.#allNames.byLabel.get(label) ?? []);
  }

  recordOf(label: string): LabelRecord | undefined {
    return this.#labels.get(label)?.record;
  }

  /** False if no service has this label. Undefined while the hashes are being read, which this starts. */
  mayExist(label: string): boolean | undefined {
    if (this.#allNames !== undefined) return this.#allNames.byLabel.has(label);
    this.#hashes ??= this.#followHashes();
    this.#hashes.usedAtMs = Math.max(this.#hashes.usedAtMs, this.#options.clock.monotonicMs());
    if (this.#hashes.mirror.revision === 0) return undefined;
    const { bucket, hash } = hashOfLabel(label);
    return bucketHas(this.#hashes.buckets.get(bucket) ?? '', hash);
  }

  /** From now on, `mayExist` has an answer also during an outage. */
  keepHashes(): void {
    this.#hashes ??= this.#followHashes();
    this.#hashes.usedAtMs = Number.POSITIVE_INFINITY;
  }

  /** Takes the changes of the keeper's key and of the marks. Call it also for an empty snapshot. */
  see(events: readonly Event[]): void {
    const { clock, onReady } = this.#options;
    const [wasReady, hadLabels] = [this.isReady, this.has('labels')];
    this.#keeperKeys ??= new Map();
    for (const { type, kv } of events) {
      if (type === EventEventType.PUT) this.#keeperKeys.set(kv!.key.toString(), kv!.value);
      else this.#keeperKeys.delete(kv!.key.toString());
    }
    this.#unkeptSinceMs = this.keeper === 'none' ? (this.#unkeptSinceMs ?? clock.monotonicMs()) : undefined;
    if (!this.has('labels')) {
      this.#allNames ??= this.#followAllNames();
    } else if (this.keeper === 'current') {
      this.#allNames?.mirror.close();
      this.#allNames = undefined;
    }
    if (this.isReady && (!wasReady || hadLabels !== this.has('labels'))) onReady();
  }

  /** `names`: what a read has just found, which spares the wait for another. */
  follow(label: string, names?: readonly string[]): void {
    if (this.#labels.has(label)) return;
    const { onNames, onRecord, open, prefix } = this.#options;
    const take = (kv: KeyValue | undefined, removedAt = 0): void => {
      const before = watched.names ?? [];
      // A label is removed only when nothing of its services is left.
      const record = (kv && labelRecords.parse(kv.value)) ?? { names: [], decided: removedAt, deleted: removedAt };
      watched.names = record.names;
      watched.record = record;
      onRecord(label, record);
      onNames(label, this.#allNames === undefined ? before.filter((name) => !record.names.includes(name)) : []);
    };
    const mirror = open({
      prefix: '',
      range: oneKey(labelRecords.under(prefix).key(label)),
      onSnapshot: ([kv]) => take(kv),
      onChange: (events) => {
        for (const { type, kv } of events) take(type === EventEventType.PUT ? kv : undefined, kv!.modRevision);
      },
    });
    const watched: WatchedLabel = { mirror, names };
    this.#labels.set(label, watched);
  }

  unfollow(label: string): void {
    this.#labels.get(label)?.mirror.close();
    this.#labels.delete(label);
  }

  /** Call this now and then. */
  sweep(): void {
    if (this.#hashes === undefined || this.#options.clock.monotonicMs() < this.#hashes.usedAtMs + hashesLingerMs)
      return;
    this.#hashes.mirror.close();
    this.#hashes = undefined;
  }

  get #isComplete(): boolean {
    return this.#allNames === undefined ? this.has('labels') : this.#allNames.byLabel.has('');
  }

  #followHashes(): { readonly mirror: Mirror; readonly buckets: Map<string, string>; usedAtMs: number } {
    const { onHashes, open } = this.#options;
    const prefix = labelHashRecords.under(this.#options.prefix).prefix;
    const buckets = new Map<string, string>();
    // A deletion has an empty value.
    const set = ({ key, value }: KeyValue): void =>
      void buckets.set(key.toString().slice(prefix.length), value.toString());
    const mirror = open({
      prefix,
      onSnapshot: (kvs) => {
        buckets.clear();
        kvs.forEach(set);
        onHashes();
      },
      onChange: (events) => {
        for (const { kv } of events) set(kv!);
      },
    });
    return { mirror, buckets, usedAtMs: 0 };
  }

  #followAllNames(): { readonly mirror: Mirror; readonly byLabel: Map<string, readonly string[]> } {
    const { onNames, onReady, open } = this.#options;
    const range = serviceNameRecords.under(this.#options.prefix).range;
    const byLabel = new Map<string, readonly string[]>();
    const nameOf = ({ key }: KeyValue): string => key.toString('utf8', range.key.length);
    const mirror = open({
      prefix: range.key,
      onSnapshot: (kvs) => {
        byLabel.clear();
        for (const kv of kvs) setName(byLabel, nameOf(kv), true);
        onReady();
      },
      onChange: (events) => {
        for (const { type, kv } of events) {
          const [name, isListed] = [nameOf(kv!), type === EventEventType.PUT];
          setName(byLabel, name, isListed);
          if (name !== '') onNames(labelOfService(name), isListed ? [] : [name]);
        }
      },
    });
    return { mirror, byLabel };
  }
}

export function setName(byLabel: Map<string, readonly string[]>, name: string, isPresent: boolean): void {
  const label = name === '' ? '' : labelOfService(name);
  const others = (byLabel.get(label) ?? []).filter((other) => other !== name);
  if (isPresent || others.length > 0) byLabel.set(label, isPresent ? [...others, name] : others);
  else byLabel.delete(label);
}
