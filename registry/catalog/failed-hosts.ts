// The hosts whose agents went silent, with their last instances (registry/records/leases/failed-records.ts). They are
// kept apart from the services, so only a listing that asks for them can show them. A record is
// hidden while its node is registered, and that of an instance also while the instance is held.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { hasPrefix, type KeyLayout, nodeKey, type Reading, rollcallLayout } from '../records/layouts/key-layout.ts';
import { failedPrefix, keyOfFailed } from '../records/leases/failed-records.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { failedNodeRecords } from '../records/nodes/node.ts';
import { type InstanceEntry, instanceEntry } from './selection.ts';
import type { RecordedNode, StoredEntries } from './stored-entries.ts';

interface FailedInstance {
  /** The key that it had, in latin1. */
  readonly key: string;
  readonly label: string;
  /** In lower case. */
  readonly node: string;
  readonly entry: InstanceEntry;
}

export interface FailedHostsOptions {
  /** That of the registry. */
  readonly prefix: string;
  readonly entries: StoredEntries;
  readonly translate: (reading: Reading) => Reading;
}

export class FailedHosts {
  readonly #options: FailedHostsOptions;
  readonly #layout: KeyLayout;
  readonly #ofInstances: Buffer;
  readonly #ofNodes: Buffer;
  /** By the key of the record, in latin1. */
  readonly #records = new Map<string, FailedInstance | RecordedNode>();
  /** By name in lower case. */
  readonly #nodes = new Map<string, RecordedNode>();
  readonly #byLabel = new Map<string, Set<FailedInstance>>();
  readonly #byNode = new Map<string, Set<FailedInstance>>();

  constructor(options: FailedHostsOptions) {
    this.#options = options;
    this.#layout = rollcallLayout(options.prefix);
    this.#ofInstances = Buffer.from(failedPrefix(undefined, options.prefix));
    this.#ofNodes = Buffer.from(failedNodeRecords.under(options.prefix).prefix);
  }

  node(name: string): RecordedNode | undefined {
    const node = this.#nodes.size === 0 ? undefined : this.#nodes.get(name.toLowerCase());
    return node && this.#options.entries.nodes.named(name) === undefined ? node : undefined;
  }

  nodes(): readonly RecordedNode[] {
    return [...this.#nodes.keys()].flatMap((name) => this.node(name) ?? []);
  }

  /** The failed instances of one service, or of all. */
  instances(label?: string): readonly InstanceEntry[] {
    const groups = label === undefined ? [...this.#byLabel.values()] : [this.#byLabel.get(label) ?? []];
    return this.#shown(groups.flatMap((group) => [...group]));
  }

  /** The name of the node may be in any case. */
  instancesOn(node: string): readonly InstanceEntry[] {
    return this.#shown([...(this.#byNode.get(node.toLowerCase()) ?? [])]);
  }

  #shown(failed: readonly FailedInstance[]): readonly InstanceEntry[] {
    const { entries } = this.#options;
    return failed
      .filter(({ key, node }) => entries.registered(key) === undefined && entries.nodes.named(node) === undefined)
      .map(({ entry }) => entry);
  }

  // Called by the catalog.

  owns(key: Buffer): boolean {
    return hasPrefix(key, this.#ofInstances) || hasPrefix(key, this.#ofNodes);
  }

  /** A value that cannot be read is left out: it was reported while it was registered. */
  put({ key: octets, value, createRevision, modRevision }: KeyValue): void {
    const { prefix, translate } = this.#options;
    const key = octets.toString('latin1');
    const known = this.#records.get(key);
    if ((known && 'entry' in known ? known.entry : known)?.modRevision === modRevision) return;
    this.delete(key, modRevision);
    const former = hasPrefix(octets, this.#ofNodes)
      ? nodeKey(octets.toString('utf8', this.#ofNodes.length), prefix)
      : (keyOfFailed(octets.toString(), prefix) ?? '');
    const reading = translate(this.#layout.read(former, value));
    const revisions = { createRevision, modRevision };
    if (reading.kind === 'node') {
      const node = { ...reading.node, ...revisions };
      this.#records.set(key, node);
      this.#nodes.set(node.name.toLowerCase(), node);
      this.#touchNode(node.name, modRevision);
    } else if (reading.kind === 'instance') {
      const { instance } = reading;
      const failed = {
        key: Buffer.from(former).toString('latin1'),
        label: labelOfService(instance.service),
        node: instance.node.toLowerCase(),
        entry: instanceEntry(instance, revisions),
      };
      this.#records.set(key, failed);
      this.#byLabel.set(failed.label, (this.#byLabel.get(failed.label) ?? new Set()).add(failed));
      this.#byNode.set(failed.node, (this.#byNode.get(failed.node) ?? new Set()).add(failed));
      this.#touchInstance(failed, modRevision);
    }
  }

  delete(key: string, revision: number): void {
    const record = this.#records.get(key);
    if (record === undefined) return;
    this.#records.delete(key);
    if ('entry' in record) {
      leave(this.#byLabel, record.label, record);
      leave(this.#byNode, record.node, record);
      this.#touchInstance(record, revision);
    } else {
      this.#nodes.delete(record.name.toLowerCase());
      this.#touchNode(record.name, revision);
    }
  }

  /** Deletes the keys that a snapshot lacks. */
  retain(present: ReadonlySet<string>, revision: number): void {
    for (const key of this.#records.keys()) if (!present.has(key)) this.delete(key, revision);
  }

  /** A registered node has come or gone, which hides or shows its records. */
  nodeChanged(name: string, revision: number): void {
    for (const failed of this.#byNode.get(name.toLowerCase()) ?? []) this.#touchInstance(failed, revision);
  }

  #touchNode(name: string, revision: number): void {
    const { changes } = this.#options.entries;
    changes.touchPart('nodes', revision);
    changes.touchNode(name, revision);
    this.nodeChanged(name, revision);
  }

  #touchInstance({ label, node }: FailedInstance, revision: number): void {
    const { entries } = this.#options;
    entries.touchService(label, revision);
    entries.changes.touchNode(node, revision);
    entries.changes.touchPart('instances', revision);
    entries.changes.touchPart('definitions', revision);
  }
}

function leave(groups: Map<string, Set<FailedInstance>>, name: string, failed: FailedInstance): void {
  const group = groups.get(name);
  if (group?.delete(failed) && group.size === 0) groups.delete(name);
}
