// Who may still return an instance that was drained: the DNS responders and proxies whose answers
// are older than the mark. When all have confirmed it, their clients may use older answers for one
// more TTL, and proxies may still have requests and connections at the instance.

import type { Call } from '../../common/api/call.ts';
import { RangeRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { drainedPrefix } from '../model/drained-instances.ts';
import { type OpenTraffic, parseReaderRecord, type ReaderRecord, readersPrefix } from './reader-presence.ts';

export interface DrainProgress {
  /** How many have confirmed it. */
  readonly confirmed: number;
  /** The names of the others, such as `dns on host-a`. */
  readonly missing: readonly string[];
  /** How long clients may go on using an answer. */
  readonly ttlSeconds: number;
  /** What each proxy has at each of the instances. */
  readonly open: readonly (OpenTraffic & { readonly reader: string })[];
}

export interface Drain {
  readonly instances: readonly Pick<OpenTraffic, 'service' | 'slot'>[];
  /** From which on their marks are set. */
  readonly revision: number;
}

export async function drainProgress(
  service: Pick<Service, 'range'>,
  { instances, revision }: Drain,
  call: Call,
): Promise<DrainProgress> {
  const { kvs } = await service.range(RangeRequest.create({ ...prefixRange(readersPrefix()) }), call);
  const names = [...new Set(instances.map((instance) => instance.service))];
  const followedBy = ({ follows = {} }: ReaderRecord): string[] => names.filter((name) => Object.hasOwn(follows, name));
  const readers = kvs
    .flatMap(({ value }) => parseReaderRecord(value) ?? [])
    .filter((reader) => reader.follows === undefined || followedBy(reader).length > 0);
  const marked = new Map<string, number>();
  for (const name of new Set(readers.flatMap(followedBy))) {
    const marks = await service.range(
      RangeRequest.create({ ...prefixRange(drainedPrefix(name)), keysOnly: true }),
      call,
    );
    marked.set(
      name,
      marks.kvs.reduce(
        (newest, { modRevision }) => (modRevision <= revision ? Math.max(newest, modRevision) : newest),
        0,
      ),
    );
  }
  const isBehind = (reader: ReaderRecord): boolean =>
    reader.follows === undefined
      ? reader.revision < revision
      : followedBy(reader).some((name) => reader.follows![name]! < marked.get(name)!);
  const missing = readers.filter(isBehind).map(({ name }) => name);
  const drained = new Set(instances.map(nameOf));
  const open = readers.flatMap(({ name, open = [] }) => open.map((traffic) => ({ ...traffic, reader: name })));
  return {
    open: open.filter((traffic) => drained.has(nameOf(traffic))),
    confirmed: readers.length - missing.length,
    missing: missing.sort(),
    ttlSeconds: Math.max(0, ...readers.map(({ ttlSeconds }) => ttlSeconds)),
  };
}

function nameOf({ service, slot }: Drain['instances'][number]): string {
  return `${service}/${slot}`;
}
