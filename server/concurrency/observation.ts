// Reports the leader of an election, and the value that it proclaims, whenever they change. A
// client that reads slowly gets only the newest state: at most one response is waiting.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  EventEventType,
  type KeyValue,
  type LeaderRequest,
  type LeaderResponse,
  RangeRequestSortOrder,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type InnerService, innerCall } from './inner-call.ts';
import { KeyWatch, type WatchedKeys } from './key-watch.ts';
import { asEtcdTells, inCreationOrder, linePrefix } from './waiting-line.ts';

export class Observation implements Inbound<LeaderRequest> {
  readonly #service: InnerService;
  readonly #call: Call;
  readonly #out: Outbound<LeaderResponse>;
  #watch: KeyWatch | undefined;
  /** The newest response, if the client had no room for it. */
  #unsent: LeaderResponse | undefined;
  #over = false;

  constructor(service: InnerService, call: Call, out: Outbound<LeaderResponse>) {
    this.#service = service;
    this.#call = innerCall(call);
    this.#out = out;
    out.onDrain(() => this.#drained());
  }

  message({ name }: LeaderRequest): void {
    this.#look(linePrefix(name)).catch((error: unknown) => this.#fail(asEtcdTells(error) as Error));
  }

  /** The client sends only one request; responses continue until it cancels. */
  end(): void {}

  cancel(): void {
    this.#over = true;
    this.#unsent = undefined;
    this.#watch?.close();
  }

  /**
   * Reads the current leader. If there is one, watches its key, otherwise the first key to be
   * created.
   */
  async #look(prefix: Buffer): Promise<void> {
    const { header, kvs } = await this.#service.range(
      inCreationOrder(prefix, RangeRequestSortOrder.ASCEND),
      this.#call,
    );
    if (this.#over) return;
    const leader = kvs[0];
    if (leader === undefined) this.#awaitLeader(prefix, header!.revision + 1);
    else this.#follow(prefix, leader, { header, kv: leader });
  }

  #awaitLeader(prefix: Buffer, startRevision: number): void {
    this.#open(prefix, { ...prefixRange(prefix), startRevision }, ({ header, events }) => {
      const kv = events.find(({ type }) => type === EventEventType.PUT)?.kv;
      if (kv === undefined) return;
      // The response may include later revisions, so the header names the one that made the leader.
      this.#follow(prefix, kv, { header: { ...header!, revision: kv.modRevision }, kv });
    });
  }

  #follow(prefix: Buffer, { key }: KeyValue, answer: LeaderResponse): void {
    this.#send(answer);
    this.#open(prefix, { key, startRevision: answer.header!.revision + 1 }, ({ header, events }) => {
      for (const { type, kv } of events) {
        if (type === EventEventType.DELETE) {
          this.#again(prefix);
          return;
        }
        this.#send({ header, kv });
      }
    });
  }

  #open(prefix: Buffer, keys: WatchedKeys, events: (response: WatchResponse) => void): void {
    this.#watch?.close();
    if (this.#over) return;
    const lost = (error: Error): void => {
      if (isApiError(error, 'compacted')) this.#again(prefix);
      else this.#fail(error);
    };
    this.#watch = new KeyWatch(this.#service, this.#call, [keys], { events, lost });
  }

  #again(prefix: Buffer): void {
    this.#watch?.close();
    this.#look(prefix).catch((error: unknown) => this.#fail(asEtcdTells(error) as Error));
  }

  #send(response: LeaderResponse): void {
    if (this.#over) return;
    if (this.#out.writable) this.#out.send(response);
    else this.#unsent = response;
  }

  #drained(): void {
    const response = this.#unsent;
    this.#unsent = undefined;
    if (response !== undefined) this.#send(response);
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }
}
