// The marks of drained instances and nodes that a catalog has read (model/drained-instances.ts).
// Pure.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { drained, drainedPrefix, keyOfDrained, spreadOfMark } from '../model/drained-instances.ts';
import type { Instance } from '../model/instance.ts';
import { drainedNodesPrefix } from '../model/key-kinds.ts';
import { hasPrefix, parseKey } from '../model/key-layout.ts';

/** An instance by its key in latin1, or a node by its name. */
type Target = { readonly key: string } | { readonly node: string };

export class DrainMarks {
  /** Increases when the mark of an instance is set or taken back. */
  version = 0;
  /** The time over which readers spread their confirmations of the last such change. */
  spreadMs = 0;
  readonly #prefix: string;
  readonly #ofInstances: Buffer;
  readonly #ofNodes: Buffer;
  /** By the key of the instance. */
  readonly #instances = new Map<string, KeyValue>();
  /** By the name of the node. */
  readonly #nodes = new Map<string, KeyValue>();

  /** `prefix`: that of the registry. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#ofInstances = Buffer.from(drainedPrefix(undefined, prefix));
    this.#ofNodes = Buffer.from(drainedNodesPrefix(prefix));
  }

  owns(key: Buffer): boolean {
    return hasPrefix(key, this.#ofInstances) || hasPrefix(key, this.#ofNodes);
  }

  /** What a mark drains; undefined if its key names nothing. */
  targetOf(mark: Buffer): Target | undefined {
    if (hasPrefix(mark, this.#ofNodes)) return { node: mark.toString('utf8', this.#ofNodes.length) };
    const key = keyOfDrained(mark.toString(), this.#prefix);
    return key === undefined ? undefined : { key: Buffer.from(key).toString('latin1') };
  }

  change(mark: KeyValue, isSet: boolean): void {
    const target = this.targetOf(mark.key);
    if (target === undefined) return;
    const [marks, name] = 'key' in target ? [this.#instances, target.key] : [this.#nodes, target.node];
    if ('key' in target) this.spreadMs = spreadOfMark((isSet ? mark : marks.get(name))?.value);
    if (isSet) marks.set(name, mark);
    else marks.delete(name);
    if ('key' in target) this.version++;
  }

  replace(marks: readonly KeyValue[]): void {
    this.#instances.clear();
    this.#nodes.clear();
    for (const mark of marks) this.change(mark, true);
  }

  /** `key`: that of the instance, in latin1. */
  applyTo(key: string, instance: Instance): Instance {
    if (this.#instances.size + this.#nodes.size === 0) return instance;
    const ofNode = this.#nodes.get(instance.node);
    if (ofNode !== undefined) return { ...drained(instance, ofNode.value), isNodeDrained: true };
    const mark = this.#instances.get(key);
    return mark === undefined ? instance : drained(instance, mark.value);
  }

  /** The revision of the newest mark of each service that has one. */
  newestByService(): ReadonlyMap<string, number> {
    const newest = new Map<string, number>();
    for (const [key, { modRevision }] of this.#instances) {
      const place = parseKey(Buffer.from(key, 'latin1').toString(), this.#prefix);
      if (place.kind === 'instance') newest.set(place.service, Math.max(newest.get(place.service) ?? 0, modRevision));
    }
    return newest;
  }
}
