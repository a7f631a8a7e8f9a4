// The first reads of many mirrors, in few calls. Those that begin in one turn share a transaction. A caller
// that is about to open mirrors can also read their keys together with its own.

import type { Clock } from '../../runtime/clock.ts';
import { RangeRequest, type RangeResponse, TxnRequest } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { get } from '../../wire/api/txn.ts';
import { Gatherer } from '../gatherer.ts';
import { outgoingCall, requireLeader } from '../outgoing-call.ts';
import type { KeyRange } from '../prefix-range.ts';

export const pageKeysDefault = 1_000;
export const readTimeoutMs = 10_000;

export class MirrorReads {
  readonly #service: Pick<Service, 'range' | 'txn'>;
  readonly #clock: Clock;
  readonly #gatherer: Gatherer<RangeRequest, RangeResponse>;
  /** What `ahead` has read, until the end of that turn. */
  #fresh: (readonly [RangeRequest, RangeResponse])[] = [];

  constructor(service: Pick<Service, 'range' | 'txn'>, clock: Clock) {
    this.#service = service;
    this.#clock = clock;
    this.#gatherer = new Gatherer({
      clock,
      one: (request) => service.range(request, outgoingCall({ metadata: requireLeader, timeoutMs: readTimeoutMs })),
      all: (requests) => this.#readAll(requests, readTimeoutMs),
    });
  }

  /** The first page of a range, at the newest revision. */
  async firstPage(range: KeyRange): Promise<RangeResponse> {
    const found = this.#fresh.find(([{ key, rangeEnd }]) => key.equals(range.key) && rangeEnd.equals(range.rangeEnd));
    return found?.[1] ?? this.#gatherer.send(pageOf(range));
  }

  /** Any other read, which shares a transaction with those of the same turn. */
  range(request: RangeRequest): Promise<RangeResponse> {
    return this.#gatherer.send(request);
  }

  /** Resolves with the responses to `ranges` and then to `others`. Mirrors that are opened at once need no read. */
  async ahead(
    ranges: readonly KeyRange[],
    others: readonly RangeRequest[],
    timeoutMs: number,
  ): Promise<readonly RangeResponse[]> {
    const pages = ranges.map(pageOf);
    const responses = await this.#readAll([...pages, ...others], timeoutMs);
    if (this.#fresh.length === 0) this.#clock.atTurnEnd(() => (this.#fresh = []));
    this.#fresh.unshift(...pages.map((page, at) => [page, responses[at]!] as const));
    return responses;
  }

  async #readAll(requests: readonly RangeRequest[], timeoutMs: number): Promise<readonly RangeResponse[]> {
    const request = TxnRequest.create({ success: requests.map((each) => get(each)) });
    const { header, responses } = await this.#service.txn(
      request,
      outgoingCall({ metadata: requireLeader, timeoutMs }),
    );
    // The inner headers have only a revision.
    return responses.map(({ responseRange }) => ({ ...responseRange!, header }));
  }
}

function pageOf({ key, rangeEnd }: KeyRange): RangeRequest {
  return RangeRequest.create({ key, rangeEnd, limit: pageKeysDefault });
}
