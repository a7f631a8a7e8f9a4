// Who may still return an instance that was drained: the DNS responders and proxies whose answers
// are older than the mark. When all have confirmed it, their clients may use older answers for one
// more TTL, and proxies may still have requests and connections at the instance. Readers in
// other datacenters write their records into their own clusters.

import { isDenied } from '../../common/client/is-denied.ts';
import { printableLine } from '../../common/printable-text.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { drainRecords } from '../records/drains/drained-instances.ts';
import {
  type OpenTraffic,
  type ReaderRecord,
  type ReadPosition,
  readerOfName,
  readerRecords,
} from '../records/reports/reader-record.ts';
import type { Reporter } from '../records/reports/usage-keys.ts';

/** So many readers may confirm at the same time. */
const promptReadersMax = 100;
/** The others write 2,000 confirmations a second. */
const msPerReader = 0.5;

export interface DrainProgress {
  /** How many have confirmed it. */
  readonly confirmed: number;
  /** The names of the others, such as `dns on host-a`. */
  readonly missing: readonly string[];
  /** How long clients may go on using an answer. */
  readonly ttlSeconds: number;
  /** What each proxy, and the direct clients of each reader, have at each of the instances. */
  readonly open: readonly (OpenTraffic & { readonly reader: string })[];
}

export interface ClusterProgress extends DrainProgress {
  /** All that have a record in that cluster, whatever they follow. */
  readonly readers: readonly Reporter[];
  /** The names of those that have confirmed it. */
  readonly confirmedBy: readonly string[];
}

export interface Drain {
  readonly instances: readonly Pick<OpenTraffic, 'service' | 'slot'>[];
  /** From which on their marks are set. */
  readonly revision: number;
}

/** Another datacenter whose readers may use the instances. */
export interface RemoteReaders {
  readonly name: string;
  readonly service: Pick<Service, 'range'>;
  /** The id of the cluster that has the instances, in hex. */
  readonly clusterId: string;
}

type Reader = ReadPosition & Pick<ReaderRecord, 'name' | 'ttlSeconds'>;

/** Over which time the readers of these instances should spread their confirmations of a drain. */
export async function confirmationSpreadMs(
  service: Pick<Service, 'range'>,
  instances: Drain['instances'],
  call: Call,
): Promise<number> {
  try {
    const names = servicesOf(instances);
    const readers = (await readerRecords.values({ service, call: () => call })).filter((it) => isConcerned(it, names));
    return Math.ceil(Math.max(0, readers.length - promptReadersMax) * msPerReader);
  } catch (error) {
    // A user who may set marks is not refused for that.
    if (!isDenied(error)) throw error;
    return 0;
  }
}

/** How far the readers of our own cluster are, or those of `remote`. */
export async function drainProgress(
  service: Pick<Service, 'range'>,
  { instances, revision }: Drain,
  call: Call,
  remote?: RemoteReaders,
): Promise<ClusterProgress> {
  const { kvs } = await (remote?.service ?? service).range(RangeRequest.create(readerRecords.range), call);
  const records = kvs.flatMap(({ value }) => readerRecords.parse(value) ?? []);
  const names = servicesOf(instances);
  const all = remote === undefined ? records : records.flatMap((record) => readersOfUs(record, remote));
  const readers = all.filter((reader: Reader) => isConcerned(reader, names));
  const marks = await newestMarks(service, call, new Set(readers.flatMap((it) => followed(it, names))), revision);
  const isBehind = (reader: Reader): boolean =>
    reader.follows === undefined
      ? reader.revision < revision
      : followed(reader, names).some((name) => reader.follows![name]! < marks.get(name)!);
  const adding = remote === undefined ? readersAddingServices(kvs, names, revision) : [];
  const behind = new Set([...readers.filter(isBehind).map(({ name }) => name), ...adding]);
  const drained = new Set(instances.map(nameOf));
  const open = readers
    .flatMap(({ name, open = [] }) => open.map((traffic) => ({ ...traffic, reader: name })))
    .filter((traffic) => drained.has(nameOf(traffic)));
  const isUnconfirmed = ({ direct }: OpenTraffic): boolean => direct?.state === 'unconfirmed';
  const clients = new Set(open.filter(isUnconfirmed).map(directClientsText));
  const confirmedBy = readers.flatMap(({ name }) => (behind.has(name) ? [] : name));
  return {
    open: open.filter((traffic) => !isUnconfirmed(traffic)),
    confirmed: confirmedBy.length,
    confirmedBy,
    missing: [...behind, ...clients].sort(),
    readers: kvs.map(({ key }) => readerOfName(readerRecords.nameOf(key))),
    ttlSeconds: Math.max(0, ...readers.map(({ ttlSeconds }) => ttlSeconds)),
  };
}

function servicesOf(instances: Drain['instances']): string[] {
  return [...new Set(instances.map(({ service }) => service))];
}

/** A reader without `follows` follows the whole registry, and has one revision for all of it. */
function isConcerned(reader: Reader, services: readonly string[]): boolean {
  return reader.follows === undefined || followed(reader, services).length > 0;
}

/** Those of the services for which the reader has a revision of their own. */
function followed({ follows = {} }: Reader, services: readonly string[]): string[] {
  return services.filter((name) => Object.hasOwn(follows, name));
}

/** For each service, the revision of its last mark up to `revision`. A reader of that service must have reached it. */
async function newestMarks(
  service: Pick<Service, 'range'>,
  call: Call,
  services: Iterable<string>,
  revision: number,
): Promise<Map<string, number>> {
  const newest = new Map<string, number>();
  for (const name of services) {
    const marks = await drainRecords.revisions({ service, call: () => call }, { below: `${name}/` });
    const upToDrain = marks.values().filter((at) => at <= revision);
    newest.set(
      name,
      upToDrain.reduce((a, b) => Math.max(a, b), 0),
    );
  }
  return newest;
}

/** They may have begun to follow a drained service just before its mark, and have not said so yet. */
function readersAddingServices(kvs: readonly KeyValue[], services: readonly string[], revision: number): string[] {
  return kvs.flatMap(({ modRevision, value }) => {
    const record = modRevision < revision && value.includes('"isAdding"') ? readerRecords.parse(value) : undefined;
    return record?.isAdding && record.follows && followed(record, services).length < services.length ? record.name : [];
  });
}

/** `gRPC Go at 127.0.0.1:41234 and 2 more through host on host-a` */
export function directClientsText({ direct, reader }: DrainProgress['open'][number]): string {
  const { clients = 0, names = [] } = direct ?? {};
  const more = clients > names.length ? ` and ${clients - names.length} more` : '';
  return printableLine(`${names.join(', ')}${more} through ${reader}`);
}

function readersOfUs({ name, remotes = [], ttlSeconds }: ReaderRecord, remote: RemoteReaders): readonly Reader[] {
  const positions = remotes.filter(({ clusterId }) => clusterId === remote.clusterId);
  return positions.map((position) => ({ ...position, name: `${name} in ${remote.name}`, ttlSeconds }));
}

/** The progress of all datacenters together. */
export function combinedProgress(parts: readonly DrainProgress[]): DrainProgress {
  return {
    confirmed: parts.reduce((sum, { confirmed }) => sum + confirmed, 0),
    missing: parts.flatMap(({ missing }) => missing),
    ttlSeconds: Math.max(0, ...parts.map(({ ttlSeconds }) => ttlSeconds)),
    open: parts.flatMap(({ open }) => open),
  };
}

function nameOf({ service, slot }: Drain['instances'][number]): string {
  return `${service}/${slot}`;
}
