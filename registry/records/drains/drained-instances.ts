// The instances that somebody has drained (`service drain`), by marks of their own. An agent writes
// the records of its instances again whenever it likes, so a status in the record would not last.
// A mark belongs to a process: ../../DESIGN.md has the rules by which it covers more than one key.
//
// Worked example: the mark `drained/db/consul.sync~host-a:db~…` has the process `host-a/db`. It covers
// the copy that a bridge has imported, and also `services/db/host-a~db~…` when that host has moved.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { declareRecord, defaultPrefix } from '../declaration.ts';
import type { Instance } from '../instances/instance.ts';
import { idOfSlot, nodeOfSlot } from '../layouts/instance-slot.ts';
import { instanceKeyBelow, parseKey } from '../layouts/key-layout.ts';
import { untilDeleted, withLease } from '../lifetimes.ts';
import { labelOfService } from '../names/dns-label.ts';
import { isSyncNode } from '../names/node-name.ts';

const drainSchema = v.object({
  /** When the drain began, in wall-clock ms. */
  since: field.optionalNumber,
  /** The time over which readers spread their confirmations. Releases before 0.3 do not write it. */
  spreadMs: field.optionalCount,
  /** See `processOf`. */
  process: field.optionalString,
  /** `node` if the drain of its node has set it, otherwise `instance`. Releases before 0.8 do not say. */
  scope: field.optionalString,
});

/** The drain marker of an instance. */
export const drainRecords = declareRecord({
  key: 'registry/drained/SERVICE/NODE~ID~MARK',
  description:
    'the mark of a drained instance, with its `process`, and the `scope` `node` if `node drain` has set it; with more than 100 readers, `spreadMs` is the time over which they spread their confirmations',
  writers: ['agent', 'sync', 'operator'],
  lifetime: {
    ...withLease,
    text: 'when you undo the drain or remove the instance, or when the instance has been absent for 30 days',
  },
  schema: drainSchema,
  unreadable: 'empty',
});

/** The drain marker of a node. */
export const nodeDrainRecords = declareRecord({
  key: 'registry/drained-nodes/NODE',
  description: 'the mark of a drained node, which stays until the drain is taken back',
  writers: ['agent', 'operator'],
  lifetime: untilDeleted,
  schema: drainSchema,
  unreadable: 'empty',
});

/** `/rollcall/registry/drained/`, or with a service the prefix of its marks. */
export function drainedPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = drainRecords.under(prefix).prefix;
  return service === undefined ? all : `${all}${service}/`;
}

/** The mark of `/rollcall/services/web/host-a~web-1~…` is `…/drained/web/host-a~web-1~…`. */
export function drainedKey(service: string, slot: string, prefix: string = defaultPrefix): string {
  return `${drainedPrefix(service, prefix)}${slot}`;
}

/** The key of the instance; undefined if `key` is not a mark. */
export function keyOfDrained(key: string, prefix: string = defaultPrefix): string | undefined {
  return instanceKeyBelow(drainedPrefix(undefined, prefix), key, prefix);
}

/** The keeper renews the lease of a mark while its instance is there, so this is the longest absence. */
export const drainedTtlSeconds = 30 * 86_400;

type Identity = Pick<Instance, 'id' | 'node' | 'sourceNode'>;

/** The name under which both registries know the process of an instance. Consul ignores case. */
export function processOf({ id, node, sourceNode = node }: Identity): string {
  return `${sourceNode}/${id}`.toLowerCase();
}

/** Equals `processOf`, unless the id is long or has a slash. Undefined for a slot without a node. */
export function processOfSlot(slot: string): string | undefined {
  const [node, id] = [nodeOfSlot(slot), idOfSlot(slot)];
  return node && (isImportedSlot(slot) ? id.replace(':', '/').toLowerCase() : processOf({ node, id }));
}

function isImportedSlot(slot: string): boolean {
  return isSyncNode(nodeOfSlot(slot) ?? '') && idOfSlot(slot).includes(':');
}

/** Whether the drain of this node concerns it. Consul may spell the name of a host differently. */
export function runsOn({ node, sourceNode }: Pick<Instance, 'node' | 'sourceNode'>, name: string): boolean {
  return node === name || sourceNode?.toLowerCase() === name.toLowerCase();
}

/** Leaves out each copy from Consul whose process is also registered here. */
export function withoutTwins(instances: readonly Instance[]): readonly Instance[] {
  const nameOf = (instance: Instance): string => `${labelOfService(instance.service)} ${processOf(instance)}`;
  const own = new Set(instances.filter(({ sourceNode }) => sourceNode === undefined).map(nameOf));
  return instances.filter((instance) => instance.sourceNode === undefined || !own.has(nameOf(instance)));
}

