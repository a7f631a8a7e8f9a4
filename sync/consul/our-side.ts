// What the bridge knows of our own registry: the instances as clients get them, with holds and drains,
// and the hosts that are being handed over.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type FollowedKeys, followKeys } from '../../common/client/watch/follow-keys.ts';
import { silentLogger } from '../../common/log.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { remove } from '../../common/wire/api/txn.ts';
import type { ServiceEntry } from '../../registry/catalog/service-entry.ts';
import { OnDemandRegistry } from '../../registry/on-demand-registry.ts';
import { type DrainMark, processOf } from '../../registry/records/drains/drained-instances.ts';
import { givenNameOf, type Instance, serviceNames } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { type Node, nodeNameOf } from '../../registry/records/nodes/node.ts';
import { copiedServiceRecords, handOverPrefix } from '../../registry/records/sync/consul-bridge.ts';

const callTimeoutMs = 5_000;

export interface OurSideOptions extends RoleEnvironment {
  readonly service: Service;
  readonly node: string;
  /** Names are in lower case. */
  readonly onServices: (names: Iterable<string>) => void;
  readonly onAll: () => void;
  /** A mark of a drained instance has been set or taken back. */
  readonly onMarks: () => void;
}

interface Seen {
  readonly entry: ServiceEntry;
  readonly revision: number;
  /** Several names may have one label. */
  readonly names: readonly string[];
}

export class OurSide {
  /** Nodes in lower case. */
  handedOver = new Set<string>();
  /** The processes that `--copy-services` has taken over. */
  taken: ReadonlySet<string> = new Set();
  readonly #options: OurSideOptions;
  readonly #registry: OnDemandRegistry;
  readonly #marks: FollowedKeys<true>;
  readonly #copied: FollowedKeys<readonly string[]>;
  /** Hand-overs that have ended, and whose marks are still stored. */
  readonly #ended = new Set<string>();
  readonly #ending: Task;
  /** By label. */
  readonly #seen = new Map<string, Seen>();
  #wasLive = false;
  #marksVersion = 0;

  constructor(options: OurSideOptions) {
    const { clock, node, onAll, random, service } = options;
    this.#options = options;
    this.#registry = new OnDemandRegistry({ clock, random, service, log: silentLogger });
    this.#registry.follow(() => this.#changed());
    this.#ending = new Task(options, { name: 'end a hand-over', run: () => this.#deleteMarks() });
    this.#marks = followKeys({
      ...options,
      prefix: handOverPrefix(node),
      parse: () => true,
      onChange: () => {
        this.handedOver = new Set([...this.#marks.values.keys()].filter((name) => !this.#ended.has(name)));
        onAll();
      },
    });
    this.#copied = followKeys({
      ...options,
      prefix: copiedServiceRecords.key(node),
      parse: ({ value }, name) =>
        Array.from(copiedServiceRecords.parse(value).taken.keys(), (id) => processOf({ node: name, id })),
      onChange: () => {
        this.taken = new Set([...this.#copied.values.values()].flat());
        onAll();
      },
    });
  }

  /** Otherwise, nothing may be concluded from it. */
  get isLive(): boolean {
    return this.#marks.revision > 0 && this.#copied.revision > 0 && this.#registry.freshness === 'live';
  }

  names(): readonly string[] {
    return [...this.#seen.values()].flatMap(({ names }) => names);
  }

  /** By its name in Consul. A record of 0.3.0 has lost the slash of `a/b`, so it counts for both spellings. */
  instances(name: string): readonly Instance[] {
    return this.stored(name).filter(
      (instance) =>
        givenNameOf(instance).toLowerCase() === name || (instance.givenName === undefined && name.includes('/')),
    );
  }

  /** Those that have the same keys as this service of Consul. */
  stored(name: string): readonly Instance[] {
    const { service: own } = serviceNames(name);
    const members = this.#registry.catalog.service(labelOfService(own))?.whole().members() ?? [];
    return Array.from(members, ({ instance }) => instance).filter(({ service }) => service.toLowerCase() === own);
  }

  marks(): Iterable<DrainMark> {
    return this.#registry.catalog.drains.all();
  }

  /** Without the copies of Consul's. */
  instancesOn(node: string): readonly Instance[] {
    return this.#registry.catalog.instancesOn(node).filter(({ sourceNode }) => sourceNode === undefined);
  }

  /** The hosts and syncs that have instances or a record. */
  hosts(): ReadonlySet<string> {
    const { catalog } = this.#registry;
    const recorded = [...catalog.nodes()].filter(({ external }) => external?.isCopy !== true).map(({ name }) => name);
    return new Set([...recorded, ...Array.from(catalog.instances(), nodeNameOf)]);
  }

  /** Not one of Consul's. */
  node(name: string): Node | undefined {
    const node = this.#registry.catalog.node(name);
    return node?.external?.isCopy === true ? undefined : node;
  }

  endHandOver(name: string): void {
    this.handedOver.delete(name);
    this.#ended.add(name);
    this.#ending.want();
  }

  close(): void {
    this.#registry.close();
    this.#marks.close();
    this.#copied.close();
    void this.#ending.stop();
  }

  async #deleteMarks(): Promise<void> {
    const { log, node, service } = this.#options;
    for (const name of this.#ended) {
      const request = TxnRequest.create({ success: [remove(handOverPrefix(node) + name)] });
      await service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
      this.#ended.delete(name);
      log.info('a host has been handed over', { node: name });
    }
  }

  #changed(): void {
    const { catalog, freshness } = this.#registry;
    const changed: string[] = [];
    for (const [label, { entry, names, revision }] of this.#seen) {
      if (catalog.service(label) === entry && entry.revision === revision) continue;
      this.#seen.delete(label);
      changed.push(...names);
    }
    for (const entry of catalog.services()) {
      if (this.#seen.has(entry.label)) continue;
      const names = [...new Set(Array.from(entry.whole().members(), (it) => givenNameOf(it.instance).toLowerCase()))];
      this.#seen.set(entry.label, { entry, names, revision: entry.revision });
      changed.push(...names);
    }
    if (catalog.drains.version !== this.#marksVersion) this.#options.onMarks();
    this.#marksVersion = catalog.drains.version;
    const hasReturned = freshness === 'live' && !this.#wasLive;
    this.#wasLive = freshness === 'live';
    if (hasReturned) this.#options.onAll();
    else this.#options.onServices(new Set(changed));
  }
}
