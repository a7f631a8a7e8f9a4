// A session of Consul: what a client asks for, how it is stored, and how long its lease lives.

import { otherScope } from '../../common/consul/json-fields.ts';
import { formatDuration, parseDuration } from '../../common/runtime/units.ts';
import type { StoredRow } from '../../registry/kv/kv-reads.ts';
import { agentSessionTtlMs, endlessTtlMs } from '../../registry/kv/node-sessions.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { LockHolder } from '../../registry/records/kv/kv-entry.ts';
import { type SessionSettings, sessionRecords } from '../../registry/records/kv/kv-records.ts';

export { agentSessionTtlMs };

/** The check that every node with an agent has in Consul: the agent lives. */
export const nodeCheck = 'serfHealth';

export interface Session extends SessionSettings {
  readonly id: string;
  readonly lease: bigint;
  /** The revision at which it was created. */
  readonly createIndex: number;
}

const ttlMsMin = 10_000;
const ttlMsMax = 86_400_000;
const delayMsDefault = 15_000;
/** Consul accepts longer delays and ends them after this time. */
const delayMsMax = 60_000;
const nameCharsMax = 1024;
const checksMax = 64;
/** No session ends with its host sooner after that has fallen silent, so its holder has stopped. */
export const hostSilenceMs = 18_000;

/** `problem` names the field. */
export type ReadSettings = { readonly settings: SessionSettings } | { readonly problem: string };

/**
 * Reads the body of a request. As in Consul, names of fields ignore case, and unknown fields are
 * ignored.
 */
export function readSettings(body: unknown, node: string): ReadSettings {
  if (body === undefined || body === null) return { settings: settingsOf(new Map(), node) };
  if (typeof body !== 'object' || Array.isArray(body)) return { problem: 'expected an object' };
  const fields = new Map(Object.entries(body).map(([name, value]) => [name.toLowerCase(), value]));
  // No list of checks means the default, null means none.
  for (const [name, value] of fields) if (value === null && !name.endsWith('checks')) fields.delete(name);
  try {
    return { settings: settingsOf(fields, node) };
  } catch (error) {
    if (error instanceof FieldError) return { problem: error.message };
    throw error;
  }
}

class FieldError extends Error {}

function settingsOf(fields: ReadonlyMap<string, unknown>, ownNode: string): SessionSettings {
  const text = (name: string): string => {
    const value = fields.get(name.toLowerCase()) ?? '';
    if (typeof value !== 'string' || value.length > nameCharsMax) {
      throw new FieldError(`${name}: expected text of at most ${nameCharsMax} characters`);
    }
    return value;
  };
  refuseScope(fields);
  const behavior = text('Behavior') || 'release';
  if (behavior !== 'release' && behavior !== 'delete') throw new FieldError('Behavior: expected release or delete');
  const nodeChecks = [...listIn(fields, 'NodeChecks'), ...listIn(fields, 'Checks')];
  const isChosen = fields.has('nodechecks') || fields.has('checks');
  return {
    name: text('Name'),
    node: text('Node') || ownNode,
    ttlMs: ttlOf(text('TTL')),
    ...(text('TTL') === '' ? {} : { ttl: text('TTL') }),
    behavior,
    delayMs: delayOf(fields.get('lockdelay')),
    nodeChecks: isChosen ? [...new Set(nodeChecks)] : [nodeCheck],
    serviceChecks: listIn(fields, 'ServiceChecks'),
  };
}

function ttlOf(text: string): number {
  const ttlMs = text === '' ? 0 : parseDuration(text);
  if (ttlMs === 0) return 0;
  if (ttlMs !== undefined && ttlMs >= ttlMsMin && ttlMs <= ttlMsMax) return ttlMs;
  throw new FieldError(`TTL: expected a duration from 10s to 24h, got ${JSON.stringify(text.slice(0, 100))}`);
}

/** Text has a unit. Small numbers are seconds, large ones nanoseconds. */
function delayOf(value: unknown): number {
  if (value === undefined) return delayMsDefault;
  const isNumber = typeof value === 'number' || typeof value === 'bigint';
  const delayMs = isNumber
    ? Number(value) * (Number(value) < 1000 ? 1000 : 1e-6)
    : parseDuration(typeof value === 'string' ? value : '');
  if (delayMs !== undefined && delayMs >= 0 && delayMs <= ttlMsMax) return delayMs;
  throw new FieldError('LockDelay: expected a duration such as 15s');
}

