// The operator who drains instances, with the marks and the confirmations of `service drain`.

import * as m from '../../../common/api/generated/messages.ts';
import type { Service } from '../../../common/api/generated/service.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { drainProgress } from '../../../registry/catalog/drain-progress.ts';
import { drainedKey, drainedPrefix, formatDrainedMark } from '../../../registry/model/drained-instances.ts';
import { type Life, Machine } from './machine.ts';

const pollMs = 200;
const pollsMax = 10;
const call = () => outgoingCall({ timeoutMs: 2_000 });

export class DrainOperator extends Machine {
  #service: Service | undefined;

  protected async open(life: Life) {
    this.#service = this.connect(life);
    return async () => {};
  }

  /** Resolves with whether all readers have confirmed it. */
  async drain(instance: { readonly service: string; readonly slot: string }): Promise<boolean> {
    const key = Buffer.from(drainedKey(instance.service, instance.slot));
    const value = Buffer.from(formatDrainedMark(this.process!.wallMs()));
    try {
      const { header } = await this.#service!.put(m.PutRequest.create({ key, value }), call());
      for (let poll = 0; poll < pollsMax; poll++) {
        const { missing } = await drainProgress(this.#service!, { instances: [instance], ...header! }, call());
        if (missing.length === 0) return true;
        await new Promise<void>((resolve) => this.process!.after(pollMs, resolve));
      }
    } catch {
      // The command fails as well while the cluster is unavailable.
    }
    return false;
  }

  async undoAll(): Promise<void> {
    await this.#service!.deleteRange(m.DeleteRangeRequest.create({ ...prefixRange(drainedPrefix()) }), call());
  }
}
