// The services that have lost all their instances, as the keeper lists them, while a page is open.

import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import type { FollowOptions, RecordStore, StoredRecord } from '../../common/records/record-keys.ts';
import { type EmptyService, emptyServiceRecords } from '../records/reports/empty-services.ts';

const silenceMs = 60_000;

/** By the label of the service. */
export type Vacancies = ReadonlyMap<string, EmptyService>;

function shownVacancy({ record }: StoredRecord<EmptyService>): EmptyService | undefined {
  return record.alarmMs !== undefined || record.isRetired ? record : undefined;
}

export class VacancyFollower {
  /** Another object after each change. It has only those with an alarm, and the retired ones. */
  current: Vacancies = new Map();
  readonly #options: Pick<FollowOptions, 'clock' | 'random' | 'service'>;
  #keys: FollowedKeys<EmptyService> | undefined;

  constructor(options: Pick<FollowOptions, 'clock' | 'random' | 'service'>) {
    this.#options = options;
  }

  start(onChange: () => void): void {
    const onKeys = (): void => {
      this.current = new Map(this.#keys?.values);
      onChange();
    };
    const options = { ...this.#options, silenceMs, deniedPauseMs: silenceMs, onChange: onKeys };
    this.#keys = emptyServiceRecords.follow(options, shownVacancy);
  }

  /** Also while no page is open. */
  async of(label: string, store: RecordStore): Promise<EmptyService | undefined> {
    if (this.#keys !== undefined) return this.current.get(label);
    const stored = await emptyServiceRecords.get(store, label);
    return stored && shownVacancy(stored);
  }

  stop(): void {
    this.#keys?.close();
    this.#keys = undefined;
    this.current = new Map();
  }
}
