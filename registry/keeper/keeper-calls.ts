// How the keeper's tasks call the cluster. The client repeats no write, and no read that a busy
// cluster has refused, so the keeper repeats each step until it is done or the term is over.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { eachKey, type PagedRange } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { requireLeader } from '../../common/client/watcher.ts';
import type { Logger } from '../../common/log.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Term } from './election.ts';

const timeoutMs = 5_000;
/** Short, because readers may be waiting. */
const retryPauses = { minMs: 50, maxMs: 1_000 } as const;
/** Fewer failures in a row are usual while the cluster elects a leader. */
const failuresBeforeWarning = 8;

export interface TaskOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix: string;
}

/** The dependencies of work that ends with a term. */
export interface TermContext extends TaskOptions {
  readonly term: Term;
}

/** Resolves with undefined if the term ends first. `work` is for logs: `to save its progress`. */
export async function untilDone<T>(context: TermContext, work: string, step: () => Promise<T>): Promise<T | undefined> {
  for (let failures = 0; !context.term.isOver; failures++) {
    try {
      return await step();
    } catch (error) {
      const level = failures === failuresBeforeWarning ? 'warn' : 'debug';
      context.log[level](`the keeper of the registry failed ${work}; retrying`, { error: messageOf(error) });
    }
    await pauseAfter(failures, context);
  }
  return undefined;
}

/** `failures`: the number of failures before the last one. */
export function pauseAfter(failures: number, { clock, random }: TaskOptions): Promise<void> {
  return new Promise((resolve) => clock.after(backoffMs(failures, { ...retryPauses, random }), resolve));
}

export function keeperCall(): ReturnType<typeof outgoingCall> {
  return outgoingCall({ metadata: requireLeader, timeoutMs });
}

/** Visits all keys with this prefix, and resolves with the revision at which it has read them. */
export function eachBelow(
  service: Service,
  { below, ...options }: { readonly below: string | Buffer } & Pick<PagedRange, 'keysOnly' | 'revision'>,
  visit: (kv: KeyValue) => void,
): Promise<number> {
  return eachKey((request) => service.range(request, keeperCall()), { ...prefixRange(below), ...options }, visit);
}
