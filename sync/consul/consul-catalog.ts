// The bridge's view of Consul's catalog. A blocking query for each service would exceed Consul's limit of
// 200 connections. So three lists only say which services to read again: the checks name the service
// whose health has changed, and any other change of the catalog starts a sweep. What a service has, and
// that it has gone, is believed only from a whole read of that service.

import { type ConsulAnswer, type ConsulApi, ConsulError } from '../../common/consul/consul-api.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { consulServiceKey } from '../../registry/records/sync/consul-bridge.ts';
import {
  type ConsulCheck,
  type ConsulEntry,
  type ConsulNode,
  consulCheckSchema,
  consulEntrySchema,
  consulNodeSchema,
  rowsOf,
} from './consul-rows.ts';
import { ReadQueue } from './read-queue.ts';
import { WatchedList } from './watched-list.ts';

const retryUnreadMs = 5_000;
export const lacksRights = 'the token may not read all services and nodes of Consul';

/** `problem`: why the service is not known. */
export type ServiceView = { readonly entries: readonly ConsulEntry[] } | { readonly problem: string };

export interface ConsulCatalogOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  /** Throws if this is not the expected datacenter. */
  readonly confirm: (datacenter: string) => void;
  /** The service has been read. Names are in lower case, because Consul ignores their case. */
  readonly onService: (name: string) => void;
  readonly onNodes: () => void;
  /** `trouble` or `isCurrent` may have changed. */
  readonly onState: () => void;
}

export class ConsulCatalog {
  readonly #options: ConsulCatalogOptions;
  readonly #closing = new AbortController();
  readonly #queue: ReadQueue;
  readonly #lists: readonly WatchedList[];
  readonly #retry: Timer;
  readonly #services = new Map<string, ServiceView>();
  /** The service that has each id on each node, by `consulServiceKey`. */
  readonly #places = new Map<string, string>();
  /** The services whose view is known to be old. Each `readAgain` sets a new symbol, which only a later read removes. */
  readonly #outdated = new Map<string, symbol>();
  /** The paths of the lists that were filtered. */
  readonly #filtered = new Set<string>();
  /** The tags of each listed service, as text. */
  #listed: ReadonlyMap<string, string> = new Map();
  #nodes: ReadonlyMap<string, ConsulNode> = new Map();
  #checks = new Map<string, ConsulCheck>();

