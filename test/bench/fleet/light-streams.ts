// The long-lived streams of a light client: renewals of a lease, and watches. A stream that ends is
// opened again after a random pause, and each watch then resumes at the last revision it has:
// a host asks for that again, to see that the history is the same.

import { resumptionParts } from '../../../common/client/watch/resumption-parts.ts';
import { outageMs } from '../../../common/client/watch/stream-liveness.ts';
import type { Event } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { type LightChannel, retryMs } from './light-channel.ts';
import type { LightConnection } from './light-connection.ts';
import type { Resumption, Step } from './script.ts';

/** The id in the answer to a progress request, which holds for all watches of the stream. */
const allWatches = -1;

abstract class LightStream {
  protected readonly channel: LightChannel;
  readonly #first: Step;
  #open: { readonly connection: LightConnection; readonly id: number } | undefined;
  #isPausing = false;
  #failures = 0;
  /** Undefined while the member answers. */
  #lostAtMs: number | undefined;

  constructor(channel: LightChannel, first: Step) {
    this.channel = channel;
    this.#first = first;
  }

  protected abstract receive(message: Buffer): void;
  /** Sends what a new stream needs. */
  protected abstract resume(): void;
  /** What it waits for after an outage. */
  protected room(): Promise<unknown> | undefined {
    return undefined;
  }

  /** Drops the message while the stream waits to be opened again. */
  protected write(message: Buffer): void {
    if (this.#isPausing || this.channel.isClosed) return;
    this.#open ??= this.channel.open(this.#first, {
      message: (received) => {
        this.#failures = 0;
        this.#lostAtMs = undefined;
        this.receive(received);
      },
      ended: (_, text) => this.#ended(text),
    });
    this.#open.connection.send(this.#open.id, message, false);
  }

  #ended(text: string): void {
    if (this.channel.isClosed) return;
    this.#open = undefined;
    this.#isPausing = true;
    this.channel.failed(this.#first, text);
    const lostAtMs = this.#lostAtMs ?? performance.now();
    this.#lostAtMs = lostAtMs;
    setTimeout(
      async () => {
        if (performance.now() - lostAtMs >= outageMs) await this.room();
        this.#isPausing = false;
        this.resume();
      },
      retryMs(this.#failures++),
    );
  }
}

export class RenewalStream extends LightStream {
  readonly #body: Buffer;
  readonly #timer: NodeJS.Timeout;

  /** Renews in each period. */
  constructor(channel: LightChannel, step: Step, periodMs: number) {
    super(channel, step);
    this.#body = channel.owner.bodyOf(step);
    this.#timer = setInterval(() => (channel.isClosed ? clearInterval(this.#timer) : this.resume()), periodMs);
  }

  protected receive(message: Buffer): void {
    if (decode(methods.leaseKeepAlive.response, message).ttl <= 0) this.channel.owner.leaseLost();
  }

  protected resume(): void {
    this.write(this.#body);
  }
}

interface Watch {
  readonly step: Step;
  readonly isUrgent: boolean;
  /** The first revision that it lacks; 0 until a watch from "now" is created. */
  next: number;
  isCreated: boolean;
}

export interface WatchListener {
  resumptionOf(stream: number): Resumption | undefined;
  roomFor(stream: number): Promise<unknown> | undefined;
  /** A watch is created, and no other waits for that. */
  onWatching(): void;
  /** For the events of the service that all hosts use. */
  onCommon(events: readonly Event[]): void;
  onAuthority(value: Buffer): void;
}

export class WatchesStream extends LightStream {
  readonly #listener: WatchListener;
  readonly #stream: number;
  readonly #resumption: Resumption | undefined;
  readonly #watches = new Map<number, Watch>();
  #uncreated = 0;
  /** The parts of a resumption that have not been sent. */
  #parts: Watch[][] = [];
  /** Sent when all resumed watches are created. */
  #owed: readonly Buffer[] = [];
  /** The last answer to a progress request. */
  #progress = 0;

  constructor(channel: LightChannel, first: Step, listener: WatchListener) {
    super(channel, first);
    this.#listener = listener;
    this.#stream = first.stream;
    this.#resumption = listener.resumptionOf(first.stream);
  }

  get isWatching(): boolean {
    return this.#uncreated === 0 && this.#parts.length === 0;
  }

  /** A watch that the real host began at a revision begins after `readRevision`. */
  send(step: Step, readRevision: number): void {
    const { createRequest, cancelRequest } = decode(methods.watch.request, step.body);
    if (createRequest === undefined) {
      if (cancelRequest !== undefined) this.#forget(cancelRequest.watchId);
      this.write(step.body);
    } else if (!this.#watches.has(createRequest.watchId)) {
      const next = createRequest.startRevision === 0 ? 0 : readRevision + 1;
      const watch = { step, isUrgent: step.isUrgent === true, next, isCreated: false };
      this.#watches.set(createRequest.watchId, watch);
      this.#uncreated++;
      this.#create(step, watch.next);
    }
  }

  protected override room(): Promise<unknown> | undefined {
    return this.#listener.roomFor(this.#stream);
  }

  protected resume(): void {
    for (const request of this.#resumption?.before ?? []) this.write(request);
    for (const watch of this.#watches.values()) {
      if (watch.isCreated) watch.next = Math.max(watch.next, this.#progress + 1);
      watch.isCreated = false;
    }
    this.#parts = resumptionParts([...this.#watches.values()]);
    this.#owed = this.#resumption?.after ?? [];
    this.#resumePart();
  }

  #resumePart(): void {
    const part = this.#parts.shift()!;
    this.#uncreated = part.length;
    for (const { next, step } of part) this.#create(step, Math.max(0, next - 1));
  }

  protected receive(message: Buffer): void {
    const response = decode(methods.watch.response, message);
    const { watchId, events, header } = response;
    const revision = header?.revision ?? 0;
    const watch = this.#watches.get(watchId);
    this.channel.owner.sawRevision(revision);
    if (response.canceled) {
      if (watch !== undefined || response.created) this.channel.owner.problem(`watch ended: ${response.cancelReason}`);
    } else if (watchId === allWatches) this.#progress = revision;
    else if (watch === undefined) return;
    else if (response.created) {
      if (watch.next === 0) watch.next = revision + 1;
      if (!watch.isCreated) this.#uncreated--;
      watch.isCreated = true;
      if (this.isWatching) this.#allCreated();
      else if (this.#uncreated === 0) this.#resumePart();
    } else {
      if (watch.step.isCommon) this.#listener.onCommon(events.filter(({ kv }) => kv!.modRevision >= watch.next));
      if (watch.step.isAuthority && events.length > 0) this.#listener.onAuthority(events.at(-1)!.kv!.value);
      if (!response.fragment) watch.next = Math.max(watch.next, (events.at(-1)?.kv?.modRevision ?? revision) + 1);
    }
  }

  #allCreated(): void {
    for (const request of this.#owed) this.write(request);
    this.#owed = [];
    this.#listener.onWatching();
  }

  #create(step: Step, startRevision: number): void {
    const request = decode(methods.watch.request, this.channel.owner.bodyOf(step));
    request.createRequest!.startRevision = startRevision;
    this.write(encode(methods.watch.request, request));
  }

  #forget(watchId: number): void {
    if (this.#watches.get(watchId)?.isCreated === false) this.#uncreated--;
    this.#watches.delete(watchId);
  }
}
