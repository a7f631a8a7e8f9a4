// The record of an instance that is held: its lease has expired, but it still answers. The keeper
// writes it (hold-instances.ts), every reader returns the instance in it. The record belongs to a
// lease that nobody renews, so a hold ends by itself, also if no keeper is left.

import type { Hold } from './instance.ts';
import { registryPrefix } from './keeper-keys.ts';
import { defaultPrefix, instanceKey, servicesPrefix } from './key-layout.ts';

export interface HeldRecord extends Hold {
  /** The value that the instance had when its lease expired. */
  readonly value: string;
  /**
   * That of its lease (lease-record.ts), because an agent takes back only what was its own. Absent
   * in records of older versions.
   */
  readonly holder?: string;
  /** The store revision at which the lease expired. Absent in records of older versions. */
  readonly expiredRevision?: number;
}

/** The prefix of all held instances, or of those of one service. */
export function heldPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = `${registryPrefix(prefix)}held/`;
  return service === undefined ? all : `${all}${service}/`;
}

/** `/rollcall/registry/held/web/host-a~web-1~…` for `/rollcall/services/web/host-a~web-1~…`. */
export function heldKey(service: string, slot: string, prefix: string = defaultPrefix): string {
  return `${heldPrefix(service, prefix)}${slot}`;
}

/** The key of the held record for the key of an instance. */
export function heldKeyOf(key: string, prefix: string = defaultPrefix): string {
  return heldPrefix(undefined, prefix) + key.slice(servicesPrefix(prefix).length);
}

/** The key that the instance had. */
export function keyOfHeld(key: string, prefix: string = defaultPrefix): string | undefined {
  const all = heldPrefix(undefined, prefix);
  const [service, slot, ...more] = key.startsWith(all) ? key.slice(all.length).split('/') : [];
  return service && slot && more.length === 0 ? instanceKey(service, slot, prefix) : undefined;
}

export function formatHeldRecord(record: HeldRecord): string {
  const { sinceMs, untilMs, reason, value, holder, expiredRevision } = record;
  return JSON.stringify({ sinceMs, untilMs, reason, value, holder, expiredRevision });
}

/** Undefined if the value is not a record. */
export function parseHeldRecord(text: Buffer): HeldRecord | undefined {
  try {
    const { expiredRevision, holder, sinceMs, untilMs, reason, value } = JSON.parse(text.toString()) as Partial<
      Record<string, unknown>
    >;
    if (typeof sinceMs !== 'number' || typeof untilMs !== 'number' || typeof value !== 'string') return undefined;
    return {
      sinceMs,
      untilMs,
      value,
      reason: typeof reason === 'string' ? reason : '',
      ...(typeof holder === 'string' ? { holder } : {}),
      ...(typeof expiredRevision === 'number' ? { expiredRevision } : {}),
    };
  } catch {
    return undefined;
  }
}
