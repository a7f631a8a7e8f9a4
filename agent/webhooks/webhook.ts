// Delivers entries of the journal to one URL, one request at a time. While a request fails, further
// changes of one instance are merged, so the queue is never longer than the registry.

import { createHmac } from 'node:crypto';
import type { Logger } from '../../common/log.ts';
import { createBackoff } from '../../common/runtime/backoff.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { matchesWords } from '../../registry/journal/entry-words.ts';
import { PendingEntries } from '../../registry/journal/pending-entries.ts';
import type { JournalEntry } from '../../registry/model/journal-entry.ts';

const entriesPerRequestMax = 100;
/** With the pauses below, a receiver may be away for about six minutes. */
const attemptsMax = 14;
const retryPauses = { minMs: 1_000, maxMs: 60_000 } as const;

/** Resolves with the HTTP status; rejects if there is no answer in time. */
export type PostJson = (url: string, body: string, headers: Readonly<Record<string, string>>) => Promise<number>;

export interface WebhookOptions {
  readonly url: string;
  /** The events to deliver (entry-words.ts); all if empty. */
  readonly words: readonly string[];
  /** Signs each request; undefined for none. */
  readonly secret: string | undefined;
  /** The sender, for the receiver. */
  readonly node: string;
  readonly post: PostJson;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** All entries up to this time have been delivered, or given up. */
  readonly onDone: (writtenMs: number) => void;
}

export class Webhook {
  readonly #options: WebhookOptions;
  readonly #pending = new PendingEntries();
  /** For logs: a URL may have a password or a token in its path. */
  readonly #place: string;
  #receivedMs = 0;
  #isWorking = false;
  #isClosed = false;
  #endPause = (): void => {};

  constructor(options: WebhookOptions) {
    this.#options = options;
    this.#place = new URL(options.url).host;
  }

  add(entries: readonly JournalEntry[], writtenMs: number): void {
    for (const entry of entries) if (matchesWords(entry, this.#options.words)) this.#pending.add(entry);
    this.#receivedMs = writtenMs;
    if (!this.#isWorking) void this.#work();
  }

  close(): void {
    this.#isClosed = true;
    this.#endPause();
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    while (this.#pending.size > 0 && !this.#isClosed) {
      const entries = this.#pending.take();
      const upToMs = this.#receivedMs;
      for (let start = 0; start < entries.length && !this.#isClosed; start += entriesPerRequestMax) {
        await this.#deliver(entries.slice(start, start + entriesPerRequestMax));
      }
      if (!this.#isClosed) this.#options.onDone(upToMs);
    }
    this.#isWorking = false;
  }

  async #deliver(entries: readonly JournalEntry[]): Promise<void> {
    const { log, node, post, random, secret, url } = this.#options;
    const body = JSON.stringify({ node, entries });
    const signature = secret === undefined ? undefined : createHmac('sha256', secret).update(body).digest('hex');
    const headers = {
      'content-type': 'application/json',
      ...(signature === undefined ? {} : { 'x-rollcall-signature': `sha256=${signature}` }),
    };
    const backoff = createBackoff({ ...retryPauses, random });
    let problem = '';
    for (let attempt = 1; attempt <= attemptsMax && !this.#isClosed; attempt++) {
      try {
        const status = await post(url, body, headers);
        if (status >= 200 && status < 300) return;
        problem = `HTTP status ${status}`;
        if (!isTemporary(status)) break;
      } catch (error) {
        problem = messageOf(error);
      }
      if (attempt === 1) log.warn('a webhook failed; retrying', { host: this.#place, error: problem });
      await this.#pause(backoff.nextMs());
    }
    if (!this.#isClosed) {
      log.error('a webhook did not accept events; they are dropped', {
        host: this.#place,
        error: problem,
        events: entries.length,
      });
    }
  }

  #pause(ms: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(ms, resolve);
      this.#endPause = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/** Repeating the request may help: a timeout, a limit, a failure of the server. */
function isTemporary(status: number): boolean {
  return status === 408 || status === 429 || status >= 500;
}
