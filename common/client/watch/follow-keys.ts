// Keeps the parsed values of the keys below one prefix, or of one key, in a map. mirror.ts decides
// when the keys are read again; it also serves those who need the events themselves.

import { silentLogger } from '../../log.ts';
import { EventEventType, type KeyValue } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { createMirror, type Mirror, type MirrorOptions } from './mirror.ts';

export interface FollowKeysOptions<T>
  extends Pick<
    MirrorOptions,
    'clock' | 'random' | 'metadata' | 'silenceMs' | 'stream' | 'onConnection' | 'deniedPauseMs'
  > {
  readonly service: Service;
  readonly prefix: string | Buffer;
  /** Follows only the key that equals the prefix. Its name is empty. */
  readonly isOneKey?: boolean;
  /** `name` is the rest of the key. Undefined leaves the key out of the map. */
  readonly parse: (kv: KeyValue, name: string) => T | undefined;
  /** Called with the names that were set or removed; with undefined after all were read. */
  readonly onChange?: (names: readonly string[] | undefined) => void;
}

export interface FollowedKeys<T> extends Mirror {
  /** By name. Empty until `revision` is above 0; while the cluster is away, the last known values. */
  readonly values: ReadonlyMap<string, T>;
}

/** Starts at once. */
export function followKeys<T>(options: FollowKeysOptions<T>): FollowedKeys<T> {
  const { isOneKey, onChange, parse, service } = options;
  const prefix = Buffer.from(options.prefix);
  const values = new Map<string, T>();
  /** Returns the name if the map has or had it. */
  const take = (kv: KeyValue, exists: boolean): readonly string[] => {
    const name = kv.key.toString('utf8', prefix.length);
    const value = exists ? parse(kv, name) : undefined;
    if (value === undefined) return values.delete(name) ? [name] : [];
    values.set(name, value);
    return [name];
  };
  const mirror = createMirror(service, {
    ...options,
    log: silentLogger,
    range: isOneKey ? { key: prefix, rangeEnd: Buffer.alloc(0) } : undefined,
    onSnapshot: (kvs) => {
      values.clear();
      for (const kv of kvs) take(kv, true);
      onChange?.(undefined);
    },
    onChange: (events) => {
      const names = events.flatMap(({ kv, type }) => take(kv!, type === EventEventType.PUT));
      if (names.length > 0) onChange?.(names);
    },
  });
  return Object.assign(mirror, { values });
}
