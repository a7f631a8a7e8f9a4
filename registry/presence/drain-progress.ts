// Who may still return an instance that was drained: the DNS responders and proxies whose answers
// are older than the mark. When all have confirmed it, their clients may use older answers for one
// more TTL, and proxies may still have requests and connections at the instance. Readers in
// other datacenters write their records into their own clusters.

import { isDenied } from '../../common/client/is-denied.ts';
import { printableLine } from '../../common/printable-text.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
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
    const names = [...new Set(instances.map((instance) => instance.service))];
    const readers = (await readerRecords.values({ service, call: () => call })).filter(
      ({ follows }) => follows === undefined || names.some((name) => Object.hasOwn(follows, name)),
    );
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
  const names = [...new Set(instances.map((instance) => instance.service))];
  const followedBy = ({ follows = {} }: Reader): string[] => names.filter((name) => Object.hasOwn(follows, name));
  const readers = (remote === undefined ? records : records.flatMap((record) => readersOfUs(record, remote))).filter(
    (reader: Reader) => reader.follows === undefined || followedBy(reader).length > 0,
  );
  const marked = new Map<string, number>();
  for (const name of new Set(readers.flatMap(followedBy))) {
    const marks = await drainRecords.revisions({ service, call: () => call }, { below: `${name}/` });
    marked.set(
      name,
      [...marks.values()].reduce((newest, at) => (at <= revision ? Math.max(newest, at) : newest), 0),
    );
  }
  const isBehind = (reader: Reader): boolean =>
    reader.follows === undefined
      ? reader.revision < revision
      : followedBy(reader).some((name) => reader.follows![name]! < marked.get(name)!);
  const behind = readers.filter(isBehind).map(({ name }) => name);
  // Such a reader may have read a service just before its mark.
  const undecided = (remote === undefined ? kvs : []).flatMap(({ modRevision, value }) => {
    const record = modRevision < revision && value.includes('"isAdding"') ? readerRecords.parse(value) : undefined;
    return record?.isAdding && record.follows && followedBy(record).length < names.length ? record.name : [];
  });
  const drained = new Set(instances.map(nameOf));
  const open = readers
    .flatMap(({ name, open = [] }) => open.map((traffic) => ({ ...traffic, reader: name })))
    .filter((traffic) => drained.has(nameOf(traffic)));
  const isUnconfirmed = ({ direct }: OpenTraffic): boolean => direct?.state === 'unconfirmed';
  const clients = new Set(open.filter(isUnconfirmed).map(directClientsText));
  const missing = [...behind, ...undecided.filter((name) => !behind.includes(name)), ...clients];
  return {
    open: open.filter((traffic) => !isUnconfirmed(traffic)),
    confirmed: readers.length - behind.length,
    missing: missing.sort(),
    readers: kvs.map(({ key }) => readerOfName(readerRecords.nameOf(key))),
    ttlSeconds: Math.max(0, ...readers.map(({ ttlSeconds }) => ttlSeconds)),
  };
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
