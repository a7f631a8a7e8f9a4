// How the keeper's duties call the cluster. The client repeats no write, and no read that a busy
// cluster has refused, so the keeper repeats each step until it is done or the term is over.

import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { eachKey, type PagedRange } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { Task, type TaskEnvironment, type TaskOptions, untilDone } from '../../common/runtime/tasks/task.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Term } from './election.ts';

const timeoutMs = 5_000;
/** Short, because readers may be waiting. */
const retryPauses = { minMs: 50, maxMs: 1_000 } as const;

/** The dependencies of work that ends with a term. */
export interface TermContext extends TaskEnvironment {
  readonly service: Service;
  readonly prefix: string;
  readonly term: Term;
  /** A step has failed because the store is full. */
  readonly onNoSpace?: () => void;
}

/** The task for one kind of work. Single failures are usual while the cluster elects a leader. */
export function keeperTask(context: TaskEnvironment, name: string, run: TaskOptions['run']): Task {
  return new Task(context, { name, run, retry: retryPauses, isPatient: true });
}

/** Resolves with undefined if the term ends first. `name` is that of the task: `save the progress`. */
export function duringTerm<T>(context: TermContext, name: string, step: () => Promise<T>): Promise<T | undefined> {
  return untilDone(context, { name, retry: retryPauses, isPatient: true, isOver: () => context.term.isOver }, () =>
    step().catch((error: unknown) => {
      if (isApiError(error, 'noSpace')) context.onNoSpace?.();
      throw error;
    }),
  );
}

/** `failures`: the number of failures before the last one. */
export function pauseAfter(failures: number, { clock, random }: TaskEnvironment): Promise<unknown> {
  return sleep(clock, backoffMs(failures, { ...retryPauses, random }));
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
