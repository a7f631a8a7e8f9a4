// What remains of a host whose agent went silent: the last values of its node and of its instances.
// The keeper writes them under one lease for each host, which nobody renews. Consul's API lists them
// as failed, so that monitoring sees a dead host. No answer to "where is web?" ever contains them.

import { declareRecord, defaultPrefix } from '../declaration.ts';
import { formatInstance } from '../instances/instance.ts';
import { instanceRecords } from '../instances/instance-value.ts';
import { instanceKeyBelow } from '../layouts/key-layout.ts';
import { withLease } from '../lifetimes.ts';

/** As long as Consul's `reconnect_timeout`. */
export const failedTtlSeconds = 72 * 3_600;

/** `/rollcall/registry/failed/`, or with a service the prefix of its records. */
export function failedPrefix(service?: string, prefix: string = defaultPrefix): string {
  const all = failedInstanceRecords.under(prefix).prefix;
  return service === undefined ? all : `${all}${service}/`;
}

/** The key that the instance had; undefined if `key` is not the record of a failed instance. */
export function keyOfFailed(key: string, prefix: string = defaultPrefix): string | undefined {
  return instanceKeyBelow(failedPrefix(undefined, prefix), key, prefix);
}

/** An instance of a failed host. */
export const failedInstanceRecords = declareRecord({
  key: 'registry/failed/SERVICE/SLOT',
  description: 'the last value of an instance of a [failed host](holds.md#failed-hosts)',
  writers: ['keeper'],
  lifetime: withLease,
  read: (value, name) => instanceRecords.read(value, name),
  format: formatInstance,
  unreadable: 'absent',
});