/** Checks are ids, or objects with an `ID`. */
function listIn(fields: ReadonlyMap<string, unknown>, name: string): readonly string[] {
  const list = fields.get(name.toLowerCase()) ?? [];
  const ids = Array.isArray(list) ? list.map((each) => (typeof each === 'string' ? each : idIn(each))) : [undefined];
  if (ids.length > checksMax || ids.some((id) => id === undefined || id === '' || id.length > nameCharsMax)) {
    throw new FieldError(`${name}: expected a list of at most ${checksMax} ids of checks`);
  }
  return ids as readonly string[];
}

function idIn(value: unknown): string | undefined {
  const fields = new Map(Object.entries(value ?? {}).map(([name, each]) => [name.toLowerCase(), each]));
  refuseScope(fields);
  const id = fields.get('id');
  return typeof id === 'string' ? id : undefined;
}

function refuseScope(fields: ReadonlyMap<string, unknown>): void {
  const scope = otherScope((name) => fields.get(name));
  if (scope !== undefined) throw new FieldError(`there is only the ${scope} "default"`);
}

/** Whether the agent of its node keeps it alive, because no client does. */
export function isKeptByAgent({ isAgentless, nodeChecks, serviceChecks, ttlMs }: SessionSettings): boolean {
  return ttlMs === 0 && nodeChecks.length + serviceChecks.length > 0 && isAgentless !== true;
}

/** The checks that end the session, without that of the node itself. */
export function boundChecks({ nodeChecks, serviceChecks }: SessionSettings): readonly string[] {
  return [...nodeChecks.filter((check) => check !== nodeCheck), ...serviceChecks];
}

/** Why the session cannot be: its node, or one of its checks. `found`: the checks of the node, if it exists. */
export function checkProblem(
  found: ReadonlyMap<string, CheckStatus> | undefined,
  session: SessionSettings,
): string | undefined {
  if (found === undefined) return `Node: there is no node ${JSON.stringify(session.node)}`;
  for (const id of boundChecks(session)) {
    const status = found.get(id);
    if (status === undefined) return `Checks: the node has no check ${JSON.stringify(id)}`;
    if (status === 'critical') return `Checks: the check ${JSON.stringify(id)} is critical`;
  }
  return undefined;
}

/** A host renews its lease after a third of the TTL, so it has been silent for the rest when it is listed as failed. */
export function endsWithNodeMs(leaseTtlMs: number): number {
  return Math.max(0, hostSilenceMs - Math.floor((2 * leaseTtlMs) / 3));
}

/** For how long its host may be listed as failed; undefined if that does not end it. The checks go with their host. */
export function endsWithFailedNodeMs(session: SessionSettings): number | undefined {
  return session.endsWithNodeMs ?? (session.ttlMs > 0 && boundChecks(session).length > 0 ? hostSilenceMs : undefined);
}

/** As in Consul, a session ends after twice its TTL, so that a renewal may come late. */
export function leaseTtlMs(settings: SessionSettings): number {
  if (settings.ttlMs > 0) return 2 * settings.ttlMs;
  return isKeptByAgent(settings) ? agentSessionTtlMs : endlessTtlMs;
}

export function holderOf({ id, behavior, delayMs }: Session): LockHolder {
  return { session: id, behavior, delayMs: Math.min(delayMs, delayMsMax) };
}

/** Only agents write sessions. */
export function readSession({ key, value, createRevision, lease }: StoredRow): Session {
  const settings = sessionRecords.parse(value);
  return { ...settings, id: key.slice(key.lastIndexOf('/') + 1), lease, createIndex: createRevision };
}

/** In Consul's format. */
export function consulSession(session: Session): Record<string, unknown> {
  const { behavior, createIndex, delayMs, id, name, node, nodeChecks, serviceChecks, ttlMs } = session;
  const { ttl = ttlMs === 0 ? '' : formatDuration(ttlMs) } = session;
  return {
    ID: id,
    Name: name,
    Node: node,
    LockDelay: Math.round(delayMs * 1e6),
    Behavior: behavior,
    TTL: ttl,
    NodeChecks: nodeChecks,
    ServiceChecks: serviceChecks.length === 0 ? null : serviceChecks.map((check) => ({ ID: check, Namespace: '' })),
    CreateIndex: createIndex,
    ModifyIndex: createIndex,
  };
}
