// How a case reaches a server. `unary` and the content of streams are the same for all transports.
// Failures are reported as a `Refused` with the name of the gRPC code and the message.

import type { Method } from '../../common/wire/api/method.ts';
import { Status } from '../../common/wire/api/status.ts';

export interface Wire {
  readonly name: string;
  /** Its unary calls are the same as another wire's, so only cases with streams are useful. */
  readonly streamsOnly?: boolean;
  /** Whether this transport supports the call at all. */
  carries(method: Method): boolean;
  unary(method: Method, request: unknown): Promise<unknown>;
  open(method: Method): WireStream;
  close(): void | Promise<void>;
}

/** A stream's client half. Messages and the end wait in `Heard` until they are read. */
export interface WireStream {
  readonly heard: Heard;
  send(request: unknown): void;
  halfClose(): void;
  cancel(): void;
}

export class Refused extends Error {
  readonly code: string;

  constructor(status: number, message: string) {
    super(message);
    this.code = statusName(status);
  }

  override toString(): string {
    return `${this.code} ${this.message}`;
  }
}

export function statusName(status: number): string {
  const found = Object.entries(Status).find(([, number]) => number === status);
  return found?.[0] ?? `status ${status}`;
}

const patienceMs = 10_000;

/** What a stream has delivered and nobody has read yet. */
export class Heard {
  readonly messages: unknown[] = [];
  /** `OK`, or `CODE message`. */
  outcome: string | undefined;
  #wake: (() => void) | undefined;

  message(message: unknown): void {
    this.messages.push(message);
    this.#wake?.();
  }

  ended(error?: Refused): void {
    this.outcome ??= error === undefined ? 'OK' : String(error);
    this.#wake?.();
  }

  /** Waits until `enough` returns true, the stream has ended, or the time is over. */
  async until(enough: () => boolean, withinMs: number = patienceMs): Promise<void> {
    const deadline = performance.now() + withinMs;
    while (!enough() && this.outcome === undefined) {
      const leftMs = deadline - performance.now();
      if (leftMs <= 0) return;
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }
}
