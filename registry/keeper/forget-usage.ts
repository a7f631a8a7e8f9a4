// The keeper's task of deleting the reports of hosts that have gone. They have no lease, because what
// a host has used matters after its end.

import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { callersPrefix, trafficPrefix } from '../model/usage-keys.ts';
import { parseUsageRecord, usageAgeMaxMs } from '../model/usage-record.ts';
import type { Term } from './election.ts';
import { eachBelow, type TaskOptions } from './keeper-calls.ts';
import type { KeeperTask } from './keeper-task.ts';
import { callsOf, isOlder, onlyIf, remove } from './term-writes.ts';

const periodMs = 3_600_000;

export class ForgetUsage implements KeeperTask {
  readonly name = 'to delete old reports of use';
  readonly #options: TaskOptions;
  #timer: Timer | undefined;

  constructor(options: TaskOptions) {
    this.#options = options;
  }

  begin(term: Term): void {
    const { clock, log } = this.#options;
    this.#timer = clock.every(periodMs, () => {
      this.#sweep(term).catch((error: unknown) => {
        log.debug(`the keeper of the registry failed ${this.name}`, { error: messageOf(error) });
      });
    });
  }

  end(): void {
    this.#timer?.cancel();
  }

  async #sweep(term: Term): Promise<void> {
    const { clock, prefix, service } = this.#options;
    const old: string[] = [];
    const revision = await eachBelow(service, { below: callersPrefix(prefix) }, ({ key, value }) => {
      const writtenMs = parseUsageRecord(value)?.writtenMs ?? 0;
      if (writtenMs < clock.wallMs() - usageAgeMaxMs) old.push(key.toString());
    });
    // Those who look at traffic watch these keys and never read them, so none is missed.
    const below = trafficPrefix(prefix);
    await eachBelow(service, { below, keysOnly: true, revision }, ({ key }) => old.push(key.toString()));
    for (const part of callsOf(old))
      await term.write(part.map((key) => onlyIf([isOlder(key, revision + 1)], remove(key))));
  }
}
