// What all clients and checks of one run share.

import type { Random } from '../../../../common/runtime/random.ts';
import type { Site } from '../machine.ts';
import type { ApiHost } from './api-host.ts';
import type { Judge } from './rules.ts';
import type { StoreLog } from './store-log.ts';

export interface World extends Site {
  readonly hosts: readonly ApiHost[];
  readonly store: StoreLog;
  readonly judge: Judge;
  readonly sleep: (ms: number) => Promise<void>;
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}
