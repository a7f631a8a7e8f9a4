// The order of a sync's writes. One change of a source may add an instance and take away the last
// other one. So a pass first writes the instances that serve, and only then drains and deletes the
// others, except in a service in which such a write has failed.

import { isDenied } from '../common/client/is-denied.ts';
import { runBounded } from '../common/runtime/tasks/run-bounded.ts';
import { type CallOrder, callsRunningMax } from '../registry/publish/call-order.ts';
import { parseKey } from '../registry/records/layouts/key-layout.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import type { WriteCounters } from './source.ts';
import type { SyncedRecord } from './synced-records.ts';

/** A service that the user may not write fails no pass, so it delays no other. Each audit tries it again. */
export function additionsFirst(counters: WriteCounters): CallOrder {
  return async (calls) => {
    const failed = new Set<string>();
    const task = (key: string, write: () => Promise<void>) => async (): Promise<void> => {
      const parsed = parseKey(key);
      const subject = parsed.kind === 'instance' ? labelOfService(parsed.service) : key;
      if (failed.has(subject)) return;
      try {
        await write();
        if (parsed.kind === 'instance') counters.writes++;
      } catch (error) {
        failed.add(subject);
        if (parsed.kind === 'instance' && isDenied((error as Error).cause ?? error)) return;
        counters.failures++;
        throw error;
      }
    };
    const additions: (() => Promise<void>)[] = [];
    const others = calls.deletes.map((key) => task(key, () => calls.delete(key)));
    const replaced: (() => Promise<void>)[] = [];
    for (const [key, record] of calls.puts) {
      const { isServing = true } = record as Partial<SyncedRecord>;
      const put = async (): Promise<void> => {
        await calls.put(key, record);
        for (const older of calls.replaced.get(key) ?? []) replaced.push(task(older, () => calls.delete(older)));
      };
      (isServing ? additions : others).push(task(key, put));
    }
    await runBounded(additions, callsRunningMax)
      .finally(() => runBounded(others, callsRunningMax))
      .finally(() => runBounded(replaced, callsRunningMax));
  };
}
