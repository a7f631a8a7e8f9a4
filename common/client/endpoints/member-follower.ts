// Reads the cluster's member list again and again, because etcd's API has no watch for it. The
// owner decides how long each pause is.

import { Task, type TaskEnvironment, type TaskOptions } from '../../runtime/tasks/task.ts';
import type { MaybePromise } from '../../wire/api/call.ts';
import { MemberListRequest, type MemberListResponse } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { outgoingCall } from '../outgoing-call.ts';

const timeoutMs = 5_000;

export interface MemberFollowerOptions extends TaskEnvironment, Pick<TaskOptions, 'retry' | 'isReported'> {
  readonly service: Pick<Service, 'memberList'>;
  /** Otherwise any member answers, also without a leader, but its list may be old. */
  readonly linearizable: boolean;
  readonly metadata?: ReadonlyMap<string, string>;
  /** Returns the pause before the next read, in ms. It is not called after `close`. */
  readonly onList: (response: MemberListResponse) => MaybePromise<number>;
  /** Called before each read. If it returns a pause, that takes the place of the read. */
  readonly postpone?: () => number | undefined;
}

export class MemberFollower {
  readonly #task: Task;

  constructor({ linearizable, metadata, onList, postpone, service, ...options }: MemberFollowerOptions) {
    const run = async (): Promise<number | undefined> => {
      const pauseMs = postpone?.();
      if (pauseMs !== undefined) return pauseMs;
      const request = MemberListRequest.create({ linearizable });
      const response = await service.memberList(request, outgoingCall({ metadata, timeoutMs }));
      return this.#task.isStopped ? undefined : onList(response);
    };
    this.#task = new Task(options, { ...options, name: 'read the member list', run });
  }

  /** Starts reading and returns at once. */
  start(): void {
    void this.#task.runNow();
  }

  /** Schedules a read, unless one is in progress or comes earlier. */
  readIn(delayMs: number): void {
    if (!this.#task.isRunning) this.#task.hurry(delayMs);
  }

  close(): void {
    void this.#task.stop();
  }
}
