// One RangeStream call (etcd 3.7): sends a range of any size in parts, all at the revision of the
// first. Between parts, the event loop does other work, and the stream waits for a client that
// reads slowly. So neither memory nor latency depends on the size of the range. Only the last part
// has the header, `count` and `more`.

import type { Inbound, MaybePromise, Outbound } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type RangeRequest,
  RangeResponse,
  type RangeStreamResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Alarms } from '../cluster/alarms.ts';
import { keyRange } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { RangeChunks } from '../mvcc/range-chunks.ts';
import type { Replica } from '../replica/replica.ts';
import type { Headers } from './headers.ts';
import { checkRangeStream } from './request-checks.ts';

export interface RangeStreamParts {
  readonly store: MvccStore;
  readonly replica: Replica;
  readonly alarms: Alarms;
  readonly headers: Headers;
  /** Throws, or rejects, if the client may not read the range. */
  readonly admit: (request: RangeRequest) => MaybePromise<unknown>;
  /** Resolves when the next part may be read. Rejects if the client has cancelled. */
  readonly turn: () => Promise<void>;
}

export class RangeStream implements Inbound<RangeRequest> {
  readonly #parts: RangeStreamParts;
  readonly #out: Outbound<RangeStreamResponse>;
  #over = false;
  /** Resumes a stream that waits for room. */
  #resume: (() => void) | undefined;

  constructor(parts: RangeStreamParts, out: Outbound<RangeStreamResponse>) {
    this.#parts = parts;
    this.#out = out;
    out.onDrain(() => this.#resume?.());
  }

  message(request: RangeRequest): void {
    this.#serve(request).catch((error: Error) => {
      if (this.#over) return;
      this.#over = true;
      this.#out.fail(error);
    });
  }

  end(): void {}

  cancel(): void {
    this.#over = true;
    this.#resume?.();
  }

  async #serve(request: RangeRequest): Promise<void> {
    const { replica, alarms, store, headers, admit, turn } = this.#parts;
    checkRangeStream(request);
    if (!request.serializable) await replica.linearize();
    if (alarms.corrupt) throw apiError('corrupt');
    await turn();
    // All parts show the revision of this moment.
    const admission = admit(request);
    if (admission instanceof Promise) await admission;
    const revisionNow = store.readRevision;
    const { revision, keysOnly, countOnly } = request;
    const chunks = new RangeChunks({ store, range: keyRange(request.key, request.rangeEnd), revision, keysOnly });
    const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    const last = RangeResponse.create();
    if (!countOnly) {
      for (;;) {
        if (!(await this.#hasRoom())) return;
        last.kvs = await chunks.next(limit - last.count);
        last.count += last.kvs.length;
        if (chunks.done || last.count === limit) break;
        if (this.#over) return;
        if (last.kvs.length > 0) this.#out.send({ rangeResponse: RangeResponse.create({ kvs: last.kvs }) });
        await turn();
      }
    }
    const sent = last.count;
    while (!chunks.done && !this.#over) {
      last.count += chunks.count();
      if (!chunks.done) await turn();
    }
    last.more = !countOnly && last.count > sent;
    last.header = headers.at(revisionNow);
    if (!(await this.#hasRoom())) return;
    this.#out.send({ rangeResponse: last });
    this.#over = true;
    this.#out.end();
  }

  /**
   * Waits until the client has read enough, so that nothing is read from the store for a client
   * that does not read. Returns false if the client has cancelled.
   */
  async #hasRoom(): Promise<boolean> {
    while (!this.#out.writable && !this.#over) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
    return !this.#over;
  }
}
