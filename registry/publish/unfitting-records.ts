// The records for which the store had no room. Each rests before it is sent again, or every change of
// health would wait behind all of them. The more there are, the longer they rest.

import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { DesiredRecord, DesiredRecords } from './desired-record.ts';

const restMsPerRecord = 400;
const restMsMax = 300_000;

interface Rest extends Pick<DesiredRecord, 'essence'> {
  readonly untilMs: number;
}

export class UnfittingRecords {
  readonly #environment: TaskEnvironment;
  readonly #rests = new Map<string, Rest>();

  constructor(environment: TaskEnvironment) {
    this.#environment = environment;
  }

  /** Forgets the records that are no longer wanted. */
  retain(desired: DesiredRecords): void {
    for (const key of this.#rests.keys()) if (!desired.has(key)) this.#rests.delete(key);
  }

  /** Calls `put`, unless the record rests and has not changed. Then it rejects as the cluster did. */
  async send(key: string, { essence }: DesiredRecord, put: () => Promise<void>): Promise<void> {
    const { clock, random } = this.#environment;
    const rest = this.#rests.get(key);
    if (rest?.essence === essence && clock.monotonicMs() < rest.untilMs) throw apiError('noSpace');
    try {
      await put();
      // There is room again, so the others need not wait.
      if (rest !== undefined) this.#rests.clear();
    } catch (error) {
      if (isApiError(error, 'noSpace')) {
        const restMs = random.next() * Math.min(restMsMax, restMsPerRecord * this.#rests.size);
        this.#rests.set(key, { essence, untilMs: clock.monotonicMs() + restMs });
      }
      throw error;
    }
  }
}
