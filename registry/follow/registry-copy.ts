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
import { parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import type { RoleClientValues } from '../../common/client/role-client.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { type DataHome, msSince, timeToSave } from '../../common/runtime/disk/data-home.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { ensureDirectory } from '../../common/runtime/disk/durable-files.ts';
import { realDisk } from '../../common/runtime/disk/real-disk.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { RegistryValues } from '../catalog/registry-options.ts';
import type { RestoredRegistry } from '../catalog/restored-registry.ts';
import type { RoutingRow } from '../catalog/routing-table.ts';
import type { CatalogEntry } from '../catalog/stored-entries.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { type CopyHeader, copyFormats, copyHeaderSchema, formatEntry, parseEntry } from './copy-format.ts';
import type { Coverage } from './coverage.ts';
import type { Subscriptions } from './subscriptions.ts';

/** The pause between two saves grows with the copy, so that it takes a small part of the time. */
const pauseMinMs = 10_000;
const savedBytesPerSecond = 200_000;
/** The part of that pause which a change of traffic rules waits for. */
const urgentPausePart = 1 / 40;
const retry = { minMs: pauseMinMs, maxMs: 60_000 } as const;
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

export interface RegistryCopyOptions extends TaskEnvironment {
  /** `dataDir`: empty for no copy. `staleFor`: how old a copy may be. */
  readonly values: Pick<RoleClientValues, 'endpoints' | 'discoverySrv'> & Pick<RegistryValues, 'dataDir' | 'staleFor'>;
  readonly service: CopySource;
  /** The name of another datacenter; default: our own. */
  readonly datacenter?: string;
}

export interface Legacy {
  /** The services that the last process used. */
  readonly used: readonly string[];
  /** Empty if the copy is of another cluster. */
  readonly routing: readonly RoutingRow[];
}

interface FollowedRegistry {
  readonly catalog: Catalog;
  readonly coverage: Coverage;
  readonly subscriptions: Subscriptions;
  readonly isLoading: boolean;
  readonly lostForMs: number;
  ageMs(): number;
}

/** Never rejects. Undefined if no copy is wanted, or a newer release has saved one. */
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
  const copy = new RegistryCopy({ ...options, medium });
  await copy.makeDirectory();
  return copy;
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
  readonly #path: string;
  #registry: FollowedRegistry | undefined;
  readonly #task: Task;
  /** What the file has: a version of the catalog, and when it was saved; at first, the start. */
  #savedVersion: number | undefined;
  #savedAtMs: number;
  #savedBytes = 0;
  /** A directory that disappears later is not made again: its file system may have been unmounted. */
  #hadDirectory = false;

  constructor(options: RegistryCopyOptions & { readonly medium: CopyMedium }) {
    this.#options = options;
    this.#path = pathOf(options);
    const fields = { path: this.#path, ...consequence };
    this.#task = new Task(options, { name: 'save a copy of the registry', retry, fields, run: () => this.#save() });
    this.#savedAtMs = options.clock.monotonicMs();
  }

  /** Never rejects. After a failure, each save tries it again. */
  async makeDirectory(): Promise<void> {
    await this.#makeDirectory().catch((error: unknown) => this.#task.failed(error));
  }

  /** What a process needs of the last one even if it can read the cluster. Never rejects. */
  async legacy(prefix: string): Promise<Legacy | undefined> {
    const { medium } = this.#options;
    try {
      const [line = ''] = linesOf(await medium.decompress(await medium.read(this.#path)));
      const header = parseJson(copyHeaderSchema, line);
      const routing = this.#problemOf(header, prefix, 0) === undefined ? (header.routing ?? []) : [];
      return { used: header.used ?? [], routing };
    } catch {
      return undefined; // services are followed from their next use
    }
  }

  /** Undefined if there is no copy, or none that may be used. Then the log has the reason. */
  async read(prefix: string, takesPart = false): Promise<RestoredRegistry | undefined> {
    const { clock, log, medium, values } = this.#options;
    try {
      const bytes = await medium.decompress(await medium.read(this.#path));
      const lines = linesOf(bytes);
      const header = parseJson(copyHeaderSchema, lines.next().value ?? '');
      const ageMs = header.ageMs + msSince(header.savedAt, await medium.home(values.dataDir), clock);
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
      if (['ENOENT', 'ENOTDIR'].includes(codeOf(error))) return undefined;
      log.warn('ignoring the saved copy of the registry', { path: this.#path, reason: messageOf(error) });
      return undefined;
    }
  }

  /** From now on, saves this registry whenever it has changed. If called again, does so soon. */
  keep(registry: FollowedRegistry): void {
    this.#registry = registry;
    this.#task.want(this.#savedAtMs + shortPauseMs - this.#options.clock.monotonicMs());
  }

  /** Saves at once, unless it has just done so: old rules could send all clients to a version that was taken out. */
  rulesChanged(): void {
    this.#task.want(this.#savedAtMs + this.#pauseMs * urgentPausePart - this.#options.clock.monotonicMs());
  }

  /** Saves once more. Never rejects. */
  async close(): Promise<void> {
    await atMost(this.#options.clock, closeMsMax, this.#task.finish());
  }

  /** Removes the file. Never rejects: a file that stays is ignored when it is too old. */
  async discard(): Promise<void> {
    await this.#task.stop();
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

  async #makeDirectory(): Promise<void> {
    if (!this.#hadDirectory) await this.#options.medium.makeDirectory(this.#options.values.dataDir);
    this.#hadDirectory = true;
  }

  /** Resolves with the pause until the next look. After a failure, the last copy stays as it is. */
  async #save(): Promise<number> {
    const { clock, medium, values } = this.#options;
    const registry = this.#registry;
    if (registry === undefined) return pauseMinMs;
    await this.#makeDirectory();
    if (this.#isDue(registry)) {
      const [{ version }, savedAtMs] = [registry.catalog, clock.monotonicMs()];
      const home = await medium.home(values.dataDir);
      // The registry may have begun to load again meanwhile.
      if (!this.#isDue(registry)) return pauseMinMs;
      await medium.replace(this.#path, await medium.compress(this.#textOf(registry, home)));
      [this.#savedVersion, this.#savedAtMs] = [version, savedAtMs];
    }
    return this.#pauseMs;
  }

  get #pauseMs(): number {
    return Math.max(pauseMinMs, (this.#savedBytes / savedBytesPerSecond) * 1000);
  }

  #isDue({ catalog, isLoading }: FollowedRegistry): boolean {
    // It may lack instances: some of a snapshot, or those that are about to be held.
    if (isLoading || (catalog.silent?.names.size ?? 0) > 0) return false;
    const { clock, values } = this.#options;
    const refreshMs = Math.min(refreshMaxMs, values.staleFor / refreshesPerLife);
    const isOld = clock.monotonicMs() - this.#savedAtMs >= refreshMs;
    return this.#task.isStopped || catalog.version !== this.#savedVersion || isOld;
  }

  async *#textOf(registry: FollowedRegistry, home: DataHome): AsyncGenerator<string> {
    const { catalog, coverage, lostForMs, subscriptions } = registry;
    const ageMs = registry.ageMs();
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
      savedAt: timeToSave(home, clock),
      ageMs: Number.isFinite(ageMs) ? Math.ceil(ageMs) : lostForMs,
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
  for (let start = 0; start < bytes.length;) {
    const end = bytes.indexOf(10, start);
    yield bytes.toString('utf8', start, end === -1 ? bytes.length : end);
    if (end === -1) return undefined;
    start = end + 1;
  }
  return undefined;
}
