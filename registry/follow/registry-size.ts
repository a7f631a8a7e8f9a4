// Decides for `--follow auto` whether the registry is small enough to follow all of it, in instances
// and in bytes. The limits for changing differ from the first one, so that a registry at the border does not flap.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Pace } from '../../common/client/pace.ts';
import { type Event, EventEventType, type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';

const instancesMax = { atStart: 20_000, whileSmall: 22_000, whileLarge: 18_000 } as const;
const mebibyte = 1024 * 1024;
/** Keys and values. In memory, they take about three times as much. */
const bytesMax = { toBegin: 32 * mebibyte, toGoOn: 36 * mebibyte } as const;
const timeoutMs = 10_000;

export function isSmall(instances: number, wasSmall: boolean | undefined): boolean {
  return instances <= instancesMax[wasSmall === undefined ? 'atStart' : wasSmall ? 'whileSmall' : 'whileLarge'];
}

/** Counts the bytes that a mirror of the whole registry delivers. etcd cannot say them in advance. */
export class RegistryBytes {
  /** Once it is true, it stays so, and nothing is counted any more. */
  isLarge = false;
  /** Whether a snapshot has fitted. */
  #hasLoaded = false;
  readonly #sizes = new Map<string, number>();
  #bytes = 0;

  page(kvs: readonly KeyValue[]): void {
    for (const kv of kvs) this.#put(kv);
  }

  snapshot(kvs: readonly KeyValue[]): void {
    this.#sizes.clear();
    this.#bytes = 0;
    for (const kv of kvs) this.#put(kv);
    this.#hasLoaded ||= !this.isLarge;
  }

  change(events: readonly Event[]): void {
    for (const { kv, type } of events) {
      if (type === EventEventType.PUT) this.#put(kv!);
      else this.#delete(kv!.key.toString('latin1'));
    }
  }

  #put({ key, value }: KeyValue): void {
    if (this.isLarge) return;
    const [name, size] = [key.toString('latin1'), key.length + value.length];
    this.#bytes += size - (this.#sizes.get(name) ?? 0);
    this.#sizes.set(name, size);
    this.isLarge = this.#bytes > bytesMax[this.#hasLoaded ? 'toGoOn' : 'toBegin'];
    if (this.isLarge) this.#sizes.clear();
  }

  #delete(name: string): void {
    this.#bytes -= this.#sizes.get(name) ?? 0;
    this.#sizes.delete(name);
  }
}

export async function countInstances(options: {
  readonly service: Service;
  readonly prefix: string;
  readonly pace?: Pace | undefined;
}): Promise<number> {
  const { pace, prefix, service } = options;
  const request = RangeRequest.create({ ...instanceRecords.under(prefix).range, countOnly: true });
  await pace?.room(request.key);
  return (await service.range(request, outgoingCall({ timeoutMs }))).count;
}
