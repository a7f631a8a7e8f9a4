// Delivers entries of the journal to one URL, one request at a time. While a request fails, further
// changes of one instance are merged, so the queue is never longer than the registry.

import { createHmac } from 'node:crypto';
import { HttpError } from '../../common/http/http-error.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { matchesWords } from '../../registry/journal/entry-words.ts';
import { PendingEntries } from '../../registry/journal/pending-entries.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { chatText } from './chat-text.ts';

const entriesPerRequestMax = 100;
/** A receiver that fails on one request delays all later events. With the pauses below, that lasts about six minutes. */
const attemptsMax = 14;
/** These say nothing about the request, so it is repeated until the receiver is back. */
const awayStatuses: ReadonlySet<number> = new Set([408, 429, 502, 503, 504]);
const retry = { minMs: 1_000, maxMs: 60_000 } as const;

/** Resolves with the HTTP status; rejects if there is no answer in time, or it asks for a pause. */
export type PostJson = (url: string, body: string, headers: Readonly<Record<string, string>>) => Promise<number>;

export interface WebhookOptions extends TaskEnvironment {
  readonly url: string;
  /** The events to deliver (entry-words.ts); all if empty. */
  readonly words: readonly string[];
  /** Signs each request; undefined for none. */
  readonly secret: string | undefined;
  /** The sender, for the receiver. */
  readonly node: string;
  readonly post: PostJson;
  /** All entries up to this time have been delivered, or given up. */
  readonly onDone: (writtenMs: number) => void;
}

export class Webhook {
  readonly #options: WebhookOptions;
  readonly #pending = new PendingEntries();
  /** For logs: a URL may have a password or a token in its path. */
  readonly #place: string;
  #receivedMs = 0;
  /** The entries that were taken from `#pending` and are not delivered yet, and up to when they reach. */
  #taken: { entries: readonly JournalEntry[]; readonly upToMs: number } | undefined;
  #attempts = 0;
  /** Why the last entries were dropped; undefined if they were delivered. */
  #refusal: unknown;
  readonly #task: Task;

  constructor(options: WebhookOptions) {
    this.#options = options;
    this.#place = new URL(options.url).host;
    const fields = { host: this.#place };
    const [name, run] = ['deliver events to a webhook', () => this.#work()];
    // Only a delivery ends the failure of the task, so it does not run without entries.
    const isReady = (): boolean => this.#taken !== undefined || this.#pending.size > 0;
    const isFinal = (error: unknown): boolean => error === this.#refusal;
    this.#task = new Task(options, { name, retry, fields, isFinal, isReady, run });
  }

  add(entries: readonly JournalEntry[], writtenMs: number): void {
    for (const entry of entries) if (matchesWords(entry, this.#options.words)) this.#pending.add(entry);
    this.#receivedMs = writtenMs;
    if (this.#pending.size > 0) this.#task.want();
  }

  close(): void {
    void this.#task.stop();
  }

  async #work(): Promise<void> {
    this.#taken ??= { entries: this.#pending.take(), upToMs: this.#receivedMs };
    const taken = this.#taken;
    this.#refusal = undefined;
    while (taken.entries.length > 0) {
      this.#refusal = await this.#deliver(taken.entries.slice(0, entriesPerRequestMax));
      if (this.#task.isStopped) return;
      taken.entries = taken.entries.slice(entriesPerRequestMax);
      this.#attempts = 0;
      this.#task.resetPauses();
    }
    this.#taken = undefined;
    this.#options.onDone(taken.upToMs);
    if (this.#refusal !== undefined) throw this.#refusal;
    if (this.#pending.size > 0) this.#task.want();
  }

  /** Rejects if the request should be repeated. Resolves with the error if the entries are dropped. */
  async #deliver(entries: readonly JournalEntry[]): Promise<unknown> {
    const { log, node, post, secret, url } = this.#options;
    const body = JSON.stringify({ node, entries, text: chatText(entries) });
    const signature = secret === undefined ? undefined : createHmac('sha256', secret).update(body).digest('hex');
    const headers = {
      'content-type': 'application/json',
      ...(signature === undefined ? {} : { 'x-rollcall-signature': `sha256=${signature}` }),
    };
    let status: number | undefined;
    try {
      status = await post(url, body, headers);
      if (status < 200 || status >= 300) throw new HttpError(`HTTP status ${status}`, { status });
      return undefined;
    } catch (error) {
      if (status === undefined || awayStatuses.has(status)) throw error;
      if (status >= 500 && ++this.#attempts < attemptsMax) throw error;
      const fields = { host: this.#place, error: messageOf(error), events: entries.length };
      log.error('a webhook did not accept events; they are dropped', fields);
      return error;
    }
  }
}
