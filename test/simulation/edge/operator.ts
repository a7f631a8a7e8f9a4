// The operator who drains instances and nodes, with the marks and the confirmations of
// `service drain` and `node drain`.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { formatDrainedMark } from '../../../registry/model/drained-instances.ts';
import { drainedNodesPrefix } from '../../../registry/model/key-kinds.ts';
import { drainProgress } from '../../../registry/presence/drain-progress.ts';
import type { SimHost } from './host.ts';
import { type Life, Machine } from './machine.ts';
import type { Subject } from './subject.ts';

const pollMs = 200;
const pollsMax = 10;
const call = () => outgoingCall({ timeoutMs: 2_000 });

export class DrainOperator extends Machine {
  #service: Service | undefined;

  protected async open(life: Life) {
    this.#service = this.connect(life);
    return async () => {};
  }

  /** Resolves with the revision of the marks if all readers have confirmed them. */
  async drain(instances: readonly Subject[], node?: SimHost): Promise<number | undefined> {
    const value = Buffer.from(formatDrainedMark(this.process!.wallMs()));
    const success = marksOf(instances, node).map((key) =>
      m.RequestOp.create({ requestPut: m.PutRequest.create({ key, value }) }),
    );
    try {
      const { revision } = (await this.#service!.txn(m.TxnRequest.create({ success }), call())).header!;
      for (let poll = 0; poll < pollsMax; poll++) {
        const { missing } = await drainProgress(this.#service!, { instances, revision }, call());
        if (missing.length === 0) return revision;
        await new Promise<void>((resolve) => this.process!.after(pollMs, resolve));
      }
    } catch {
      // The command fails as well while the cluster is unavailable.
    }
    return undefined;
  }

  /** Deletes only marks that exist now, so that a late call cannot undo a later drain. */
  async undo(instances: readonly Subject[], node?: SimHost): Promise<void> {
    const { keys, revision } = this.site.core.store;
    const marks = marksOf(instances, node).filter((key) => keys.has(key.toString()));
    if (marks.length === 0) return;
    const isOld = {
      target: m.CompareCompareTarget.MOD,
      result: m.CompareCompareResult.LESS,
      modRevision: revision + 1,
    };
    const request = m.TxnRequest.create({
      compare: marks.map((key) => m.Compare.create({ key, ...isOld })),
      success: marks.map((key) => m.RequestOp.create({ requestDeleteRange: m.DeleteRangeRequest.create({ key }) })),
    });
    try {
      await this.#service!.txn(request, call());
    } catch {
      // The marks may stay, and the invariants see that in the store.
    }
  }
}

function marksOf(instances: readonly Subject[], node: SimHost | undefined): readonly Buffer[] {
  const ofNode = node === undefined ? [] : [drainedNodesPrefix() + node.name];
  return [...ofNode, ...instances.map(({ keys }) => keys.mark)].map((key) => Buffer.from(key));
}
