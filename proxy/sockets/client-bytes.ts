// What a client sends, on its way to the instances: a request body, gRPC messages, the first bytes
// of a connection. The beginning is kept until the answer, so that another instance can get it too.
// The client is paused while an instance takes no more, or while there is none. Pure.

import { none, withItem, withoutItem } from './short-lists.ts';

/** Beyond either limit, the bytes are sent only once. A piece keeps its whole buffer in memory. */
const keptBytesMax = 64 * 1024;
const keptPiecesMax = 256;

export interface Pausable {
  pause(): void;
  resume(): void;
}

export interface Sink {
  /** Returns false if it takes no more until its owner calls `drained`. */
  write(chunk: Buffer): boolean;
  /** `trailers`: names and values in turn. */
  end(trailers: readonly string[]): void;
}

export class ClientBytes {
  /** How many the client has sent. */
  length = 0;
  readonly #source: Pausable;
  #kept: Buffer[] | undefined = [];
  #trailers: readonly string[] | undefined;
  #sinks: readonly Sink[] = none;
  #isPaused = false;

  constructor(source: Pausable) {
    this.#source = source;
  }

  /** Whether a new sink would get everything. */
  get isKept(): boolean {
    return this.#kept !== undefined;
  }

  get willBeKept(): boolean {
    return this.isKept && this.isComplete && !this.#isLong;
  }

  get isComplete(): boolean {
    return this.#trailers !== undefined;
  }

  /** There is more to come, and room for it. */
  get isAwaited(): boolean {
    return !this.isComplete && !this.#isPaused;
  }

  add(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.length += chunk.length;
    this.#kept?.push(chunk);
    if (this.#isLong) {
      if (this.#sinks.length > 0) this.forget();
      else this.#pause();
    }
    for (const sink of this.#sinks) if (!sink.write(chunk)) this.#pause();
  }

  end(trailers: readonly string[] = []): void {
    if (this.isComplete) return;
    this.#trailers = trailers;
    for (const sink of this.#sinks) sink.end(trailers);
  }

  /** Sends what has arrived so far, and then the rest as it arrives. */
  attach(sink: Sink): void {
    this.#sinks = withItem(this.#sinks, sink);
    let hasRoom = true;
    for (const chunk of this.#kept ?? []) hasRoom = sink.write(chunk);
    if (this.#isLong) this.forget();
    if (this.#trailers !== undefined) sink.end(this.#trailers);
    else if (hasRoom) this.drained();
    else this.#pause();
  }

  detach(sink: Sink): void {
    this.#sinks = withoutItem(this.#sinks, sink);
  }

  /** A sink takes more. */
  drained(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#source.resume();
  }

  /** No further sink will need the bytes. Without a sink, the rest is dropped. */
  forget(): void {
    this.#kept = undefined;
    if (this.#sinks.length === 0) this.drained();
  }

  get #isLong(): boolean {
    return this.#kept !== undefined && (this.length > keptBytesMax || this.#kept.length > keptPiecesMax);
  }

  #pause(): void {
    this.#isPaused = true;
    this.#source.pause();
  }
}
