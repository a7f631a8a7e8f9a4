// Calls of simulated clients: over a separate network to one member or proxy. The result is a
// response, an error or, if the process ended or the time is over, an unknown outcome.

import type { Random } from '../../common/runtime/random.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';

/**
 * How long a caller waits. The longest time is above the servers' own request timeout, which should
 * be reported first.
 */
const patienceMs = [400, 2_000, 12_000] as const;
const delayMsMax = 5;

export type CallEnd<T> =
  | { readonly kind: 'answer'; readonly answer: T }
  | { readonly kind: 'error'; readonly error: Error }
  /** Connection refused: the request never arrived. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

export const call: Call = callFrom('client');

/** A call on the connection that `peer` stands for, with the token of a user if there is one. */
export function callFrom(peer: string, token?: string): Call {
  const metadata = new Map(token === undefined ? [] : [['token', token]]);
  return { metadata, timeoutMs: undefined, peer, cancelled: false, onCancel: () => {} };
}

/** A member or a proxy: `node` is set while it serves. */
export interface SimServer {
  readonly name: string;
  readonly process: SimProcess | undefined;
  readonly node: { readonly service: Service } | undefined;
}

export class Caller {
  private readonly timeline: Timeline;
  private readonly random: Random;
  /** Callbacks of calls that wait for a process. */
  private readonly waiting = new Map<SimProcess, Set<() => void>>();

  constructor(timeline: Timeline, random: Random) {
    this.timeline = timeline;
    this.random = random;
  }

  delayMs(): number {
    return this.random.next() * delayMsMax;
  }

  /** A process has ended: its connections break. */
  ended(process: SimProcess): void {
    const ends = this.waiting.get(process);
    this.waiting.delete(process);
    for (const end of ends ?? []) this.timeline.after(this.delayMs(), end);
  }

  /** Calls `broken` when the process ends. Returns a function to cancel that. */
  onEnd(process: SimProcess, broken: () => void): () => void {
    const ends = this.waiting.get(process) ?? new Set();
    this.waiting.set(process, ends);
    ends.add(broken);
    return () => ends.delete(broken);
  }

  ask<T>(
    server: SimServer,
    work: (service: Service) => MaybePromise<T>,
    onEnd: (end: CallEnd<T>) => void,
    waitMs?: number,
  ): void {
    const { timeline } = this;
    let over = false;
    let forget: () => void = () => {};
    const end = (how: CallEnd<T>): void => {
      if (over) return;
      over = true;
      patience?.cancel();
      forget();
      onEnd(how);
    };
    const limitMs = waitMs ?? patienceMs[this.random.below(patienceMs.length)]!;
    const patience = Number.isFinite(limitMs) ? timeline.after(limitMs, () => end({ kind: 'unknown' })) : undefined;
    const reply = (how: CallEnd<T>): void => {
      timeline.after(this.delayMs(), () => end(how));
    };
    timeline.after(this.delayMs(), () => {
      const { process } = server;
      if (process?.isAlive !== true) return reply({ kind: 'refused' });
      forget = this.onEnd(process, () => end({ kind: 'unknown' }));
      process.run(() => {
        const { node } = server;
        if (node === undefined) return reply({ kind: 'refused' });
        (async () => work(node.service))().then(
          (answer) => process.isAlive && reply({ kind: 'answer', answer }),
          (error: Error) => process.isAlive && reply({ kind: 'error', error }),
        );
      });
    });
  }
}
