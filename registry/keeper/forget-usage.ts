// The keeper's duty of deleting the reports of hosts that have gone. They have no lease, because what
// a host has used matters after its end.

import { Task } from '../../common/runtime/task.ts';
import { isOlder, onlyIf, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../model/call-limits.ts';
import { callersPrefix, trafficPrefix } from '../model/key-kinds.ts';
import { parseUsageRecord, usageAgeMaxMs } from '../model/usage-record.ts';
import type { Duty } from './duty.ts';
import type { TermContext } from './keeper-calls.ts';
import { eachBelow } from './keeper-calls.ts';

const periodMs = 3_600_000;

export class ForgetUsage implements Duty {
  readonly name = 'delete old reports of use';
  readonly #task: Task;

  constructor(context: TermContext) {
    const run = (): Promise<number> => sweep(context).then(() => periodMs);
    this.#task = new Task(context, { name: this.name, retry: { minMs: 10_000, maxMs: 60_000 }, run });
    this.#task.want(periodMs);
  }

  close(): void {
    void this.#task.stop();
  }
}

async function sweep({ clock, prefix, service, term }: TermContext): Promise<void> {
  const old: string[] = [];
  const revision = await eachBelow(service, { below: callersPrefix(prefix) }, ({ key, value }) => {
    const writtenMs = parseUsageRecord(value)?.writtenMs ?? 0;
    if (writtenMs < clock.wallMs() - usageAgeMaxMs) old.push(key.toString());
  });
  // Viewers of traffic watch these keys and never read them, so none is missed.
  const below = trafficPrefix(prefix);
  await eachBelow(service, { below, keysOnly: true, revision }, ({ key }) => old.push(key.toString()));
  for (const part of callsOf(old))
    await term.write(part.map((key) => onlyIf([isOlder(key, revision + 1)], remove(key))));
}
