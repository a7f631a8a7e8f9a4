// The datacenters of a resolver that has only a copy of one service (service-copy.ts). The last copy stays in force
// for as long as the agent is away.

import type { Clock } from '../../common/runtime/clock.ts';
import { toldTo, waitUntil } from '../../common/runtime/wait.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../catalog/catalog.ts';
import type { Freshness, Obstacle, Source, Sources } from '../catalog/source.ts';
import { type Reading, rollcallLayout } from '../records/layouts/key-layout.ts';
import type { ServiceCopy } from './service-copy.ts';

/** How long a client waits for the first copy. */
const waitMsMax = 3_000;

export class CopiedSources implements Sources {
  readonly home: CopiedSource;
  readonly remotes = new Map<string, CopiedSource>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.home = new CopiedSource('', clock);
  }

  remote(name: string): Source | undefined {
    return this.remotes.get(name);
  }

  /** The rules come last, because they name the other datacenters. */
  load({ datacenters: [home, ...others] }: ServiceCopy): void {
    for (const [name, source] of this.remotes) if (!others.some((it) => it.name === name)) source.load([], false);
    for (const { isStale, name, rows } of others)
      this.remotes.getOrInsertComputed(name, () => new CopiedSource(name, this.#clock)).load(rows, isStale);
    this.home.load(home?.rows ?? [], false);
  }
}

class CopiedSource implements Source {
  readonly name: string;
  readonly catalog: Catalog;
  readonly lostForMs = 0;
  freshness: Freshness = 'loading';
  problem: string | undefined;
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  /** By key. The catalog reads a value again only if it has a new revision. */
  #stored = new Map<string, KeyValue>();
  #revision = 0;

  constructor(name: string, clock: Clock) {
    const translate = (reading: Reading): Reading =>
      reading.kind === 'instance' && name !== ''
        ? { ...reading, instance: { ...reading.instance, datacenter: name } }
        : reading;
    this.name = name;
    this.catalog = new Catalog([rollcallLayout(undefined, false)], { translate });
    this.#clock = clock;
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
    for (const wake of this.#waiting) wake();
  }

  obstacleTo(): Obstacle | undefined {
    const isMet = (): boolean => this.freshness !== 'loading';
    const wait = () => waitUntil(this.#clock, { isMet, changes: toldTo(this.#waiting), timeoutMs: waitMsMax });
    return isMet() ? undefined : { cause: 'unread', datacenter: undefined, problem: this.problem, wait };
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
