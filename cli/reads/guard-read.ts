// Reads what hosts have stored for intentions, once or until a condition holds.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import { createWatcher } from '../../common/client/watch/watcher.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import { type GuardRecords, guardRecordsOf } from '../../network/intentions/review.ts';
import { guardPrefix } from '../../registry/records/intentions/guard-records.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { readRows } from './registry-read.ts';

const pauseMsMin = 50;
const pauseMsPerRecord = 0.05;

export async function readGuardRecords(session: Session): Promise<GuardRecords> {
  return guardRecordsOf((await readRows(session, guardPrefix)).rows);
}

/** Undefined for a user who may not read them. */
export function readGuardRecordsIfAllowed(session: Session): Promise<GuardRecords | undefined> {
  return ifAllowed(readGuardRecords(session));
}

/**
 * Resolves with the first result of `look` that is final, or with the last one at `untilMs` on the monotonic clock.
 * The records are read once and then watched, so a long wait in a large fleet costs the cluster little.
 */
export async function awaitGuardRecords<Result extends { readonly isFinal: boolean }>(
  session: Session,
  untilMs: number,
  look: (records: GuardRecords) => Promise<Result>,
): Promise<Result> {
  const { client, clock, random } = session;
  const { revision, rows } = await readRows(session, guardPrefix);
  const known = new Map(rows.map((kv) => [kv.key.toString(), kv]));
  let hasEnded = false;
  const watcher = createWatcher(client, {
    clock,
    random,
    ...prefixRange(guardPrefix),
    startRevision: revision + 1,
    onEvents(events) {
      for (const { kv, type } of events) {
        if (type === EventEventType.PUT) known.set(kv!.key.toString(), copyOfKeyValue(kv!));
        else known.delete(kv!.key.toString());
      }
    },
    onCompacted: () => (hasEnded = true),
    onRefused: () => (hasEnded = true),
  });
  try {
    while (!hasEnded) {
      const result = await look(guardRecordsOf([...known.values()]));
      if (result.isFinal || clock.monotonicMs() >= untilMs) return result;
      await sleep(clock, Math.max(pauseMsMin, known.size * pauseMsPerRecord));
    }
  } finally {
    watcher.close();
  }
  return awaitGuardRecords(session, untilMs, look);
}
