// The record of an instance that is held: its lease has expired, but it still answers. The keeper
// writes it (hold-instances.ts), every reader returns the instance in it. The record belongs to a
// lease that nobody renews, so a hold ends by itself, also if no keeper is left.

import type { Hold } from '../instances/instance.ts';
import { allHeldPrefix, defaultPrefix, servicesPrefix } from '../key-kinds.ts';
import { instanceKeyBelow } from '../layouts/key-layout.ts';
import { fieldsOf, parseFields } from '../stored-json.ts';

/** The agent whose lease has expired, as the record of that lease describes it. */
export interface SilentAgent {
  readonly node: string;
  readonly address: string;
  /** Unknown for agents of version 0.2. */
  readonly hostName: string | undefined;
  /** The store revision at which the record of the lease was created. */
  readonly leaseRevision: number;
}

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
  readonly agent?: SilentAgent | undefined;
}

/** The prefix of all held instances, or of those of one service. */
export function heldPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = allHeldPrefix(prefix);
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
  return instanceKeyBelow(heldPrefix(undefined, prefix), key, prefix);
}

export function formatHeldRecord(record: HeldRecord): string {
  const { sinceMs, untilMs, reason, value, holder, expiredRevision, agent } = record;
  return JSON.stringify({ sinceMs, untilMs, reason, value, holder, expiredRevision, agent });
}

/** Undefined if the value is not a record. */
export function parseHeldRecord(text: Buffer): HeldRecord | undefined {
  const { agent, expiredRevision, holder, sinceMs, untilMs, reason, value } = parseFields(text);
  if (typeof sinceMs !== 'number' || typeof untilMs !== 'number' || typeof value !== 'string') return undefined;
  return {
    sinceMs,
    untilMs,
    value,
    reason: typeof reason === 'string' ? reason : '',
    ...(typeof holder === 'string' ? { holder } : {}),
    ...(typeof expiredRevision === 'number' ? { expiredRevision } : {}),
    ...agentField(agent),
  };
}

function agentField(value: unknown): Pick<HeldRecord, 'agent'> {
  const { node, address, hostName, leaseRevision } = fieldsOf(value);
  if (typeof node !== 'string' || typeof address !== 'string' || typeof leaseRevision !== 'number') return {};
  return { agent: { node, address, hostName: typeof hostName === 'string' ? hostName : undefined, leaseRevision } };
}
