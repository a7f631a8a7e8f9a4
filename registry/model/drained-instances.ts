// The instances that somebody has drained (`service drain`), by marks of their own. An agent writes
// the records of its instances again whenever it likes, so a status in the record would not last.
// A mark stays until it is taken back, or until the instance is deregistered.

import type { Instance } from './instance.ts';
import { allDrainedPrefix, defaultPrefix } from './key-kinds.ts';
import { instanceKey } from './key-layout.ts';

/** `/rollcall/registry/drained/`, or with a service the prefix of its marks. */
export function drainedPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = allDrainedPrefix(prefix);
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

/** A mark that everybody has forgotten ends after 30 days. */
export const drainedTtlSeconds = 30 * 86_400;

/**
 * The value of a mark: when it was set, in ms since the epoch, and over which time its readers
 * spread their confirmations.
 */
export function formatDrainedMark(sinceMs: number, spreadMs = 0): string {
  return JSON.stringify({ since: sinceMs, ...(spreadMs > 0 && { spreadMs }) });
}

/** 0 for the marks of releases before 0.3. */
export function spreadOfMark(value: Buffer | undefined): number {
  return Number(/"spreadMs":(\d{1,9})/.exec(value?.toString() ?? '')?.[1] ?? 0);
}

export function drained(instance: Instance, value: Buffer): Instance {
  const since = Number(/"since":(\d{1,15})/.exec(value.toString())?.[1] ?? Number.NaN);
  return { ...instance, status: 'draining', ...(Number.isNaN(since) ? {} : { since }) };
}
