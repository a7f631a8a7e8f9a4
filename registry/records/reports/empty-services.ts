// What is stored about a service that has lost all its instances (../../usage/DESIGN.md). Both kinds of key
// end with the DNS label of the service. Readers of the registry do not watch them.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { checkedJson, type Parsed } from '../../../common/runtime/json-in.ts';
import { declareRecord } from '../declaration.ts';
import { aged, usageAgeMaxMs } from '../lifetimes.ts';

/** For vacancies and for retirements. */
export const emptyServicesMax = 10_000;

/** Times are wall-clock ms of the keeper. */
const emptyService = v.object({
  name: field.text,
  sinceMs: field.count,
  /** Since when the alarm is on, because the service has callers. */
  alarmMs: field.optionalCount,
  /** The keeper has seen its retirement. */
  isRetired: field.optionalFlag,
});
export type EmptyService = field.Value<typeof emptyService>;

/** A service that has lost all its instances. */
export const emptyServiceRecords = declareRecord({
  key: 'usage/vacant/LABEL',
  description:
    'the service has [lost all its instances](usage.md#services-without-instances); with `alarmMs`, it has callers',
  writers: ['keeper'],
  lifetime: aged(
    usageAgeMaxMs,
    'the service lost its last instance, but not while the [alarm](usage.md#services-without-instances) for the service is on',
  ),
  read(value, label): Parsed<EmptyService> {
    const parsed = checkedJson(emptyService, value);
    return 'problem' in parsed ? parsed : { value: { ...parsed.value, name: parsed.value.name || label } };
  },
  format: ({ name, sinceMs, alarmMs, isRetired }) => JSON.stringify({ name, sinceMs, alarmMs, isRetired }),
  unreadable: 'empty',
});

/** A service that is meant to have no instances, since the wall-clock time `atMs`. */
export const retirementRecords = declareRecord({
  key: 'usage/retired/LABEL',
  description: 'the service is retired, until a new instance registers',
  writers: ['keeper', 'operator'],
  lifetime: aged(
    usageAgeMaxMs,
    'the service was retired, once the service has no instances and no key in `/rollcall/usage/vacant/`',
    { owners: ['usage/vacant/LABEL', 'registry/labels/LABEL'] },
  ),
  schema: v.object({ atMs: field.count }),
  unreadable: 'empty',
});

export interface Retirement {
  /** Wall-clock ms. */
  readonly atMs: number;
  /** An instance that is registered after this revision ends it. */
  readonly revision: number;
}
