// Adapter: keeps a copy of the registry in a file, so that a process that starts while the cluster
// is unavailable has something to answer from. This file decides when the copy is saved, how old it
// is, and whether it may be used; copy-format.ts has its text.
//
// The copy is compressed, because that shows damage as well: a part of it is no valid file.

import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { constants, createGzip, gunzip, gunzipSync } from 'node:zlib';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { parseEndpoint } from '../../common/client/endpoint-address.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import type { Logger } from '../../common/log.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { type DataHome, msSince, timeToSave } from '../../common/runtime/data-home.ts';
import type { Disk } from '../../common/runtime/disk.ts';
import { ensureDirectory } from '../../common/runtime/durable-files.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { realDisk } from '../../common/runtime/real-disk.ts';
import type { RegistryValues } from '../catalog/registry-options.ts';
import type { RoutingRow } from '../catalog/routing-table.ts';
import type { CatalogEntry } from '../catalog/stored-entries.ts';
import { labelOfService } from '../model/dns-label.ts';
import { type CopyHeader, copyFormats, formatEntry, parseEntry } from './copy-format.ts';
import type { Datacenter } from './datacenter.ts';

/** The pause between two saves grows with the copy, so that it takes a small part of the time. */
const pauseMinMs = 10_000;
const savedBytesPerSecond = 200_000;
/** The pause after the start, and if the cluster is lost, because the copy may soon be needed. */
const shortPauseMs = 2_000;
/**
 * How often to save without a change, so that the next process knows until when the copy was
 * current. More often if copies soon become too old.
 */
const refreshMaxMs = 600_000;
const refreshesPerLife = 10;
/** As many as take about half a millisecond. Queries are answered in between. */
const entriesPerTurn = 50;
/** The format is the first field of the text. */
const formatBytesMax = 1024;
const copyBytesMax = 1024 ** 3;
/** How long a stopping process waits for the disk. */
const closeMsMax = 1_000;

/** The disk and gzip, which both work in other threads. The simulator has its own. */
export interface CopyMedium extends Pick<Disk, 'read' | 'replace' | 'remove' | 'makeDirectory' | 'home'> {
  compress(texts: AsyncIterable<string>): Promise<Buffer>;
  decompress(bytes: Buffer): Promise<Buffer>;
}

const realMedium: CopyMedium = {
  ...realDisk,
  makeDirectory: ensureDirectory,
  compress: (texts) => pipeline(texts, createGzip({ level: constants.Z_BEST_SPEED }), buffer),
  decompress: (bytes) => promisify(gunzip)(bytes, { maxOutputLength: copyBytesMax }),
};

/** What a client knows about its cluster. */
export type CopySource = Partial<Pick<ClusterClient, 'clusterId' | 'endpointStatus'>>;

