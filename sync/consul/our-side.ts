// What the bridge knows of our own registry: the instances as clients get them, with holds and drains,
// and the hosts that are being handed over.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { DeleteRangeRequest, EventEventType, RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { ServiceEntry } from '../../registry/catalog/service-entry.ts';
import { handOverPrefix } from '../../registry/model/consul-bridge.ts';
import { labelOfService } from '../../registry/model/dns-label.ts';
import type { Instance } from '../../registry/model/instance.ts';
import type { Node } from '../../registry/model/node.ts';
import { OnDemandRegistry } from '../../registry/on-demand-registry.ts';

const callTimeoutMs = 5_000;

export interface OurSideOptions extends RoleEnvironment {
  readonly service: Service;
  readonly node: string;
  /** Names are in lower case. */
  readonly onServices: (names: Iterable<string>) => void;
  readonly onAll: () => void;
}

interface Seen {
  readonly entry: ServiceEntry;
  readonly revision: number;
  /** Several names may have one label. */
  readonly names: readonly string[];
}

export class OurSide {
  /** Nodes in lower case. */
  readonly handedOver = new Set<string>();
  readonly #options: OurSideOptions;
  readonly #registry: OnDemandRegistry;
  readonly #marks: Mirror;
  /** By label. */
  readonly #seen = new Map<string, Seen>();
  #hasMarks = false;
  #wasLive = false;

  constructor(options: OurSideOptions) {
    const { clock, node, onAll, random, service } = options;
    const prefix = handOverPrefix(node);
    const nodeOf = (key: Buffer): string => key.toString().slice(prefix.length);
    this.#options = options;
    this.#registry = new OnDemandRegistry({ clock, random, service, log: silentLogger });
    this.#registry.follow(() => this.#changed());
    this.#marks = createMirror(service, {
      clock,
      random,
      prefix,
      log: silentLogger,
      onSnapshot: (kvs) => {
        this.#hasMarks = true;
        this.handedOver.clear();
        for (const { key } of kvs) this.handedOver.add(nodeOf(key));
        onAll();
      },
      onChange: (events) => {
        for (const { kv, type } of events) {
          if (type === EventEventType.PUT) this.handedOver.add(nodeOf(kv!.key));
          else this.handedOver.delete(nodeOf(kv!.key));
        }
        onAll();
      },
    });
  }

  /** Otherwise, nothing may be concluded from it. */
  get isLive(): boolean {
    return this.#hasMarks && this.#registry.freshness === 'live';
  }

  names(): readonly string[] {
    return [...this.#seen.values()].flatMap(({ names }) => names);
  }

  instances(name: string): readonly Instance[] {
    const own = name.replaceAll('/', '-');
    const members = this.#registry.catalog.service(labelOfService(own))?.whole().members() ?? [];
    return Array.from(members, ({ instance }) => instance).filter(({ service }) => service.toLowerCase() === own);
  }

  /** Not one of Consul's. */
  node(name: string): Node | undefined {
    const node = this.#registry.catalog.node(name);
    return node?.external?.isCopy === true ? undefined : node;
  }

  /** If this fails, the mark ends with its lease. */
  async endHandOver(name: string): Promise<void> {
    const { log, node, service } = this.#options;
    this.handedOver.delete(name);
    const requestDeleteRange = DeleteRangeRequest.create({ key: Buffer.from(handOverPrefix(node) + name) });
    const request = TxnRequest.create({ success: [RequestOp.create({ requestDeleteRange })] });
    try {
      await service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
      log.info('a host has been handed over', { node: name });
    } catch (error) {
      log.warn('cannot end a hand-over', { node: name, error: messageOf(error) });
    }
  }

  close(): void {
    this.#registry.close();
    this.#marks.close();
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
      const names = [...new Set(Array.from(entry.whole().members(), (it) => it.instance.service.toLowerCase()))];
      this.#seen.set(entry.label, { entry, names, revision: entry.revision });
      changed.push(...names);
    }
    const hasReturned = freshness === 'live' && !this.#wasLive;
    this.#wasLive = freshness === 'live';
    if (hasReturned) this.#options.onAll();
    else this.#options.onServices(new Set(changed));
  }
}
