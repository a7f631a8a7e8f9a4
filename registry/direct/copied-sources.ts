// The datacenters of a resolver that has only a copy of one service (service-copy.ts). The last copy stays in force
// for as long as the agent is away.

import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../catalog/catalog.ts';
import type { Freshness, Obstacle, Source, Sources } from '../catalog/source.ts';
import { type Reading, rollcallLayout } from '../records/layouts/key-layout.ts';
import type { ServiceCopy } from './service-copy.ts';

export class CopiedSources implements Sources {
  readonly home: CopiedSource = new CopiedSource('');
  readonly remotes = new Map<string, CopiedSource>();

  remote(name: string): Source | undefined {
    return this.remotes.get(name);
  }

  /** The rules come last, because they name the other datacenters. */
  load({ datacenters: [home, ...others] }: ServiceCopy): void {
    for (const [name, source] of this.remotes) if (!others.some((it) => it.name === name)) source.load([], false);
    for (const { isStale, name, rows } of others)
      this.remotes.getOrInsertComputed(name, () => new CopiedSource(name)).load(rows, isStale);
    this.home.load(home?.rows ?? [], false);
  }
}

class CopiedSource implements Source {
  readonly name: string;
  readonly catalog: Catalog;
  readonly lostForMs = 0;
  freshness: Freshness = 'loading';
  problem: string | undefined;
  /** By key. The catalog reads a value again only if it has a new revision. */
  #stored = new Map<string, KeyValue>();
  #revision = 0;

  constructor(name: string) {
    const translate = (reading: Reading): Reading =>
      reading.kind === 'instance' && name !== ''
        ? { ...reading, instance: { ...reading.instance, datacenter: name } }
        : reading;
    this.name = name;
    this.catalog = new Catalog([rollcallLayout(undefined, false)], { translate });
  }

  load(rows: readonly (readonly [key: string, value: string])[], isStale: boolean): void {
    const [before, modRevision] = [this.#stored, ++this.#revision];
    const stored = (key: string, value: Buffer): KeyValue =>
      before.get(key)?.value.equals(value)
        ? before.get(key)!
        : KeyValue.create({ key: Buffer.from(key), value, modRevision });
    this.#stored = new Map(rows.map(([key, value]) => [key, stored(key, Buffer.from(value))]));
    this.freshness = isStale ? 'stale' : 'live';
    this.catalog.load(this.catalog.layouts[0]!, [...this.#stored.values()], modRevision);
  }

  /** No client waits for the first copy, because `run` has done that before it started its command. */
  obstacleTo(): Obstacle | undefined {
    return this.freshness === 'loading' ? { cause: 'unread', datacenter: undefined, problem: this.problem } : undefined;
  }

  doubtAbout(): undefined {}

  ageMs(): number {
    return 0;
  }

  async confirm(): Promise<void> {}

  subscribe(): () => void {
    return () => {};
  }
}
