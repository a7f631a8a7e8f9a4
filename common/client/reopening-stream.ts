// A stream of a `Service` that reopens itself, with back-off, whenever it is lost. This file
// decides when to try again. Its users (watcher, lease keeper, the proxy's relays) decide what to
// send on the new stream and what the loss means.

import { createBackoff } from '../runtime/backoff.ts';
import type { Clock, Timer } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import { consumeStream, type OpenStream, type StreamHandle } from './service-stream.ts';

/**
 * Pauses between attempts to open; the first one is short, because another endpoint may be ready.
 */
export const reopenMinMs = 50;
export const reopenMaxMs = 2_000;

export interface ReopeningStreamOptions<Request, Response> {
  readonly open: OpenStream<Request, Response>;
  readonly clock: Clock;
  readonly random: Random;
  readonly metadata: ReadonlyMap<string, string>;
  readonly peer?: string;
  /** A stream was opened, but is not necessarily connected yet: send the first messages. */
  readonly opened: () => void;
  readonly message: (message: Response) => void;
  /**
   * The stream was lost; `error` is undefined if the other side ended it. Reopened after a pause,
   * unless it has been closed.
   */
  readonly lost: (error: Error | undefined) => void;
}

export interface ReopeningStream<Request> {
  /** Whether there is an open stream to send on. */
  readonly isOpen: boolean;
  /** Sends on the open stream. Without one, drops the message and returns false. */
  send(message: Request): boolean;
  pause(): void;
  resume(): void;
  /** The stream works, so the pause after the next loss is the shortest. */
  healthy(): void;
  /**
   * Gives up the open stream, reports it as lost with this error, and opens another after a pause.
   */
  drop(error: Error): void;
  /** Gives up the open stream without reporting it, and opens no other until `open` is called. */
  suspend(): void;
  /** Opens a stream now if there is none. */
  open(): void;
  /** Closes it permanently; no callback runs afterwards. */
  close(): void;
}

export function createReopeningStream<Request, Response>(
  options: ReopeningStreamOptions<Request, Response>,
): ReopeningStream<Request> {
  const backoff = createBackoff({ minMs: reopenMinMs, maxMs: reopenMaxMs, random: options.random });
  let stream: StreamHandle<Request> | undefined;
  let timer: Timer | undefined;
  let paused = false;
  /** True between `open` and `suspend` or `close`. */
  let wanted = false;
  let closed = false;
  /** Distinguishes callbacks of the current stream from those of abandoned ones. */
  let generation = 0;

  const lose = (error: Error | undefined): void => {
    generation++;
    stream = undefined;
    options.lost(error);
    if (wanted && stream === undefined && timer === undefined) timer = options.clock.after(backoff.nextMs(), open);
  };

  const open = (): void => {
    timer?.cancel();
    timer = undefined;
    if (closed || stream !== undefined) return;
    wanted = true;
    const mine = ++generation;
    /** A service may refuse the stream before it returns. */
    const refusals: (Error | undefined)[] = [];
    const opening = consumeStream(
      options.open,
      { metadata: options.metadata, ...(options.peer === undefined ? {} : { peer: options.peer }) },
      {
        message: (message: Response) => {
          if (mine === generation) options.message(message);
        },
        end: (error) => {
          if (mine !== generation) return;
          if (stream === undefined) refusals.push(error);
          else lose(error);
        },
      },
    );
    if (refusals.length > 0) {
      lose(refusals[0]);
      return;
    }
    stream = opening;
    if (paused) stream.pause();
    options.opened();
  };

  const abandon = (): void => {
    const abandoned = stream;
    generation++;
    stream = undefined;
    abandoned?.cancel();
  };

  return {
    get isOpen() {
      return stream !== undefined;
    },
    send(message) {
      if (stream === undefined) return false;
      stream.send(message);
      return true;
    },
    pause() {
      paused = true;
      stream?.pause();
    },
    resume() {
      paused = false;
      stream?.resume();
    },
    healthy: () => backoff.reset(),
    drop(error) {
      if (stream === undefined) return;
      abandon();
      lose(error);
    },
    suspend() {
      wanted = false;
      timer?.cancel();
      timer = undefined;
      abandon();
    },
    open,
    close() {
      closed = true;
      wanted = false;
      timer?.cancel();
      timer = undefined;
      abandon();
    },
  };
}
