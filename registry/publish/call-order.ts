// The order in which a pass makes the calls of its plan. An owner whose records depend on each other
// gives the registrar another one.

import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import type { DesiredRecord, DesiredRecords } from './desired-record.ts';
import type { Plan } from './reconcile.ts';

/** How many calls of one pass run at the same time. */
export const callsRunningMax = 64;

export interface PlannedCalls extends Pick<Plan, 'deletes' | 'replaced'> {
  /** The records to put, as they were wanted when the plan was made. */
  readonly puts: DesiredRecords;
  /** What is wanted by now. */
  latest(key: string): DesiredRecord | undefined;
  put(key: string, record: DesiredRecord): Promise<void>;
  delete(key: string): Promise<void>;
}

/** Continues after a failure, and then rejects with the first one. */
export type CallOrder = (calls: PlannedCalls) => Promise<void>;

/** Only the deletion of a key that is replaced waits, for the put of its successor. */
export const allAtOnce: CallOrder = (calls) => {
  const put = async (key: string): Promise<void> => {
    // Use the latest record, not the planned one: with thousands of records, a pass takes longer
    // than a check.
    const record = calls.latest(key);
    if (record === undefined) return;
    await calls.put(key, record);
    for (const older of calls.replaced.get(key) ?? []) await calls.delete(older);
  };
  const deletes = calls.deletes.map((key) => () => calls.delete(key));
  return runBounded([...deletes, ...Array.from(calls.puts.keys(), (key) => () => put(key))], callsRunningMax);
};
