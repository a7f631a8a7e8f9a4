// Adapter: the file `<data-dir>/proxy/cluster`, in which a proxy keeps the members' URLs, so that
// it starts when all members of its settings are gone. The format is etcd's, with more fields:
//
//   {"PeerURLs":["http://10.0.0.1:2380"],"ClientURLs":["http://10.0.0.1:2379"],…}

import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import * as v from 'valibot';
import type { Logger } from '../../common/log.ts';
import * as field from '../../common/records/fields.ts';
import { ensureDirectory, replaceFile } from '../../common/runtime/disk/durable-files.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { StartError } from '../../common/runtime/role.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { isPeerUrl } from '../peer/peer-target.ts';

export interface KnownCluster {
  readonly peerUrls: readonly string[];
  /** Unknown in a file of etcd's: empty. */
  readonly clientUrls: readonly string[];
  readonly clusterId: bigint | undefined;
  /** What the settings said then; see `UpstreamSearch`. Undefined in a file of etcd's. */
  readonly settings: readonly string[] | undefined;
}

/** Limit for URLs; no real cluster has more. */
const urlsMax = 1_000;

export class ClusterFile {
  readonly path: string;
  /** From the last run; undefined if there is no usable file. */
  readonly last: KnownCluster | undefined;
  readonly #task: Task;
  #text = '';

  private constructor(path: string, last: KnownCluster | undefined, environment: TaskEnvironment) {
    this.path = path;
    this.last = last;
    const run = (): Promise<void> => replaceFile(path, `${this.#text}\n`);
    this.#task = new Task(environment, { name: 'save the URLs of the members', fields: { path }, run });
  }

  /** Creates the directory. Rejects with a StartError; a damaged file is only reported. */
  static async open(dataDir: string, environment: TaskEnvironment): Promise<ClusterFile> {
    const directory = join(resolve(dataDir), 'proxy');
    await ensureDirectory(directory).catch((error: Error) => {
      throw new StartError(error.message, { cause: error });
    });
    const path = join(directory, 'cluster');
    return new ClusterFile(path, await read(path, environment.log), environment);
  }

  /** Never throws: without the file, the proxy depends on its settings again. */
  save({ peerUrls, clientUrls, clusterId, settings }: KnownCluster): void {
    const id = clusterId === undefined ? {} : { ClusterID: clusterId.toString(16) };
    const text = JSON.stringify({ PeerURLs: peerUrls, ClientURLs: clientUrls, ...id, Settings: settings });
    if (text === this.#text) return;
    this.#text = text;
    this.#task.want();
  }

  close(): void {
    void this.#task.stop();
  }
}

async function read(path: string, log: Logger): Promise<KnownCluster | undefined> {
  try {
    return parseCluster(await readFile(path, 'utf8'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    log.warn('cannot read the saved URLs of the members; ignoring them', { path, error: String(error) });
    return undefined;
  }
}

/** Throws an Error that says what is wrong. */
export function parseCluster(text: string): KnownCluster {
  const json: unknown = JSON.parse(text);
  const fields = isMapping(json) ? json : {};
  const peerUrls = stringsOf(fields, 'PeerURLs').filter(isPeerUrl);
  if (peerUrls.length === 0) throw new Error('PeerURLs has no URL');
  const id = fields.ClusterID;
  return {
    peerUrls,
    clientUrls: fields.ClientURLs === undefined ? [] : stringsOf(fields, 'ClientURLs').filter(isPeerUrl),
    clusterId: typeof id === 'string' && /^[0-9a-f]{1,16}$/.test(id) ? BigInt(`0x${id}`) : undefined,
    settings: fields.Settings === undefined ? undefined : stringsOf(fields, 'Settings'),
  };
}

function stringsOf(fields: Readonly<Record<string, unknown>>, name: string): readonly string[] {
  return v.parse(field.textList(urlsMax, `${name} is not a list of URLs`), fields[name]);
}
