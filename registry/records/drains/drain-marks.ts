// What takes instances out of the answers although their records say otherwise: the marks of drained
// instances and nodes (drained-instances.ts), and Consul's maintenance of a twin. Pure.

import type { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import type { Instance } from '../instances/instance.ts';
import { isStoppedInConsul } from '../instances/verdict.ts';
import { hasPrefix } from '../layouts/key-layout.ts';
import { labelOfService } from '../names/dns-label.ts';
import {
  covers,
  type DrainMark,
  drained,
  drainedPrefix,
  drainRecords,
  keyOfDrained,
  nodeDrainRecords,
  parseMark,
  processOf,
} from './drained-instances.ts';

/** An instance by its key in latin1, a node by its name, or a process as `processOf` names it. */
export type DrainTarget =
  { readonly key: string } | { readonly node: string } | { readonly process: string; readonly isOfImport: boolean };

export class DrainMarks {
  /** Increases when the mark of an instance is set or taken back. */
  version = 0;
  /** The time over which readers spread their confirmations of the last such change. */
  spreadMs = 0;
  readonly #prefix: string;
  readonly #ofInstances: Buffer;
  readonly #ofNodes: Buffer;
  /** By the key of the instance. */
  readonly #instances = new Map<string, DrainMark>();
  readonly #byProcess = new Map<string | undefined, readonly DrainMark[]>();
  /** By the name of the node. */
  readonly #nodes = new Map<string, KeyValue>();
  /** The imported instances that are in maintenance, by `twinName`. */
  readonly #maintained = new Map<string, readonly Instance[]>();

  /** `prefix`: that of the registry. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#ofInstances = Buffer.from(drainedPrefix(undefined, prefix));
    this.#ofNodes = Buffer.from(nodeDrainRecords.under(prefix).prefix);
  }

  owns(key: Buffer): boolean {
    return hasPrefix(key, this.#ofInstances) || hasPrefix(key, this.#ofNodes);
  }

  hasNode(name: string): boolean {
    return this.#nodes.has(name);
  }

  nodes(): Iterable<string> {
    return this.#nodes.keys();
  }

  /** The value of the mark of a node. */
  ofNode(name: string): Buffer | undefined {
    return this.#nodes.get(name)?.value;
  }

  /** The marks of instances. */
  all(): Iterable<DrainMark> {
    return this.#instances.values();
  }

  /** Returns where instances may have changed. */
  change(kv: KeyValue, isSet: boolean): readonly DrainTarget[] {
    if (hasPrefix(kv.key, this.#ofNodes)) {
      const node = kv.key.toString('utf8', this.#ofNodes.length);
      if (isSet) this.#nodes.set(node, kv);
      else this.#nodes.delete(node);
      return [{ node }];
    }
    const parsed = parseMark(kv, this.#prefix);
    if (parsed === undefined) return [];
    const key = Buffer.from(keyOfDrained(kv.key.toString(), this.#prefix)!).toString('latin1');
    const [before, after] = [this.#instances.get(key), isSet ? parsed : undefined];
    if (before !== undefined) count(this.#byProcess, before.process, before, -1);
    if (after !== undefined) count(this.#byProcess, after.process, after, 1);
    if (after === undefined) this.#instances.delete(key);
    else this.#instances.set(key, after);
    this.spreadMs = drainRecords.parse((after ?? before)?.value).spreadMs ?? 0;
    this.version++;
    return parsed.process === undefined
      ? [{ key }]
      : [{ key }, { process: (after ?? before ?? parsed).process!, isOfImport: parsed.isOfImport }];
  }

  /** Returns where instances may have been drained. */
  replace(marks: readonly KeyValue[]): readonly DrainTarget[] {
    for (const map of [this.#instances, this.#byProcess, this.#nodes]) map.clear();
    return marks.flatMap((mark) => this.change(mark, true));
  }

  /** A record has come or gone. Returns where that may change another instance. */
  see(instance: Instance, by: 1 | -1): DrainTarget | undefined {
    if (!isStoppedInConsul(instance)) return undefined;
    count(this.#maintained, twinName(instance), instance, by);
    return { process: processOf(instance), isOfImport: true };
  }

  /** `key`: that of the instance, in latin1. */
  applyTo(key: string, instance: Instance): Instance {
    if (this.#instances.size + this.#nodes.size + this.#maintained.size === 0) return instance;
    const ofNode = this.#nodes.get(instance.node);
    if (ofNode !== undefined) return { ...drained(instance, ofNode.value), isNodeDrained: true };
    // Consul may spell the name of a host differently.
    for (const [drainedNode, { value }] of instance.sourceNode === undefined ? [] : this.#nodes) {
      if (drainedNode.toLowerCase() !== instance.sourceNode?.toLowerCase()) continue;
      return { ...drained(instance, value), isNodeDrained: true, drainedNode };
    }
    return this.applyOwnTo(key, instance);
  }

  /** The same without the drain of its node. */
  applyOwnTo(key: string, instance: Instance): Instance {
    const mark =
      this.#instances.get(key) ?? this.#byProcess.get(processOf(instance))?.find((it) => covers(it, instance));
    if (mark !== undefined) return drained(instance, mark.value);
    const isTwin = instance.sourceNode === undefined && this.#maintained.size > 0;
    const [twin] = (isTwin && this.#maintained.get(twinName(instance))) || [];
    if (twin === undefined) return instance;
    return { ...instance, status: 'draining', isTwinInMaintenance: true, ...(twin.since && { since: twin.since }) };
  }

  /** The revision of the newest mark of each service that has one. */
  newestByService(): ReadonlyMap<string, number> {
    const newest = new Map<string, number>();
    for (const { modRevision, service } of this.all())
      newest.set(service, Math.max(newest.get(service) ?? 0, modRevision));
    return newest;
  }
}

function twinName(instance: Instance): string {
  return `${labelOfService(instance.service)} ${processOf(instance)}`;
}

/** Adds the item to the list with this name, or takes it out once. */
function count<Name, Item>(lists: Map<Name, readonly Item[]>, name: Name, item: Item, by: 1 | -1): void {
  if (name === undefined) return;
  const before = lists.get(name) ?? [];
  const after = by === 1 ? [...before, item] : before.toSpliced(before.indexOf(item), Number(before.includes(item)));
  if (after.length === 0) lists.delete(name);
  else lists.set(name, after);
}
