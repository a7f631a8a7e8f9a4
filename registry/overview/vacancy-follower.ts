// The services that have lost all their instances, as the keeper lists them, while a page is open.

import { type FollowedKeys, type FollowKeysOptions, followKeys } from '../../common/client/watch/follow-keys.ts';
import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { StoreAccess } from '../kv/kept-store.ts';
import { vacantPrefix } from '../records/key-kinds.ts';
import { parseVacancy, type Vacancy } from '../records/reports/vacancy.ts';

const silenceMs = 60_000;

/** By the label of the service. */
export type Vacancies = ReadonlyMap<string, Vacancy>;

function shownVacancy({ value }: KeyValue, label: string): Vacancy | undefined {
  const vacancy = parseVacancy(value, label);
  return vacancy.alarmMs !== undefined || vacancy.isRetired ? vacancy : undefined;
}

export class VacancyFollower {
  /** Another object after each change. It has only those with an alarm, and the retired ones. */
  current: Vacancies = new Map();
  readonly #options: Pick<FollowKeysOptions<Vacancy>, 'clock' | 'random' | 'service'>;
  #keys: FollowedKeys<Vacancy> | undefined;

  constructor(options: Pick<FollowKeysOptions<Vacancy>, 'clock' | 'random' | 'service'>) {
    this.#options = options;
  }

  start(onChange: () => void): void {
    this.#keys = followKeys({
      ...this.#options,
      silenceMs,
      deniedPauseMs: silenceMs,
      prefix: vacantPrefix(),
      parse: shownVacancy,
      onChange: () => {
        this.current = new Map(this.#keys?.values);
        onChange();
      },
    });
  }

  /** Also while no page is open. */
  async of(label: string, { call, service }: StoreAccess): Promise<Vacancy | undefined> {
    if (this.#keys !== undefined) return this.current.get(label);
    const { kvs } = await service.range(RangeRequest.create({ key: Buffer.from(vacantPrefix() + label) }), call());
    return kvs[0] && shownVacancy(kvs[0], label);
  }

  stop(): void {
    this.#keys?.close();
    this.#keys = undefined;
    this.current = new Map();
  }
}