export interface RegistryCopyOptions {
  /** `dataDir`: empty for no copy. `staleFor`: how old a copy may be. */
  readonly values: Pick<RoleClientValues, 'endpoints' | 'discoverySrv'> & Pick<RegistryValues, 'dataDir' | 'staleFor'>;
  readonly service: CopySource;
  /** The name of another datacenter; default: our own. */
  readonly datacenter?: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The registry as an earlier process knew it. */
export interface RestoredRegistry {
  readonly entries: readonly CatalogEntry[];
  readonly routing: readonly RoutingRow[];
  readonly revision: number;
  /** The key layouts that it has. */
  readonly prefixes: readonly string[];
  readonly isWhole: boolean;
  /** Labels of services that are known to have no instances. */
  readonly empty: readonly string[];
  /** How long ago it was last in sync with the cluster. */
  readonly ageMs: number;
}

type FollowedRegistry = Pick<Datacenter, 'catalog' | 'coverage' | 'isLoading' | 'lostForMs' | 'subscriptions'>;

/** Never rejects: without a usable directory there is no copy, and the log says so. */
export async function openRegistryCopy(
  options: RegistryCopyOptions,
  medium = realMedium,
): Promise<RegistryCopy | undefined> {
  const { values, log } = options;
  const { dataDir, staleFor } = values;
  if (dataDir === '' || staleFor === 0) return undefined;
  const path = pathOf(options);
  const format = await medium
    .read(path)
    .then(formatOf)
    .catch(() => 0);
  if (format > copyFormats.part) {
    const text = `the saved copy of the registry has format ${format}, and this rollcall knows only formats up to ${copyFormats.part}`;
    log.warn(`${text}: it is neither used nor replaced until you delete it`, { path, ...consequence });
    return undefined;
  }
  let isWritable = true;
  try {
    await medium.makeDirectory(dataDir);
  } catch (error) {
    isWritable = false;
    log.warn(`cannot save copies of the registry: ${messageOf(error)}`, consequence);
  }
  const home = await medium.home(dataDir).catch((error: unknown) => {
    if (isWritable) log.warn(`cannot save copies of the registry: ${messageOf(error)}`, consequence);
  });
  return home === undefined ? undefined : new RegistryCopy({ ...options, medium }, home, isWritable);
}

function pathOf({ datacenter, values }: RegistryCopyOptions): string {
  return join(values.dataDir, datacenter === undefined ? 'registry.gz' : `registry.${datacenter}.gz`);
}

/** Unpacks only the beginning of the file. 0 if there is no format in it. */
function formatOf(compressed: Buffer): number {
  const text = gunzipSync(compressed.subarray(0, formatBytesMax), { finishFlush: constants.Z_SYNC_FLUSH });
  return Number(/^\{"format":(\d+)/.exec(text.toString('latin1', 0, 40))?.[1] ?? 0);
}

const consequence = {
  consequence: 'after a restart while the cluster is unavailable, this process has no answers, or old ones',
};

export class RegistryCopy {
  readonly #options: RegistryCopyOptions & { readonly medium: CopyMedium };
  readonly #home: DataHome;
  readonly #path: string;
  #registry: FollowedRegistry | undefined;
  #timer: Timer | undefined;
  #saving: Promise<void> | undefined;
  /** Whether the log already says that saving fails. */
  #isFailing: boolean;
  /** What the file has: a version of the catalog, and when it was saved; at first, the start. */
  #savedVersion: number | undefined;
  #savedAtMs: number;
  #savedBytes = 0;
  #isClosed = false;

  constructor(options: RegistryCopyOptions & { readonly medium: CopyMedium }, home: DataHome, isWritable: boolean) {
    this.#options = options;
    this.#home = home;
    this.#path = pathOf(options);
    this.#isFailing = !isWritable;
    this.#savedAtMs = options.clock.monotonicMs();
  }

  /** The services that the last process used. Never rejects. */
  async usedLabels(): Promise<readonly string[]> {
    const { medium } = this.#options;
    try {
      const [header = ''] = linesOf(await medium.decompress(await medium.read(this.#path)));
      return (JSON.parse(header) as CopyHeader).used?.map(String) ?? [];
    } catch {
      return []; // they are followed from their next use
    }
  }

  /** Undefined if there is no copy, or none that may be used. Then the log has the reason. */
  async read(prefix: string, takesPart = false): Promise<RestoredRegistry | undefined> {
    const { clock, log, medium } = this.#options;
    try {
      const bytes = await medium.decompress(await medium.read(this.#path));
      const lines = linesOf(bytes);
      const header = JSON.parse(lines.next().value ?? '') as CopyHeader;
      const ageMs = header.ageMs + msSince(header.savedAt, this.#home, clock);
      const problem = this.#problemOf(header, prefix, ageMs);
      if (problem !== undefined) throw new Error(problem);
      const isWhole = header.format === copyFormats.whole;
      if (!isWhole && !takesPart) throw new Error('it has only the services that were in use, not all');
      const entries: CatalogEntry[] = [];
      let count = 0;
      for (const line of lines) {
        const entry = parseEntry(line);
        if (entry !== undefined) entries.push(entry);
        if (++count % entriesPerTurn === 0) await this.#nextTurn();
      }
      return {
        entries,
        routing: header.routing ?? [],
        revision: header.revision,
        prefixes: header.prefixes,
        ageMs,
        isWhole,
        empty: header.empty?.map(String) ?? [],
      };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      log.warn('ignoring the saved copy of the registry', { path: this.#path, reason: messageOf(error) });
      return undefined;
    }
  }

  /** From now on, saves this registry whenever it has changed. If called again, does so soon. */
  keep(registry: FollowedRegistry): void {
    if (this.#isClosed || this.#saving !== undefined) return;
    this.#registry = registry;
    this.#timer?.cancel();
    this.#saveAfter(Math.max(0, this.#savedAtMs + shortPauseMs - this.#options.clock.monotonicMs()));
  }

  /** Saves once more. Never rejects. */
  async close(): Promise<void> {
    const registry = this.#registry;
    this.#isClosed = true;
    this.#timer?.cancel();
    if (registry === undefined) return;
    const last = (this.#saving ?? Promise.resolve()).then(() => this.#save(registry));
    await atMost(this.#options.clock, closeMsMax, last);
  }

  /** Removes the file. Never rejects: a file that stays is ignored when it is too old. */
  async discard(): Promise<void> {
    this.#isClosed = true;
    this.#registry = undefined;
    this.#timer?.cancel();
    await this.#saving;
    const { log, medium } = this.#options;
    await medium.remove(this.#path).catch((error: unknown) => {
      log.warn(`cannot remove the saved copy of a datacenter: ${messageOf(error)}`, { path: this.#path });
    });
  }

  #problemOf({ format, ...saved }: CopyHeader, prefix: string, ageMs: number): string | undefined {
    const { service, values } = this.#options;
    const { staleFor } = values;
    if (format !== copyFormats.whole && format !== copyFormats.part)
      return 'another version of Rollcall has written it';
    if (!this.#names().some((name) => saved.endpoints.includes(name)))
      return `it is of the cluster at ${saved.endpoints.join(', ')}, which the settings do not name`;
    const clusterId = service.clusterId?.toString(16) ?? saved.clusterId;
    if (saved.clusterId !== '' && saved.clusterId !== clusterId)
      return `it is of the cluster ${saved.clusterId}, but the endpoints belong to the cluster ${clusterId}`;
    if (!saved.prefixes.includes(prefix)) return `it has no keys below ${prefix}`;
    if (ageMs >= staleFor) return `it was last current ${Math.round(ageMs / 1000)} s ago, longer than --stale-for`;
    return undefined;
  }

  /** How the settings name the cluster. A change over to TLS does not change that. */
  #names(): readonly string[] {
    const { discoverySrv, endpoints } = this.#options.values;
    return discoverySrv === '' ? endpoints.map(placeOf) : [discoverySrv];
  }

  #saveAfter(delayMs: number): void {
    const { clock } = this.#options;
    this.#timer = clock.after(delayMs, () => {
      const registry = this.#registry!;
      this.#saving = (this.#isDue(registry) ? this.#save(registry) : Promise.resolve()).then(() => {
        this.#saving = undefined;
        if (this.#isClosed) return;
        this.#saveAfter(Math.max(pauseMinMs, (this.#savedBytes / savedBytesPerSecond) * 1000));
      });
    });
  }

  #isDue({ catalog }: FollowedRegistry): boolean {
    const { clock, values } = this.#options;
    const refreshMs = Math.min(refreshMaxMs, values.staleFor / refreshesPerLife);
    return catalog.version !== this.#savedVersion || clock.monotonicMs() - this.#savedAtMs >= refreshMs;
  }

  /** A failure is logged once, until saving succeeds again. The last copy then stays as it is. */
  async #save(registry: FollowedRegistry): Promise<void> {
    // It may lack instances: some of a snapshot, or those that are about to be held.
    if (registry.isLoading || (registry.catalog.silent?.names.size ?? 0) > 0) return;
    const { clock, log, medium } = this.#options;
    const { version } = registry.catalog;
    const savedAtMs = clock.monotonicMs();
    try {
      await medium.replace(this.#path, await medium.compress(this.#textOf(registry)));
      this.#savedVersion = version;
      this.#savedAtMs = savedAtMs;
      if (this.#isFailing) log.info('saving copies of the registry again', { path: this.#path });
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) log.warn(`cannot save a copy of the registry: ${messageOf(error)}`, consequence);
      this.#isFailing = true;
    }
  }

  async *#textOf({ catalog, coverage, lostForMs, subscriptions }: FollowedRegistry): AsyncGenerator<string> {
    const { clock, service } = this.#options;
    const learned = service.endpointStatus?.().map(({ endpoint }) => placeOf(endpoint)) ?? [];
    const header: CopyHeader = {
      format: coverage.isWhole ? copyFormats.whole : copyFormats.part,
      clusterId: service.clusterId?.toString(16) ?? '',
      endpoints: [...new Set([...this.#names(), ...learned])],
      prefixes: catalog.layouts.filter((layout) => catalog.hasLoaded(layout)).map(({ prefix }) => prefix),
      used: subscriptions.services().map(({ service }) => labelOfService(service)),
      routing: catalog.routing.rows(),
      empty: coverage.labels.filter((label) => catalog.service(label) === undefined),
      revision: catalog.revision,
      savedAt: timeToSave(this.#home, clock),
      ageMs: lostForMs,
    };
    const entries = catalog.entries();
    let text = `${JSON.stringify(header)}\n`;
    let count = 0;
    this.#savedBytes = 0;
    for (const entry of entries) {
      text += `${formatEntry(entry)}\n`;
      if (++count % entriesPerTurn !== 0) continue;
      this.#savedBytes += text.length;
      yield text;
      text = '';
      await this.#nextTurn();
    }
    yield text;
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.atTurnEnd(resolve));
  }
}

/** An endpoint without its scheme. */
function placeOf(endpoint: string): string {
  const { path, authority } = parseEndpoint(endpoint);
  return path ?? authority;
}

function* linesOf(bytes: Buffer): Generator<string, undefined> {
  for (let start = 0; start < bytes.length; ) {
    const end = bytes.indexOf(10, start);
    yield bytes.toString('utf8', start, end === -1 ? bytes.length : end);
    if (end === -1) return undefined;
    start = end + 1;
  }
  return undefined;
}
