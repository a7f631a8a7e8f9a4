// The changes that the journal has received and not read yet. Reading one costs more than delivering
// it to a host, so it gets only a share of the time, and the journal falls behind before discovery does.
// Each change keeps the time of its arrival. journal-writer.ts ends its watch while this is full.

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { Fifo } from '../../common/runtime/fifo.ts';
import type { Event } from '../../common/wire/api/generated/messages.ts';
import type { ChangeTime } from './change-times.ts';

const shareOfTime = 0.1;
/** After a quiet time, this much reading is not delayed. */
const creditMsMax = 50;
const bytesMax = 32 * 1024 * 1024;
const eventOverheadBytes = 512;

/** Whole revisions up to `revision`. Without events, it only says how far the watch is. */
export interface Delivery {
  readonly events: readonly Event[];
  readonly revision: number;
  readonly timeOf: (revision: number) => ChangeTime;
}

/** Returns a promise if it must ask the cluster first. That never rejects, and later deliveries wait for it. */
type Read = (delivery: Delivery) => Promise<void> | undefined;

export class UnreadChanges {
  readonly #clock: Clock;
  readonly #read: Read;
  readonly #waiting = new Fifo<Delivery>();
  #bytes = 0;
  /** When the reading so far is within its share, on the monotonic clock. */
  #paidAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #isAsking = false;
  #isClosed = false;
  #onEmpty: (() => void) | undefined;

  constructor(clock: Clock, read: Read) {
    this.#clock = clock;
    this.#read = read;
  }

  get isFull(): boolean {
    return this.#bytes > bytesMax;
  }

  add(delivery: Delivery): void {
    if (!this.#isBehind && this.#pauseMs <= 0) {
      this.#readNow(delivery);
      return;
    }
    this.#waiting.push({ ...delivery, events: delivery.events.map(copyOfEvent) });
    this.#bytes += bytesOf(delivery);
    if (!this.#isBehind) this.#readLater();
  }

  /** Resolves when all is read, or this is closed. One caller at a time. */
  async emptied(): Promise<void> {
    if (this.#isBehind && !this.#isClosed) await new Promise<void>((resolve) => (this.#onEmpty = resolve));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#onEmpty?.();
  }

  get #isBehind(): boolean {
    return this.#timer !== undefined || this.#isAsking;
  }

  get #pauseMs(): number {
    return this.#paidAtMs - this.#clock.monotonicMs();
  }

  #readLater(): void {
    this.#timer = this.#clock.after(Math.max(1, this.#pauseMs), () => this.#readWaiting());
  }

  #readWaiting(): void {
    this.#timer = undefined;
    while (this.#waiting.length > 0 && this.#pauseMs <= 0 && !this.#isAsking) {
      const delivery = this.#waiting.shift()!;
      this.#bytes -= bytesOf(delivery);
      this.#readNow(delivery);
    }
    if (this.#isAsking) return;
    if (this.#waiting.length > 0) this.#readLater();
    else this.#onEmpty?.();
  }

  #readNow(delivery: Delivery): void {
    const begunMs = this.#clock.monotonicMs();
    const asking = this.#read(delivery);
    this.#isAsking = asking !== undefined;
    void asking?.then(() => {
      this.#isAsking = false;
      if (!this.#isClosed) this.#readWaiting();
    });
    // More than a millisecond for each event means that the process was paused.
    const tookMs = Math.min(this.#clock.monotonicMs() - begunMs, delivery.events.length);
    this.#paidAtMs = Math.max(this.#paidAtMs, begunMs - creditMsMax / shareOfTime) + tookMs / shareOfTime;
  }
}

function bytesOf({ events }: Delivery): number {
  const sizeOf = (kv: Event['kv']): number => (kv === undefined ? 0 : kv.key.length + kv.value.length);
  return events.reduce((sum, { kv, prevKv }) => sum + sizeOf(kv) + sizeOf(prevKv) + eventOverheadBytes, 0);
}
