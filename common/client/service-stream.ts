// The consuming side of a streaming method of a `Service`. The interface is designed for
// implementers; this reverses it: messages and the end arrive at callbacks, and requests go out
// through a handle. It works over the network, with a fake, and in process.

import type { Call, Inbound, Outbound } from '../wire/api/call.ts';
import { type OutgoingCallOptions, outgoingCall } from './outgoing-call.ts';

export type OpenStream<Request, Response> = (call: Call, out: Outbound<Response>) => Inbound<Request>;

export interface StreamConsumer<Response> {
  message(message: Response): void;
  /** The stream has ended; `error` is undefined if the status was OK. Not called after `cancel`. */
  end(error: Error | undefined): void;
}

export interface StreamHandle<Request> {
  send(message: Request): void;
  /** Half-closes the stream: no more requests follow. */
  endSending(): void;
  /** Asks the service to hold back messages; it may still deliver some that are in transit. */
  pause(): void;
  resume(): void;
  /** Cancels the stream; the consumer gets no more callbacks. Idempotent. */
  cancel(): void;
}

export function consumeStream<Request, Response>(
  open: OpenStream<Request, Response>,
  options: OutgoingCallOptions,
  consumer: StreamConsumer<Response>,
): StreamHandle<Request> {
  const call = outgoingCall(options);
  const drainListeners: (() => void)[] = [];
  let inbound: Inbound<Request> | undefined;
  let over = false;
  let paused = false;

  const finish = (error: Error | undefined): void => {
    if (over) return;
    over = true;
    consumer.end(error);
  };
  const out: Outbound<Response> = {
    send(message) {
      if (!over) consumer.message(message);
      return !paused;
    },
    get writable() {
      return !paused;
    },
    onDrain: (listener) => drainListeners.push(listener),
    end: () => finish(undefined),
    fail: finish,
  };
  try {
    inbound = open(call, out);
  } catch (error) {
    finish(error instanceof Error ? error : new Error(String(error)));
  }

  return {
    send(message) {
      if (!over) inbound?.message(message);
    },
    endSending() {
      if (!over) inbound?.end();
    },
    pause() {
      paused = true;
    },
    resume() {
      if (!paused) return;
      paused = false;
      for (const listener of drainListeners) listener();
    },
    cancel() {
      if (over) return;
      over = true;
      call.cancel();
      inbound?.cancel();
    },
  };
}
