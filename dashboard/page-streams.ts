// The open pages of the dashboard. All of them get the same changes, at most four times a second,
// and once a second while changes do not pause: nobody could read more. Nothing is queued for a
// page that reads slowly: it gets the sum of what it missed, once it has read the last update.

import type { ServerResponse } from 'node:http';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import { pulseMs } from './messages.ts';

/** Beyond this, only a client with few pages gets one. Each costs a connection and some kilobytes. */
export const pagesMax = 100;
/** Between two updates. It doubles as long as no pause is quiet. */
export const updatePauseMs = 250;
export const updatePauseMaxMs = 1_000;
/** Between two updates while nothing changes. They say how old the data is. */
export const heartbeatMs = 5_000;
/** A comment in the stream. It says that the connection and this process are alive. */
const pulse = ':\n\n';

interface Page {
  readonly response: ServerResponse;
  /** The last change that was sent. */
  seen: number;
  isFull: boolean;
  /** Rejects with the reason if the page may no longer see the data. */
  readonly check: (() => Promise<void>) | undefined;
}

export interface PageSource {
  /** Makes `change` current. Called once before each round of updates. */
  refresh(): void;
  readonly change: number;
  /** The JSON of an update for a page that has seen everything up to `change`. */
  updateSince(change: number): string;
  /** The first page has come, or the last one has gone. */
  watched(isWatched: boolean): void;
}

export interface PageStreamsOptions {
  readonly source: PageSource;
  readonly clock: Clock;
}

export class PageStreams {
  readonly #source: PageSource;
  readonly #clock: Clock;
  readonly #pages = new Set<Page>();
  #next: Timer | undefined;
  #heartbeat: Timer | undefined;
  #pulse: Timer | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;
  #pauseMs = updatePauseMs;

  constructor({ source, clock }: PageStreamsOptions) {
    this.#source = source;
    this.#clock = clock;
  }

  /** Sends `hello` and everything known, then changes until the page disconnects. */
  add(response: ServerResponse, hello: string, check?: Page['check']): void {
    const page: Page = { response, seen: 0, isFull: false, check };
    response.writeHead(200, [
      'Content-Type',
      'text/event-stream; charset=utf-8',
      'Cache-Control',
      'no-store',
      // nginx would otherwise collect the updates.
      'X-Accel-Buffering',
      'no',
    ]);
    response.on('drain', () => {
      page.isFull = false;
      if (page.seen < this.#source.change) this.changed();
    });
    response.on('close', () => this.#remove(page));
    response.on('error', () => response.destroy());
    this.#pages.add(page);
    if (this.#pages.size === 1) this.#begin();
    this.#source.refresh();
    response.write(event('hello', hello));
    this.#send(page);
  }

  /** There may be something new. Cheap, so it may be called for every change. */
  changed(): void {
    if (this.#next !== undefined || this.#pages.size === 0) return;
    const waitMs = Math.max(0, this.#lastMs + this.#pauseMs - this.#clock.monotonicMs());
    this.#next = this.#clock.after(waitMs, () => {
      this.#next = undefined;
      this.#pauseMs = waitMs === 0 ? updatePauseMs : Math.min(2 * this.#pauseMs, updatePauseMaxMs);
      this.#update();
    });
  }

  close(): void {
    for (const { response } of this.#pages) response.end();
    this.#end();
  }

  #begin(): void {
    this.#source.watched(true);
    this.#heartbeat = this.#clock.every(heartbeatMs, () => this.#beat());
    this.#pulse = this.#clock.every(pulseMs, () => {
      for (const page of this.#pages) if (!page.isFull) page.isFull = !page.response.write(pulse);
    });
  }

  #end(): void {
    this.#next?.cancel();
    this.#next = undefined;
    this.#heartbeat?.cancel();
    this.#pulse?.cancel();
  }

  #remove(page: Page): void {
    if (!this.#pages.delete(page) || this.#pages.size > 0) return;
    this.#end();
    this.#source.watched(false);
  }

  #update(): void {
    this.#lastMs = this.#clock.monotonicMs();
    this.#source.refresh();
    const { change } = this.#source;
    const texts = new Map<number, string>();
    for (const page of this.#pages) if (page.seen < change && !page.isFull) this.#send(page, texts);
  }

  /** An update without changes, and a look at whether the page may still have them. */
  #beat(): void {
    this.#source.refresh();
    const texts = new Map<number, string>();
    for (const page of this.#pages) {
      if (!page.isFull) this.#send(page, texts);
      page.check?.().catch((error: Error) => {
        page.response.end(event('refused', JSON.stringify({ message: error.message })));
      });
    }
  }

  /** `texts`: those of this round, by the change from which they start. */
  #send(page: Page, texts: Map<number, string> = new Map()): void {
    const text = texts.getOrInsertComputed(page.seen, () => event('update', this.#source.updateSince(page.seen)));
    page.seen = this.#source.change;
    page.isFull = !page.response.write(text);
  }
}

function event(name: string, json: string): string {
  return `event: ${name}\ndata: ${json}\n\n`;
}
