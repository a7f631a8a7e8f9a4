// The instances that somebody has drained (`service drain`), by marks of their own. An agent writes
// the records of its instances again whenever it likes, so a status in the record would not last.
// A mark stays until it is taken back, or until the instance is deregistered.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Instance } from './instance.ts';
import { registryPrefix } from './keeper-keys.ts';
import { defaultPrefix, instanceKey, type Reading } from './key-layout.ts';

/** `/rollcall/registry/drained/`, or with a service the prefix of its marks. */
export function drainedPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = `${registryPrefix(prefix)}drained/`;
  return service === undefined ? all : `${all}${service}/`;
}

/** The mark of `/rollcall/services/web/host-a~web-1~…` is `…/drained/web/host-a~web-1~…`. */
export function drainedKey(service: string, slot: string, prefix: string = defaultPrefix): string {
  return `${drainedPrefix(service, prefix)}${slot}`;
}

/** The key of the instance; undefined if `key` is not a mark. */
export function keyOfDrained(key: string, prefix: string = defaultPrefix): string | undefined {
  const all = drainedPrefix(undefined, prefix);
  const [service, slot, ...more] = key.startsWith(all) ? key.slice(all.length).split('/') : [];
  return service && slot && more.length === 0 ? instanceKey(service, slot, prefix) : undefined;
}

/** Followed by the name of a node. Such a mark drains whatever runs there, until it is taken back. */
export function drainedNodesPrefix(prefix: string = defaultPrefix): string {
  return `${registryPrefix(prefix)}drained-nodes/`;
}

/** A mark that everybody has forgotten ends after 30 days. */
export const drainedTtlSeconds = 30 * 86_400;

/** The value of a mark: when it was set, in ms since the epoch. */
export function formatDrainedMark(sinceMs: number): string {
  return JSON.stringify({ since: sinceMs });
}

export function drained(instance: Instance, value: Buffer): Instance {
  const since = Number(/"since":(\d{1,15})/.exec(value.toString())?.[1] ?? Number.NaN);
  return { ...instance, status: 'draining', ...(Number.isNaN(since) ? {} : { since }) };
}

interface Drain {
  readonly value: Buffer;
  /** As it is registered; undefined if it is not. */
  instance: Instance | undefined;
}

/** The marks that the catalog knows. */
export class DrainedInstances {
  readonly #prefix: string;
  readonly #marks: Buffer;
  /** By the key of the instance, in latin1. */
  readonly #drains = new Map<string, Drain>();
  /** Increases when a mark is set or taken back. */
  version = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#marks = prefixRange(drainedPrefix(undefined, prefix)).key;
  }

  isMark(key: Buffer): boolean {
    return key.length > this.#marks.length && this.#marks.compare(key, 0, this.#marks.length) === 0;
  }

  /** Undefined if the key names no instance. `value`: undefined if the mark was deleted. */
  change(
    key: Buffer,
    value: Buffer | undefined,
    known: (key: string) => Instance | undefined,
  ): { readonly key: Buffer; readonly instance: Instance | undefined } | undefined {
    const name = keyOfDrained(key.toString(), this.#prefix);
    if (name === undefined) return undefined;
    this.version++;
    const octets = Buffer.from(name);
    const text = octets.toString('latin1');
    const before = this.#drains.get(text);
    const instance = before === undefined ? known(text) : before.instance;
    if (value === undefined) this.#drains.delete(text);
    else this.#drains.set(text, { value, instance });
    return { key: octets, instance };
  }

  /** What the catalog stores for a key; `undefined` means that the key was deleted. */
  seen(key: string, reading: Reading | undefined): Reading | undefined {
    const drain = this.#drains.size === 0 ? undefined : this.#drains.get(key);
    if (drain === undefined) return reading;
    drain.instance = reading?.kind === 'instance' ? reading.instance : undefined;
    if (drain.instance === undefined) return reading;
    return { kind: 'instance', instance: drained(drain.instance, drain.value) };
  }

  clear(): void {
    this.#drains.clear();
  }
}
