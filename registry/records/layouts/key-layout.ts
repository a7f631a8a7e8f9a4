// Decides which keys contain instances and nodes. Our own layout is
// `<prefix>services/<service>/<id>` and `<prefix>nodes/<name>` with prefix `/rollcall/`;
// layouts of other systems are read if their prefixes are set (foreign-layouts.ts). A layout
// converts one key and its value into a reading; it has no state.

import type { KeyRange } from '../../../common/client/prefix-range.ts';
import { defaultPrefix } from '../declaration.ts';
import { type Instance, nameCharsMax } from '../instances/instance.ts';
import { instanceRecords, type ParsedInstance, parseInstanceValue } from '../instances/instance-value.ts';
import { quoted } from '../names/dns-label.ts';
import { type Node, nodeRecords, parseNodeValue } from '../nodes/node.ts';

/**
 * The meaning of a key and its value. `other`: the key does not belong to the registry, which is
 * not an error.
 */
export type Reading =
  | { readonly kind: 'instance'; readonly instance: Instance }
  | { readonly kind: 'node'; readonly node: Node }
  | { readonly kind: 'problem'; readonly problem: string }
  | { readonly kind: 'other' };

export interface KeyLayout {
  /** For logs: `rollcall`, `skydns`, `grpc`, `go-zero`, `kratos`. */
  readonly name: string;
  /** All keys of the layout start with it, so one watch covers them. */
  readonly prefix: string;
  /** The part of the prefix that readers need; default: all of it. */
  readonly range?: KeyRange;
  /** Whether instances whose leases expired may be held (silent-instances.ts). */
  readonly holdsExpired?: boolean;
  read(key: string, value: Buffer): Reading;
}

/** The meaning of a key alone, for deletions and for listings. */
export type ParsedKey =
  | { readonly kind: 'instance'; readonly service: string; readonly id: string }
  | { readonly kind: 'node'; readonly name: string }
  | { readonly kind: 'problem'; readonly problem: string }
  | { readonly kind: 'other' };

/**
 * Nodes, instances, and `registry/` between them (keeper/keeper-keys.ts), so one watch shows
 * everything in the order in which it happened. `journal/` is outside.
 */
export function registryRange(prefix: string = defaultPrefix): KeyRange {
  return { key: Buffer.from(nodeRecords.under(prefix).prefix), rangeEnd: instanceRecords.under(prefix).range.rangeEnd };
}

/** `/rollcall/services/web/`, the prefix of the instances of one service. */
export function servicePrefix(service: string, prefix: string = defaultPrefix): string {
  return `${instanceRecords.under(prefix).prefix}${service}/`;
}

/**
 * `/rollcall/services/web/web-1`. The slot is an id chosen to be unique in the service, or the
 * result of `instanceSlot`.
 */
export function instanceKey(service: string, slot: string, prefix: string = defaultPrefix): string {
  return `${servicePrefix(service, prefix)}${slot}`;
}

/** The key of the instance that the record `<area><service>/<slot>` is about; undefined for other keys. */
export function instanceKeyBelow(area: string, key: string, prefix: string): string | undefined {
  const [service, slot, ...more] = key.startsWith(area) ? key.slice(area.length).split('/') : [];
  return service && slot && more.length === 0 ? instanceKey(service, slot, prefix) : undefined;
}

/** `/rollcall/nodes/host-a`. */
export function nodeKey(name: string, prefix: string = defaultPrefix): string {
  return `${nodeRecords.under(prefix).prefix}${name}`;
}

/** `/rollcall/services/web/web-1` -> instance web-1 of web. */
export function parseKey(key: string, prefix: string = defaultPrefix): ParsedKey {
  const services = instanceRecords.under(prefix).prefix;
  if (key.startsWith(services)) return parseInstanceKey(key, services.length);
  const nodes = nodeRecords.under(prefix).prefix;
  if (!key.startsWith(nodes)) return { kind: 'other' };
  const name = key.slice(nodes.length);
  const problem = segmentProblem('node', name);
  return problem === undefined ? { kind: 'node', name } : { kind: 'problem', problem };
}

/** Parses one instance of our own layout; any other key is a problem as well. */
export function parseInstance(key: string | Buffer, value: string | Buffer, prefix?: string): ParsedInstance {
  const parsed = parseKey(key.toString(), prefix);
  if (parsed.kind === 'instance') return parseInstanceValue(value, parsed);
  if (parsed.kind === 'problem') return { problem: parsed.problem };
  return { problem: `key ${quoted(key.toString())} is not <prefix>services/<service>/<instance-id>` };
}

/** Our own layout under `prefix`, which ends with a slash. */
export function rollcallLayout(prefix: string = defaultPrefix, holdsExpired = true): KeyLayout {
  return {
    name: 'rollcall',
    prefix,
    range: registryRange(prefix),
    holdsExpired,
    read(key, value) {
      const parsed = parseKey(key, prefix);
      if (parsed.kind === 'instance') return instanceReading(parseInstanceValue(value, parsed));
      if (parsed.kind !== 'node') return parsed;
      const node = parseNodeValue(value, parsed.name);
      return 'problem' in node ? { kind: 'problem', problem: node.problem } : { kind: 'node', node: node.node };
    },
  };
}

/** Whether the key begins with this prefix, and goes on after it. */
export function hasPrefix(key: Buffer, prefix: Buffer): boolean {
  return key.length > prefix.length && prefix.compare(key, 0, prefix.length) === 0;
}

/** Converts a parsed instance to a reading. */
export function instanceReading(parsed: ParsedInstance): Reading {
  return 'problem' in parsed
    ? { kind: 'problem', problem: parsed.problem }
    : { kind: 'instance', instance: parsed.instance };
}

/**
 * Why a part of a key cannot be the name of a `what`. This check is lenient: the name must only
 * exist, be short enough and have no slash.
 */
export function segmentProblem(what: string, name: string): string | undefined {
  if (name === '') return `key names no ${what}`;
  if (name.length > nameCharsMax) return `${what} in the key has ${name.length} characters, more than ${nameCharsMax}`;
  return name.includes('/') ? `${what} ${quoted(name)} in the key contains a slash` : undefined;
}

function parseInstanceKey(key: string, start: number): ParsedKey {
  const slash = key.indexOf('/', start);
  if (slash === -1) {
    return { kind: 'problem', problem: 'key has no instance id: expected <prefix>services/<service>/<instance-id>' };
  }
  const service = key.slice(start, slash);
  const id = key.slice(slash + 1);
  const problem = segmentProblem('service', service) ?? segmentProblem('instance id', id);
  return problem === undefined ? { kind: 'instance', service, id } : { kind: 'problem', problem };
}
