// Adapter: runs keeper-worker.ts, passes on its log lines, failing tasks, alarms and counts, and starts it again if it fails.

import { Worker } from 'node:worker_threads';
import type { ClientFiles } from '../../access/trust/machine-files.ts';
import type { LogLine } from '../../common/log-feed.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { moduleBeside } from '../../common/runtime/module-beside.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { ListedTask } from '../../common/runtime/tasks/task-list.ts';
import type { HealthCounts } from '../../registry/health-counter.ts';

export interface KeeperSettings {
  /** For operators: `server core-1`. */
  readonly name: string;
  /** A URL of this member. */
  readonly endpoint: string;
  /** One by which other machines know it. */
  readonly advertisedUrl: string;
  readonly files: ClientFiles;
}

export type KeeperLine = Omit<LogLine, 'time'>;

const restartMs = 5_000;
/** Without a majority, it cannot resign. */
const resignMs = 1_000;

export function startKeeperThread(
  settings: KeeperSettings,
  { clock, log, tasks }: RoleEnvironment,
): { vacantServices(): number; healthCounts(): HealthCounts | undefined; close(): Promise<void> } {
  let worker: Worker;
  let exited: Promise<unknown>;
  let restart: Timer | undefined;
  let isClosed = false;
  let vacantServices = 0;
  let counts: HealthCounts | undefined;
  let failing: readonly ListedTask[] = [];
  const setFailing = (now: readonly ListedTask[]): void => {
    for (const task of failing) tasks?.delete(task);
    failing = now;
    for (const task of failing) tasks?.add(task);
  };
  const start = (): void => {
    worker = new Worker(moduleBeside(import.meta.url, 'keeper-worker.ts'), {
      name: 'keeper',
      execArgv: [],
      workerData: settings,
    });
    exited = new Promise((resolve) => worker.once('exit', resolve));
    worker.on('message', (news: KeeperLine | ListedTask[] | number | { counts: HealthCounts | undefined }) => {
      if (typeof news === 'number') vacantServices = news;
      else if (Array.isArray(news)) setFailing(news);
      else if ('counts' in news) ({ counts } = news);
      else log[news.level](news.message, news.fields);
    });
    worker.on('error', (error: Error) => {
      log.error('the thread of the keeper has failed', { error: error.stack });
      setFailing([]);
      [vacantServices, counts] = [0, undefined];
      if (!isClosed) restart = clock.after(restartMs, start);
    });
  };
  start();
  return {
    vacantServices: () => vacantServices,
    healthCounts() {
      worker.postMessage('count');
      return counts;
    },
    async close() {
      isClosed = true;
      restart?.cancel();
      worker.postMessage('stop');
      await atMost(clock, resignMs, exited);
      await worker.terminate();
    },
  };
}
