// One open stream, seen from outside of the call that serves it: passes both directions on until
// the stream ends, and reports its end exactly once.

import type { Inbound, Outbound } from '../../common/wire/api/call.ts';
import type { StreamCall } from '../../common/wire/api/decorated-service.ts';
import { apiError } from '../../common/wire/api/errors.ts';

/** `error` is undefined if the call has ended the stream with status OK. */
export type StreamEnded = (error?: Error) => void;

export class BoundStream implements Outbound<unknown> {
  /** The transport passes the client's requests to this. */
  readonly requests: Inbound<unknown> = {
    message: (message) => {
      if (!this.#over) this.received(message);
    },
    end: () => {
      if (!this.#over) this.#inbound?.end();
    },
    cancel: (error) => {
      if (this.#finish(error ?? apiError('requestCancelled'))) this.#inbound?.cancel(error);
    },
  };
  readonly #out: Outbound<unknown>;
  readonly #ended: StreamEnded;
  #inbound: Inbound<unknown> | undefined;
  #over = false;

  constructor(out: Outbound<unknown>, ended: StreamEnded) {
    this.#out = out;
    this.#ended = ended;
  }

  /** Begins the call. If it is refused at once, the stream has ended, and the refusal is thrown. */
  open(begin: () => ReturnType<StreamCall>): Inbound<unknown> {
    try {
      this.#inbound = begin();
    } catch (error) {
      this.#finish(error as Error);
      throw error;
    }
    return this.requests;
  }

  protected received(message: unknown): void {
    this.#inbound?.message(message);
  }

  /** Ends the stream from outside of its call. */
  stop(error: Error): void {
    this.#inbound?.cancel();
    this.fail(error);
  }

  send(message: unknown): boolean {
    return this.#out.send(message);
  }

  get writable(): boolean {
    return this.#out.writable;
  }

  onDrain(listener: () => void): void {
    this.#out.onDrain(listener);
  }

  end(): void {
    if (this.#finish()) this.#out.end();
  }

  fail(error: Error): void {
    if (this.#finish(error)) this.#out.fail(error);
  }

  #finish(error?: Error): boolean {
    if (this.#over) return false;
    this.#over = true;
    this.#ended(error);
    return true;
  }
}