  constructor(options: ConsulCatalogOptions) {
    const { clock, onState } = options;
    this.#options = options;
    this.#queue = new ReadQueue({ ...options, read: (name) => this.#read(name) });
    const watch = (path: string, see: (value: unknown, isNew: boolean) => void): WatchedList =>
      new WatchedList({
        ...options,
        path,
        onAnswer: (answer, isNew) => see(answer.value, this.#noteFilter(path, answer) || isNew),
        onState: () => {
          // A change between the read of a service and the first list would be missed.
          if (this.#lists.every(({ isLoaded }) => isLoaded)) this.#queue.open();
          options.onNodes();
          onState();
        },
      });
    this.#lists = [
      watch('catalog/nodes', (value) => this.#seeNodes(rowsOf(consulNodeSchema, value))),
      watch('catalog/services', (value, isNew) => this.#seeNames(value as Record<string, unknown>, isNew)),
      watch('health/state/any', (value) => this.#seeChecks(rowsOf(consulCheckSchema, value))),
    ];
    this.#retry = clock.every(retryUnreadMs, () =>
      this.#queue.sweep([...this.#services].flatMap(([name, view]) => ('problem' in view ? name : []))),
    );
  }

  get trouble(): string | undefined {
    const failure = [...this.#lists, this.#queue].find(({ trouble }) => trouble !== undefined)?.trouble;
    return failure ?? (this.#filtered.size > 0 ? lacksRights : undefined);
  }

  /** Whether it hears of changes, at least of what the token may see. */
  get isReadable(): boolean {
    return this.#lists.every(({ trouble }) => trouble === undefined);
  }

  /** The lists of nodes and checks have everything. */
  get isWhole(): boolean {
    return this.#filtered.size === 0 && this.#lists.every(({ isLoaded, trouble }) => isLoaded && !trouble);
  }

  /** The lists are whole, and no service waits to be read again. */
  get isCurrent(): boolean {
    return this.isWhole && !this.#queue.isBehind;
  }

  names(): Iterable<string> {
    return this.#services.keys();
  }

  /** Undefined until it has been read, which this call sees to. */
  service(name: string): ServiceView | undefined {
    const view = this.#services.get(name);
    if (view === undefined && !this.#queue.isDue(name)) this.#queue.hurry([name]);
    return view;
  }

  /** Whether it has been read since the last `readAgain`. */
  isFresh(name: string): boolean {
    return !this.#outdated.has(name);
  }

  serviceAt(node: string, id: string): string | undefined {
    return this.#places.get(consulServiceKey(node, id));
  }

  /** It is known to have changed. */
  readAgain(name: string): void {
    this.#outdated.set(name, Symbol());
    this.#queue.hurry([name]);
  }

  /** It has no instances, and nobody is going to ask for it. */
  forget(name: string): void {
    if (!this.#listed.has(name)) this.#services.delete(name);
  }

  nodes(): Iterable<ConsulNode> {
    return this.#nodes.values();
  }

  node(name: string): ConsulNode | undefined {
    return this.#nodes.get(name.toLowerCase());
  }

  checks(): Iterable<ConsulCheck> {
    return this.#checks.values();
  }

  close(): void {
    this.#closing.abort();
    for (const part of [...this.#lists, this.#queue]) part.close();
    this.#retry.cancel();
  }

  /** Notes whether the token's rights have shortened this list. Returns true if that is news. */
  #noteFilter(path: string, { isFiltered }: ConsulAnswer): boolean {
    if (isFiltered === this.#filtered.has(path)) return false;
    if (isFiltered) this.#filtered.add(path);
    else this.#filtered.delete(path);
    this.#options.clock.atTurnEnd(this.#options.onState);
    return true;
  }

  #seeNodes(rows: readonly ConsulNode[]): void {
    this.#confirm(rows[0]);
    const before = this.#nodes;
    this.#nodes = new Map(rows.map((node) => [node.Node.toLowerCase(), node]));
    const changed = differences(before, this.#nodes, (a, b) => JSON.stringify(a) === JSON.stringify(b));
    this.#nodesChanged(changed.map(({ Node }) => Node));
  }

  /** `isNew`: the catalog has changed in some way, so any service may have. */
  #seeNames(tagsByName: Readonly<Record<string, unknown>>, isNew: boolean): void {
    const before = this.#listed;
    const rows = Object.entries(tagsByName).map(([name, tags]) => [name.toLowerCase(), sortedText(tags)] as const);
    const listed = new Map(rows);
    this.#listed = listed;
    this.#queue.hurry([...before.keys(), ...listed.keys()].filter((name) => before.get(name) !== listed.get(name)));
    if (isNew && before.size > 0) this.#queue.sweep([...listed.keys(), ...this.#services.keys()]);
  }

  #seeChecks(rows: readonly ConsulCheck[]): void {
    const before = this.#checks;
    this.#checks = new Map(rows.map((check) => [keyOf(check), check]));
    const changed = differences(before, this.#checks, (a, b) => a.ModifyIndex === b.ModifyIndex);
    this.#queue.hurry(changed.flatMap(({ ServiceName }) => ServiceName.toLowerCase() || []));
    this.#nodesChanged(changed.flatMap(({ Node, ServiceID }) => (ServiceID === '' ? Node : [])));
  }

  #nodesChanged(names: readonly string[]): void {
    if (names.length === 0) return;
    const nodes = new Set(names);
    const isAffected = (view: ServiceView): boolean =>
      'entries' in view && view.entries.some(({ Node }) => nodes.has(Node.Node));
    this.#queue.hurry([...this.#services].flatMap(([name, view]) => (isAffected(view) ? name : [])));
    this.#options.onNodes();
  }

  async #read(name: string): Promise<void> {
    const token = this.#outdated.get(name);
    const view = await this.#viewOf(name);
    if (this.#closing.signal.aborted) return;
    if (this.#outdated.get(name) === token) this.#outdated.delete(name);
    for (const place of placesIn(this.#services.get(name)))
      if (this.#places.get(place) === name) this.#places.delete(place);
    for (const place of placesIn(view)) this.#places.set(place, name);
    this.#services.set(name, view);
    // The next list must show the end of a check that no list has had.
    for (const check of 'entries' in view ? view.entries.flatMap(({ Checks }) => Checks) : []) {
      if (!this.#checks.has(keyOf(check))) this.#checks.set(keyOf(check), check);
    }
    this.#options.onService(name);
  }

  async #viewOf(name: string): Promise<ServiceView> {
    const answer = await this.#health(name).catch((error: unknown) => {
      // Such a status is about the name.
      if (error instanceof ConsulError && [301, 307, 400, 404].includes(error.status)) return error;
      throw error;
    });
    if (answer instanceof ConsulError) return { problem: `cannot read it: ${answer.message}` };
    if (answer.isFiltered) return { problem: 'the token may not read all its instances, so they stay as they are' };
    const entries = rowsOf(consulEntrySchema, answer.value);
    const before = this.#services.get(name);
    if (entries.length > 0) this.#confirm(entries[0]!.Node);
    else if (before === undefined || !('entries' in before) || before.entries.length > 0) await this.#proveRights();
    return { entries };
  }

  /** Some versions and tokens get an empty list without a word about filters. Consul always has its servers. */
  async #proveRights(): Promise<void> {
    const { isFiltered, value } = await this.#health('consul');
    if (!isFiltered) this.#confirm(rowsOf(consulEntrySchema, value)[0]?.Node);
  }

  #confirm(node: ConsulNode | undefined): void {
    if (node === undefined) throw new Error(lacksRights);
    if (node.Datacenter) this.#options.confirm(node.Datacenter);
  }

  #health(name: string): Promise<ConsulAnswer> {
    const path = `health/service/${encodeURIComponent(name)}`;
    return this.#options.api.request({ path, signal: this.#closing.signal });
  }
}

function placesIn(view: ServiceView | undefined): readonly string[] {
  return view !== undefined && 'entries' in view
    ? view.entries.map(({ Node, Service }) => consulServiceKey(Node.Node, Service.ID))
    : [];
}

function keyOf({ CheckID, Node }: ConsulCheck): string {
  return `${Node}\0${CheckID}`;
}

function sortedText(tags: unknown): string {
  return JSON.stringify(Array.isArray(tags) ? tags.toSorted() : []);
}

/** The rows of both maps that the other lacks or has in another form. */
function differences<Row>(
  before: ReadonlyMap<string, Row>,
  after: ReadonlyMap<string, Row>,
  isSame: (a: Row, b: Row) => boolean,
): readonly Row[] {
  const changed: Row[] = [];
  for (const [key, row] of after) {
    const old = before.get(key);
    if (old === undefined) changed.push(row);
    else if (!isSame(old, row)) changed.push(old, row);
  }
  for (const [key, old] of before) if (!after.has(key)) changed.push(old);
  return changed;
}
