// Reads the whole body of one rare request (a form, a member's URLs), with limits on its size and
// duration. request-body.ts reads frequent ones, with one sweep for all.

import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../runtime/clock.ts';

/**
 * Up to this many bytes of a body that is too large are read and dropped, so that the client sees
 * the response.
 */
const drainedBytesMax = 16 * 1024 * 1024;

export interface BodyBounds {
  /** The name of the body in error messages: `form`. */
  readonly what: string;
  readonly bytesMax: number;
  readonly withinMs: number;
}

/** A body was refused; the message is for the client. */
export class BodyRefused extends Error {
  override readonly name = 'BodyRefused';
}

/** Rejects with BodyRefused. */
export function readBoundedBody(request: IncomingMessage, clock: Clock, bounds: BodyBounds): Promise<Buffer> {
  const { what, bytesMax, withinMs } = bounds;
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const timer = clock.after(withinMs, () => {
      reject(new BodyRefused(`the ${what} did not arrive within ${withinMs} ms`));
      request.destroy();
    });
    request.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size <= bytesMax) chunks.push(chunk);
      else if (size > drainedBytesMax) request.destroy();
    });
    request.on('close', () => {
      timer.cancel();
      reject(new BodyRefused(`the ${what} ended early`));
    });
    request.on('end', () => {
      timer.cancel();
      if (size > bytesMax) reject(new BodyRefused(`the ${what} is larger than ${bytesMax} bytes`));
      else resolve(Buffer.concat(chunks));
    });
  });
}
