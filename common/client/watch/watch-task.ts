// Makes one watch the run of a task, so that a watch that is refused is repeated like any other
// failure. watcher.ts reconnects by itself for as long as the watch is accepted.

import type { Task } from '../../runtime/tasks/task.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { createWatcher, type Watcher, type WatcherOptions } from './watcher.ts';

export interface TaskWatchOptions extends Omit<WatcherOptions, 'onCompacted' | 'onRefused'> {
  readonly service: Service;
  /** Asked after each delivery of events. True ends the watch. */
  readonly isEnough?: () => boolean;
}

/**
 * Rejects if the watch is refused. Resolves with the revision if its history is compacted, and with
 * undefined if the task stops or has enough.
 */
export async function watchUntilEnd(
  task: Task,
  options: TaskWatchOptions,
): Promise<{ readonly compactRevision: number } | undefined> {
  let watcher: Watcher | undefined;
  let end = (): void => {};
  try {
    return await new Promise((resolve, reject) => {
      end = () => {
        watcher?.close();
        resolve(undefined);
      };
      if (task.isStopped) return end();
      task.signal.addEventListener('abort', end);
      watcher = createWatcher(options.service, {
        ...options,
        onOpen: (header) => {
          task.worked();
          options.onOpen?.(header);
        },
        onEvents: (events, revision) => {
          task.resetPauses();
          options.onEvents(events, revision);
          if (options.isEnough?.()) end();
        },
        onCompacted: (compactRevision) => resolve({ compactRevision }),
        onRefused: reject,
      });
    });
  } finally {
    task.signal.removeEventListener('abort', end);
    watcher?.close();
  }
}
