// Deletes the earlier values that are too old or beyond the size limit, and the marks of purges that
// hide nothing any more. Records never change, so any number of processes may sweep at the same time.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/task.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { put } from '../../common/wire/api/txn.ts';
import { entryVersionsPrefix, sweptKey } from '../model/key-kinds.ts';
import { excessIn, keptAreas, keptLimits } from './kept-records.ts';
import { historiesBelow, removalOf, type StoreAccess, sendAll } from './kept-store.ts';
import { callTimeoutMs } from './kv-reads.ts';

const name = 'remove the earlier values that have expired';
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const retry = { minMs: 30_000, maxMs: 60_000 } as const;

/** Resolves with whether the area had any records. */
export async function sweepArea(access: StoreAccess, area: string, nowMs: number): Promise<boolean> {
  const histories = [...(await historiesBelow(access, area)).values()];
  await sendAll(access, excessIn(histories, nowMs).map(removalOf));
  const marks = histories.flatMap(({ purges }) => purges).filter(({ atMs }) => atMs < nowMs - keptLimits.ageMs);
  if (marks.length > 0) {
    const revision = marks.reduce((newest, mark) => Math.max(newest, mark.revision), 0) - 1;
    const read = () => access.service.range(RangeRequest.create({ key: Buffer.from(area), revision }), access.call());
    if ((await unless(['compacted'], read)) === undefined) await sendAll(access, marks.map(removalOf));
  }
  return histories.length > 0;
}

async function sweepAndNote(access: StoreAccess, area: string, nowMs: number): Promise<void> {
  if ((await sweepArea(access, area, nowMs)) && area === entryVersionsPrefix) {
    await unless(['noSpace'], () => sendAll(access, [put(sweptKey, String(nowMs))]));
  }
}

/** `access` has root's rights. */
export function sweepOnCore(access: StoreAccess, isLeader: () => boolean, environment: TaskEnvironment): Task {
  const run = async (): Promise<number> => {
    if (isLeader()) for (const area of keptAreas) await sweepAndNote(access, area, environment.clock.wallMs());
    return hourMs;
  };
  const task = new Task(environment, { name, retry, run, isPatient: true });
  task.want(hourMs);
  return task;
}

/** Costs one read a day while others sweep. A host without the right to Consul's KV asks only once. */
export function sweepOnHost(service: StoreAccess['service'], environment: TaskEnvironment): Task {
  const { clock, random } = environment;
  const access: StoreAccess = { service, call: () => outgoingCall({ timeoutMs: callTimeoutMs }) };
  let seenRevision: number | undefined;
  const look = async (): Promise<number> => {
    const { kvs } = await service.range(RangeRequest.create({ key: Buffer.from(sweptKey) }), access.call());
    const revision = kvs[0]?.modRevision ?? 0;
    // Not by the noted time: a host with a wrong clock would take over from a leader with the right one.
    const isSwept = revision !== (seenRevision ?? 0);
    seenRevision = revision;
    if (!isSwept) await sweepAndNote(access, entryVersionsPrefix, clock.wallMs());
    return dayMs;
  };
  const task = new Task(environment, { name, retry, run: () => unless(['permissionDenied'], look), isPatient: true });
  task.want(hourMs + random.next() * (dayMs - hourMs));
  return task;
}
