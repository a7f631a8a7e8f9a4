// The operator who allows and revokes callers, changes modes and removes intentions. Like the commands,
// it takes `unconfirmedNodes` as the confirmation. It never waits for one, as with `--force`.

import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { prefixRange } from '../../../../common/client/prefix-range.ts';
import type { Random } from '../../../../common/runtime/random.ts';
import { type RequestOp, TxnRequest } from '../../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../../common/wire/api/generated/service.ts';
import { get, put, remove } from '../../../../common/wire/api/txn.ts';
import { type GuardRecords, guardRecordsOf, unconfirmedNodes } from '../../../../network/intentions/review.ts';
import {
  type Intention,
  intentionRecords,
  type StoredIntention,
} from '../../../../registry/records/intentions/intention.ts';
import { pick } from '../api/world.ts';
import { type Life, Machine } from '../machine.ts';
import { callerNames, guardedServices, networks } from './rules.ts';

const pollMs = { first: 10, max: 1_000 } as const;

export class IntentionOperator extends Machine {
  /** The latest revision of each service's intention that was confirmed. */
  readonly confirmed = new Map<string, number>();
  confirmations = 0;
  onConfirmed: () => void = () => {};
  #service: Service | undefined;

  protected async open(life: Life) {
    this.#service = this.connect(life);
    return async () => {};
  }

  /** The intention as the store has it at this instant. */
  intentionOf(service: string): StoredIntention | undefined {
    const kv = this.site.core.store.keys.get(intentionRecords.key(service));
    return kv && { ...(JSON.parse(String(kv.value)) as Intention), revision: kv.modRevision };
  }

  change(random: Random, service: string = pick(random, guardedServices)): void {
    const [key, next] = [intentionRecords.key(service), drawIntention(this.intentionOf(service), random)];
    const value = next && JSON.stringify({ ...next, revision: undefined });
    this.site.journal.note(`CHANGE the intention of ${service}: ${value}`);
    void this.#txn(value === undefined ? remove(key) : put(key, value));
  }

  /** Asks until the present intention is confirmed or replaced. */
  async awaitConfirmation(service: string): Promise<void> {
    const intention = this.intentionOf(service);
    if (intention === undefined) return;
    for (let pauseMs: number = pollMs.first; ; pauseMs = Math.min(pollMs.max, 1.5 * pauseMs)) {
      const records = await this.records();
      if (this.intentionOf(service)?.revision !== intention.revision) return;
      if (records !== undefined && unconfirmedNodes(records, service, intention).length === 0) break;
      await new Promise<void>((resolve) => this.process!.after(pauseMs, resolve));
    }
    this.site.journal.note(`CONFIRMED revision ${intention.revision} of ${service}`);
    this.confirmed.set(service, intention.revision);
    this.confirmations++;
    this.onConfirmed();
  }

  async records(): Promise<GuardRecords | undefined> {
    const response = await this.#txn(get(prefixRange('/rollcall/guard/')));
    return response && guardRecordsOf(response.responses[0]!.responseRange!.kvs);
  }

  async #txn(operation: RequestOp) {
    try {
      return await this.#service!.txn(TxnRequest.create({ success: [operation] }), outgoingCall({ timeoutMs: 2_000 }));
    } catch {
      // The command fails as well while the cluster is unavailable.
      return undefined;
    }
  }
}

function drawIntention(last: Intention | undefined, random: Random): Intention | undefined {
  const toggled = (list: readonly string[], entry: string): string[] =>
    list.includes(entry) ? list.filter((each) => each !== entry) : [...list, entry];
  const kind = random.below(16);
  const some = callerNames.filter(() => random.below(2) === 0);
  if (last === undefined) return { mode: kind < 8 ? 'log' : 'enforce', callers: some, networks: [] };
  if (kind === 0) return undefined;
  if (kind === 1) return { ...last, mode: 'log' };
  if (last.mode === 'log' && kind < 12) return { ...last, mode: 'enforce' };
  if (kind < 5) return { ...last, networks: toggled(last.networks, pick(random, Object.keys(networks))) };
  return { ...last, callers: kind < 8 ? some : toggled(last.callers, pick(random, callerNames)) };
}
