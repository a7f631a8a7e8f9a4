// Whether one piece of background work fails, and since when. It is logged here, and task-list.ts shows
// it. Each Task has one; a follower or an election, which has its own timers, has one without a Task.

import type { LogFields, Logger } from '../../log.ts';
import type { Clock } from '../clock.ts';
import { codeOf, messageOf } from '../error-text.ts';
import type { LimitList } from '../limits/limit-list.ts';
import { adviceFor, isOutage, type TaskFailure, type TaskList } from './task-list.ts';

/** An election of a leader takes less. */
const lastingMs = 10_000;

export interface StatusEnvironment {
  readonly clock: Clock;
  readonly log: Logger;
  /** The tasks of this process. Absent in commands, which show no metrics. */
  readonly tasks?: TaskList | undefined;
  /** The limits of this process. Absent in commands too. */
  readonly limitList?: LimitList | undefined;
}

export interface StatusOptions {
  /** Completes "cannot …", such as `save the ACLs`. It labels a metric, so it has no text of users. */
  readonly name: string;
  /** Added to the warning in the log: a path, or the consequence of the failure. */
  readonly fields?: LogFields;
  /** Single failures are usual, so only one that lasts is logged. */
  readonly isPatient?: boolean;
  /** Whether the owner reports this error to operators, so that only the metric shows it. */
  readonly isReported?: (error: unknown) => boolean;
  /** Whether the work that has failed is not retried. The owner has logged that, and the failure counts as lasting. */
  readonly isFinal?: (error: unknown) => boolean;
}

export class TaskStatus {
  readonly name: string;
  /** Undefined if the last run has worked. */
  failure: TaskFailure | undefined;
  readonly #environment: StatusEnvironment;
  readonly #options: StatusOptions;
  #failingSinceMs = 0;
  #loggedCode: string | undefined;
  #isClosed = false;

  constructor({ clock, log, tasks }: StatusEnvironment, options: StatusOptions) {
    this.name = options.name;
    this.#environment = { clock, log, tasks };
    this.#options = options;
    tasks?.add(this);
  }

  /** A run that lasts as long as its stream calls this before it ends. */
  worked(): void {
    const { log, tasks } = this.#environment;
    const wasLasting = this.failure?.isLasting === true;
    if (this.#loggedCode !== undefined) log.info(`can ${this.name} again`);
    this.#loggedCode = undefined;
    this.failure = undefined;
    if (wasLasting) tasks?.changed();
  }

  /** Also for a failure that the owner has met outside a run. It lasts until `worked`. */
  failed(error: unknown): void {
    if (this.#isClosed) return;
    const { clock, log, tasks } = this.#environment;
    const { fields, isPatient, isReported } = this.#options;
    const [before, isFinal] = [this.failure, this.#options.isFinal?.(error) ?? false];
    if (before === undefined) this.#failingSinceMs = clock.monotonicMs();
    const failure: TaskFailure = {
      task: this.name,
      error: messageOf(error),
      code: codeOf(error),
      sinceMs: before?.sinceMs ?? clock.wallMs(),
      isLasting: isFinal || clock.monotonicMs() - this.#failingSinceMs >= lastingMs,
      isReported: isReported?.(error) ?? false,
    };
    this.failure = failure;
    const isSerious = failure.isLasting || !(isPatient || isOutage(failure));
    // Each kind of error is logged once, except for an outage that interrupts another failure.
    const isNews = this.#loggedCode === undefined || (this.#loggedCode !== failure.code && !isOutage(failure));
    const isLogged = isSerious && isNews && !failure.isReported && !isFinal;
    if (isLogged) this.#loggedCode = failure.code;
    const advice = adviceFor(failure);
    const details = { error: failure.error, ...fields, ...(advice && { advice }) };
    log[isLogged ? 'warn' : 'debug'](`cannot ${this.name}; retrying`, details);
    if (failure.isLasting && !(before?.isLasting && before.error === failure.error)) tasks?.changed();
  }

  protected failedLast(error: unknown): void {
    const level = this.#loggedCode === undefined && !isOutage({ code: codeOf(error) }) ? 'warn' : 'debug';
    this.#environment.log[level](`cannot ${this.name}`, { error: messageOf(error), ...this.#options.fields });
  }

  /** Takes it off the list. Later failures are ignored. */
  unlist(): void {
    this.#isClosed = true;
    this.#environment.tasks?.delete(this);
  }
}
