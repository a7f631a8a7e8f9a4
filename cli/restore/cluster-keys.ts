// The calls of an online restore: it lists keys, reads them, and sends transactions. No read depends
// on an old revision, so a compaction cannot end a long restore. Calls are repeated while the
// cluster is busy or elects a leader. That is safe for writes too, because each compares revisions.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError, isTooLarge } from '../../common/wire/api/errors.ts';
import { type KeyValue, RangeRequest, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { get } from '../../common/wire/api/txn.ts';
import type { Session } from '../session.ts';

/** etcd 3.4 visits the whole rest of the range for each page, so pages are large. */
const pageKeys = 5_000;
const attemptsMax = 8;
const pauses = { minMs: 100, maxMs: 3_000 } as const;

type Calls = Pick<Session, 'call' | 'clock' | 'random'>;

export class ClusterKeys {
  readonly #service: Pick<Service, 'range' | 'txn'>;
  readonly #session: Calls;
  /** Until then, a failure more likely means wrong settings, and is reported at once. */
  #hasAnswered = false;

  constructor(service: Pick<Service, 'range' | 'txn'>, session: Calls) {
    this.#service = service;
    this.#session = session;
  }

  /** Yields the keys with the prefix, in order. Both are in latin1. */
  async *names(prefix: string): AsyncGenerator<string> {
    let { key, rangeEnd } = prefixRange(Buffer.from(prefix, 'latin1'));
    for (;;) {
      const request = RangeRequest.create({ key, rangeEnd, limit: pageKeys, keysOnly: true });
      const { kvs, more } = await this.#repeat(async () => this.#service.range(request, this.#session.call()));
      for (const kv of kvs) yield kv.key.toString('latin1');
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      key = Buffer.concat([last.key, Buffer.of(0)]);
    }
  }

  /** The row of each key, or undefined if it is absent. */
  async read(keys: readonly string[]): Promise<(KeyValue | undefined)[]> {
    const success = keys.map((key) => get(Buffer.from(key, 'latin1')));
    try {
      const request = TxnRequest.create({ success });
      const { responses } = await this.#repeat(async () => this.#service.txn(request, this.#session.call()));
      return responses.map(({ responseRange }) => responseRange?.kvs[0]);
    } catch (error) {
      if (keys.length === 1 || !isTooLarge(error)) throw error;
      const [first, second] = halves(keys);
      return [...(await this.read(first)), ...(await this.read(second))];
    }
  }

  /** Whether the comparisons held. If not, an earlier attempt may still have been carried out. */
  async commit(request: TxnRequest): Promise<boolean> {
    return (await this.#repeat(async () => this.#service.txn(request, this.#session.call()))).succeeded;
  }

  async #repeat<T>(send: () => Promise<T>): Promise<T> {
    const { clock, random } = this.#session;
    for (let failures = 0; ; failures++) {
      try {
        const response = await send();
        this.#hasAnswered = true;
        return response;
      } catch (error) {
        if (!this.#hasAnswered || !isTemporary(error) || failures + 1 === attemptsMax) throw error;
      }
      await sleep(clock, backoffMs(failures, { ...pauses, random }));
    }
  }
}

export function halves<T>(items: readonly T[]): readonly [T[], T[]] {
  const middle = Math.ceil(items.length / 2);
  return [items.slice(0, middle), items.slice(middle)];
}

function isTemporary(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  const { status } = error;
  return status === Status.UNAVAILABLE || status === Status.DEADLINE_EXCEEDED || isApiError(error, 'tooManyRequests');
}
