// Refuses reads and writes of keys while the cluster has a newer format (format-guard.ts). Every part
// that uses the registry or Consul's KV gets its client from here. Leases are still renewed, so
// what was registered stays. Calls that the proxy forwards for etcd clients do not come this way.

import { isRead } from '../../common/client/calls/retry-policy.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { withCalls } from '../../common/client/with-calls.ts';
import type { Logger } from '../../common/log.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { productVersion } from '../../common/version.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { declareKey } from './declaration.ts';
import { overwritten } from './lifetimes.ts';
import { quoted } from './names/dns-label.ts';

/** A call after this time reads the format again, without waiting for it. */
const knownForMs = 10_000;
/** A read does no harm, so it accepts an answer that is this much older. */
const readLeewayMs = 40_000;
/** The same for a user who may not read the key: each attempt is a line in the audit log. */
const deniedForMs = 600_000;
const timeoutMs = 5_000;

export interface FormatGuardOptions {
  readonly clock: Clock;
  readonly log: Logger;
  /** The prefix of the registry; default `/rollcall/`. */
  readonly prefix?: string;
  /** How long calls may wait for the format to be read, if that is longer than the default. */
  readonly readTimeoutMs?: number;
}

/** The same client, whose calls of keys reject with NewerKeyFormat. */
export function withFormatGuard<Client extends Service>(client: Client, options: FormatGuardOptions): Client {
  const guard = new FormatGuard(client, options);
  return withCalls(client, {
    range: (request, call) => guard.run(call, () => client.range(request, call), readLeewayMs),
    put: (request, call) => guard.run(call, () => client.put(request, call)),
    deleteRange: (request, call) => guard.run(call, () => client.deleteRange(request, call)),
    txn: (request, call) => guard.run(call, () => client.txn(request, call), isRead('txn', request) ? readLeewayMs : 0),
  });
}

class FormatGuard {
  readonly #service: Service;
  readonly #options: FormatGuardOptions;
  #refusal: NewerKeyFormat | undefined;
  /** When to read the format again, on the monotonic clock; undefined until it has been read. */
  #dueMs: number | undefined;
  #reading: Promise<void> | undefined;

  constructor(service: Service, options: FormatGuardOptions) {
    this.#service = service;
    this.#options = options;
  }

  run<T>(call: Call, send: () => MaybePromise<T>, leewayMs = 0): MaybePromise<T> {
    if (this.#dueMs === undefined || this.#refusal !== undefined) {
      return this.#readFor(call).then(() => (this.#refusal === undefined ? send() : Promise.reject(this.#refusal)));
    }
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs >= this.#dueMs + leewayMs) {
      this.#dueMs = nowMs + knownForMs;
      // Other calls report that the cluster is unavailable.
      this.#read(outgoingCall({ timeoutMs })).catch(() => {});
    }
    return send();
  }

  /** Calls share a read, but none waits beyond its deadline. */
  #readFor(call: Call): Promise<void> {
    const sharedMs = Math.max(timeoutMs, this.#options.readTimeoutMs ?? 0);
    const leftMs = call.timeoutMs ?? sharedMs;
    if (leftMs < sharedMs && this.#reading !== undefined)
      return withDeadline(this.#options.clock, leftMs, this.#reading);
    if (leftMs < sharedMs) return this.#read(call);
    this.#reading ??= this.#read(outgoingCall({ timeoutMs: sharedMs })).finally(() => (this.#reading = undefined));
    return this.#reading;
  }

  async #read(call: Call): Promise<void> {
    const { clock, log, prefix } = this.#options;
    const request = RangeRequest.create({ key: Buffer.from(formatRecord.under(prefix).key()), serializable: true });
    try {
      const [row] = (await this.#service.range(request, call)).kvs;
      const refusal = row === undefined ? undefined : formatRefusal(row);
      if (refusal !== undefined && this.#refusal === undefined) log.error(refusal.message);
      this.#refusal = refusal;
      this.#dueMs = clock.monotonicMs() + knownForMs;
    } catch (error) {
      if (!isDenied(error)) throw error;
      // A role that an operator made for one service may not include the key.
      this.#dueMs = clock.monotonicMs() + deniedForMs;
    }
  }
}

const keyFormat = 1;

class NewerKeyFormat extends Error {
  override readonly name = 'NewerKeyFormat';
}

/**
 * The format of all keys that Rollcall keeps in a cluster, below `/rollcall/` and `/rollcall-kv/`. One key has its
 * number; without it, the format is 1. New fields and new kinds of keys do not change the format, because readers
 * ignore them. A release that changes the meaning of a key raises the number first, and older processes then neither
 * read nor write. Why this build must not use the keys, given the row of `formatKey`; undefined if it may.
 */
export function formatRefusal({ key, value }: Pick<KeyValue, 'key' | 'value'>): NewerKeyFormat | undefined {
  const text = value.toString().trim();
  const isNumber = /^[1-9]\d{0,8}$/.test(text);
  if (isNumber && Number(text) <= keyFormat) return undefined;
  return new NewerKeyFormat(
    `the keys in the cluster have format ${isNumber ? text : quoted(text)} (${key}), but rollcall ${productVersion} ` +
      `knows only format ${keyFormat}, and leaves them as they are: upgrade rollcall on this host`,
  );
}

/** The number of the format (`formatRefusal`). */
export const formatRecord = declareKey({
  key: 'registry/format',
  description: 'the [format of the keys](upgrading.md), if it is not 1',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});
