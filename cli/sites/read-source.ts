// One service in one datacenter as a command reads it: once, and without a last known state. The
// resolver takes it in the place of a datacenter that a host follows.

import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog, type CatalogOptions } from '../../registry/catalog/catalog.ts';
import type { Freshness, Obstacle, Source } from '../../registry/catalog/source.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { serviceNameRecords } from '../../registry/records/keeper/service-labels.ts';
import { type KeyLayout, rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { readRows, readRowsIfAllowed, readServiceNames, readServiceRows } from '../reads/registry-read.ts';
import { readRoutingRows } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';

/** The pause before a service is read again, while the keeper decides about it. */
const againMs = 500;

export interface ReadSourceOptions extends Pick<CatalogOptions, 'translate'> {
  readonly service: string;
  /** Undefined for our own. */
  readonly datacenter: string | undefined;
  /** Calls `use` with a session in this datacenter. */
  readonly enter: (use: (session: Session) => Promise<void>) => Promise<void>;
  readonly foreignLayouts?: readonly KeyLayout[];
}

export class ReadSource implements Source {
  name: string;
  freshness: Freshness = 'loading';
  problem: string | undefined;
  /** False if the user may not read which other datacenters there are. */
  knowsOthers = true;
  readonly lostForMs = 0;
  readonly catalog: Catalog;
  readonly #options: ReadSourceOptions;
  #reading: Promise<true> | undefined;

  constructor(options: ReadSourceOptions) {
    this.#options = options;
    this.name = options.datacenter ?? '';
    this.catalog = new Catalog([rollcallLayout(), ...(options.foreignLayouts ?? [])], options);
  }

  /** Rejects if the cluster cannot be read. */
  read(): Promise<void> {
    return this.#options.enter((session) => this.#load(session));
  }

  ageMs(): number {
    return 0;
  }

  confirm(): Promise<void> {
    return this.read();
  }

  obstacleTo(): Obstacle | undefined {
    if (this.freshness === 'live') return undefined;
    const { problem } = this;
    const wait = problem === undefined ? () => this.#awaited(() => this.read()) : undefined;
    return { cause: 'unread', datacenter: this.#options.datacenter, problem, wait };
  }

  doubtAbout(): Obstacle | undefined {
    const { datacenter, enter, service } = this.#options;
    if (!this.catalog.silent!.names.has(labelOfService(service))) return undefined;
    const readLater = async (session: Session): Promise<void> => {
      await sleep(session.clock, againMs);
      await this.#load(session);
    };
    return { cause: 'undecided', datacenter, wait: () => this.#awaited(() => enter(readLater)) };
  }

  subscribe(): () => void {
    return () => {};
  }

  #awaited(read: () => Promise<void>): Promise<true> {
    this.#reading ??= read()
      .catch((error: unknown) => {
        this.problem = messageOf(error);
      })
      .then(() => {
        this.#reading = undefined;
        return true as const;
      });
    return this.#reading;
  }

  /** As in DNS, all names with the same label count. */
  async #load(session: Session): Promise<void> {
    const { catalog } = this;
    const { service } = this.#options;
    const [own, ...foreign] = catalog.layouts;
    const isSame = (name: string): boolean => labelOfService(name) === labelOfService(service);
    const { rows, revision } = await readServiceRows(session, service);
    const read = (prefix: string): Promise<readonly KeyValue[]> => readRowsIfAllowed(session, prefix, revision);
    const [directory, keeper, routing] = await Promise.all([
      read(serviceNameRecords.prefix),
      read(keeperRecord.key()),
      readRoutingRows(session, read, { revision, onPart: () => (this.knowsOthers = false) }),
    ]);
    const nameOf = ({ key }: { readonly key: Buffer }): string => serviceNameRecords.nameOf(key);
    // Without a keeper, nothing is about to be decided, and the directory may be outdated.
    const listed = keeper.length === 0 ? [] : directory.filter((row) => nameOf(row) === '' || isSame(nameOf(row)));
    const isSearched = listed.length === 0 && !rows.some(({ key }) => key.includes(`/${service}/`));
    const names = isSearched ? (await readServiceNames(session)).filter(isSame) : listed.map(nameOf);
    const others = names.filter((name) => name !== '' && name !== service);
    const more = await Promise.all(others.map((name) => readServiceRows(session, name, revision)));
    const theirs = await Promise.all(foreign.map(({ prefix }) => readRows(session, prefix)));
    this.freshness = 'live';
    catalog.load(own!, [...rows, ...more.flatMap((each) => each.rows), ...listed, ...keeper, ...routing], revision);
    for (const [at, layout] of foreign.entries()) catalog.load(layout, theirs[at]!.rows, theirs[at]!.revision);
  }
}
