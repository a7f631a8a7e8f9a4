// Ranges of keys that a partial mirror passes on as they are, each for one topic: nodes, failed
// instances, policies. It keeps their contents, to tell what a new snapshot has deleted.

import type { KeyRange } from '../../common/client/prefix-range.ts';
import type { Mirror } from '../../common/client/watch/mirror.ts';
import { Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { deletion } from '../catalog/silent-instances.ts';
import type { OpenMirror } from './followed-service.ts';

export interface CopiedKeysOptions {
  readonly open: OpenMirror;
  readonly onChange: (events: readonly Event[], range: KeyRange) => void;
  /** Called after the changes of each snapshot. */
  readonly onSnapshot: () => void;
}

interface Copied {
  readonly range: KeyRange;
  readonly mirror: Mirror;
  /** It was read, and is not watched. */
  readonly isOnce: boolean;
  /** By key, in latin1. */
  readonly kvs: Map<string, KeyValue>;
}

export class CopiedKeys {
  readonly #options: CopiedKeysOptions;
  /** By the key of their topic. */
  readonly #topics = new Map<string, Copied[]>();

  constructor(options: CopiedKeysOptions) {
    this.#options = options;
  }

  /** The keys of the topics whose ranges have all been read. */
  topicsRead(): readonly string[] {
    return [...this.#topics.keys()].filter((key) => this.#topics.get(key)!.every(isRead));
  }

  has(topicKey: string): boolean {
    return this.#topics.has(topicKey);
  }

  contents(): readonly KeyValue[] {
    return [...this.#topics.values()].flat().flatMap(({ kvs }) => [...kvs.values()]);
  }

  /** Does nothing if the topic has this range. A watched range takes the place of the others within it. */
  add(topicKey: string, range: KeyRange, isOnce = false): void {
    const { onChange, onSnapshot, open } = this.#options;
    const all = this.#topics.get(topicKey) ?? [];
    if (all.some((copied) => copied.range.key.equals(range.key))) return;
    const kvs = new Map<string, KeyValue>();
    const apply = (events: readonly Event[]): void => {
      for (const { type, kv } of events) {
        if (type === EventEventType.PUT) kvs.set(kv!.key.toString('latin1'), kv!);
        else kvs.delete(kv!.key.toString('latin1'));
      }
      onChange(events, range);
    };
    const mirror = open({
      prefix: range.key,
      range,
      isOnce,
      onChange: apply,
      onSnapshot: (now, revision) => {
        if (!isOnce) this.#takeOver(range, kvs);
        const present = new Set(now.map(({ key }) => key.toString('latin1')));
        const gone = [...kvs].filter(([key]) => !present.has(key));
        apply([...gone.map(([, { key }]) => deletion(key, revision)), ...now.map(putEvent)]);
        onSnapshot();
      },
    });
    this.#topics.set(topicKey, [...all, { range, mirror, isOnce, kvs }]);
  }

  /** Returns the events that take the topic out of the catalog. */
  drop(topicKey: string): readonly Event[] {
    const all = this.#topics.get(topicKey) ?? [];
    this.#topics.delete(topicKey);
    for (const { mirror } of all) mirror.close();
    return all.flatMap(({ kvs }) => [...kvs.values()].map(({ key }) => deletion(key, 0)));
  }

  /** Two watches of one key could deliver its changes out of order. Their topics stay, without ranges. */
  #takeOver({ key, rangeEnd }: KeyRange, kvs: Map<string, KeyValue>): void {
    const isWithin = ({ isOnce, range }: Copied): boolean =>
      range.key.compare(key) >= (isOnce ? 0 : 1) && range.key.compare(rangeEnd) < 0;
    for (const [topicKey, all] of this.#topics) {
      if (!all.some(isWithin)) continue;
      for (const copied of all.filter(isWithin)) {
        copied.mirror.close();
        for (const [name, kv] of copied.kvs) kvs.set(name, kv);
      }
      this.#topics.set(
        topicKey,
        all.filter((copied) => !isWithin(copied)),
      );
    }
  }
}

function isRead({ mirror }: Copied): boolean {
  return mirror.revision > 0;
}

export function oneKey(key: string): KeyRange {
  return { key: Buffer.from(key), rangeEnd: Buffer.from(`${key}\0`) };
}

export function putEvent(kv: KeyValue): Event {
  return Event.create({ type: EventEventType.PUT, kv });
}