export interface DrainMark {
  readonly service: string;
  readonly slot: string;
  readonly process: string | undefined;
  /** It was set for a copy of an instance of Consul. */
  readonly isOfImport: boolean;
  readonly value: Buffer;
  readonly modRevision: number;
  readonly lease: bigint;
}

/** Undefined if the key is not that of a mark. */
export function parseMark(
  {
    key,
    lease = 0n,
    modRevision,
    value,
  }: Pick<KeyValue, 'key' | 'value' | 'modRevision'> & { readonly lease?: bigint },
  prefix?: string,
): DrainMark | undefined {
  const place = parseKey(keyOfDrained(key.toString(), prefix) ?? '', prefix);
  if (place.kind !== 'instance') return undefined;
  const { service, id: slot } = place;
  const [ofSlot, { process }] = [processOfSlot(slot), drainRecords.parse(value)];
  // A host may write its own marks, and must not drain another host with them.
  const isBelieved = process !== undefined && process.split('/')[0] === ofSlot?.split('/')[0];
  return {
    service,
    slot,
    process: isBelieved ? process : ofSlot,
    isOfImport: isImportedSlot(slot),
    value,
    modRevision,
    lease,
  };
}

/** Two instances of one host may share an id, so a mark covers another key only across the bridge. */
export function covers(mark: DrainMark, instance: Identity & Pick<Instance, 'service' | 'slot'>): boolean {
  if (mark.slot === instance.slot && mark.service === instance.service) return true;
  const isAcross = mark.isOfImport || instance.sourceNode !== undefined;
  return (
    isAcross &&
    mark.process === processOf(instance) &&
    labelOfService(mark.service) === labelOfService(instance.service)
  );
}

/** The marks that end with the drain of an instance: also those of keys that its process has had before. */
export function marksToUndo(
  marks: readonly DrainMark[],
  instance: Parameters<typeof covers>[1],
  slots: ReadonlySet<string>,
): readonly DrainMark[] {
  return marks.filter(
    (mark) => covers(mark, instance) || (mark.process === processOf(instance) && !slots.has(mark.slot)),
  );
}

export type DrainScope = 'instance' | 'node';

/**
 * Whether the mark ends with the drain of its node, whose mark has the value `ofNode`. Releases before 0.8 wrote the
 * marks of all instances just after that of their node, or without it if the user was a host.
 */
export function endsWithNode({ value }: Pick<DrainMark, 'value'>, ofNode: Buffer | undefined): boolean {
  const { scope, since = 0 } = drainRecords.parse(value);
  return scope === undefined ? since >= (nodeDrainRecords.parse(ofNode).since ?? 0) : scope === 'node';
}

/**
 * The value of a mark: when it was set, in ms since the epoch, and over which time its readers
 * spread their confirmations.
 */
export function formatDrainedMark(sinceMs: number, spreadMs = 0, instance?: Identity, scope?: DrainScope): string {
  return drainRecords.format({ since: sinceMs, spreadMs, process: instance && processOf(instance), scope });
}

export interface NewMark {
  readonly nowMs: number;
  readonly spreadMs: number;
  /** Set for the drain of a node: whether a mark that exists is a part of that drain already. */
  readonly isOfNode?: ((mark: DrainMark) => boolean) | undefined;
}

/** The value that replaces `before`. The drain of a single instance outlasts that of its node, and is written again only to be confirmed. */
export function nextMark(instance: Identity | undefined, before: DrainMark | undefined, mark: NewMark): string {
  const { isOfNode, nowMs, spreadMs } = mark;
  const isSingle = isOfNode === undefined || (before !== undefined && !isOfNode(before));
  const sinceMs = (isSingle && drainRecords.parse(before?.value).since) || nowMs;
  return formatDrainedMark(sinceMs, spreadMs, instance, isSingle ? 'instance' : 'node');
}

const hint = '"hasMark":true';

/** The record of an instance that begins with a mark. That has another watch, which may be behind. */
export function withMarkHint(value: string): string {
  return `{${hint},${value.slice(1)}`;
}

export function hasMarkHint(value: Buffer): boolean {
  return value.toString('latin1', 1, 1 + hint.length) === hint;
}

export function drained(instance: Instance, value: Buffer): Instance {
  const { since } = drainRecords.parse(value);
  return { ...instance, status: 'draining', ...(since !== undefined && { since }) };
}
