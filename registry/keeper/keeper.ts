// The keeper of the registry: one process among all agents, DNS nodes and proxies that does what
// must be done once for the whole cluster. Its tasks get every change of the registry, with its
// cause. This file only connects the election with the stream of changes.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { defaultPrefix } from '../model/key-layout.ts';
import { ChangeStream } from './change-stream.ts';
import { Election } from './election.ts';
import type { KeeperTask } from './keeper-task.ts';

export interface KeeperOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
  readonly prefix?: string;
  readonly tasks: readonly KeeperTask[];
}

export class Keeper {
  readonly #election: Election;
  #stream: ChangeStream | undefined;

  constructor(options: KeeperOptions) {
    const { tasks, prefix = defaultPrefix } = options;
    this.#election = new Election({
      ...options,
      onElected: (term) => {
        for (const task of tasks) task.begin?.(term);
        this.#stream = new ChangeStream({ ...options, prefix, term });
        void this.#stream.start();
      },
      onLost: () => {
        this.#stream?.close();
        this.#stream = undefined;
        for (const task of tasks) task.end?.();
      },
    });
  }

  get isKeeper(): boolean {
    return this.#election.isKeeper;
  }

  get isCandidate(): boolean {
    return this.#election.isCandidate;
  }

  /** Becomes a candidate. */
  start(): void {
    this.#election.start();
  }

  /** What a watch of the registry shows: whether there is a keeper. Spares a minute of waiting. */
  see(exists: boolean): void {
    this.#election.see(exists);
  }

  /** Resigns, so that another process can take over at once. */
  close(): Promise<void> {
    return this.#election.close();
  }
}
