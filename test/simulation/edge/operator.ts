// The operator who drains instances and nodes, with the marks and the confirmations of
// `service drain` and `node drain`.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { bridgeProgress, concernedBridges } from '../../../registry/presence/bridge-progress.ts';
import { type Drain, drainProgress } from '../../../registry/presence/drain-progress.ts';
import { drainedKey, formatDrainedMark, nodeDrainRecords } from '../../../registry/records/drains/drained-instances.ts';
import { type Life, Machine } from './machine.ts';

const pollMs = 200;
const pollsMax = 10;
const call = () => outgoingCall({ timeoutMs: 2_000 });

type Marked = Drain['instances'];
type Node = Pick<Machine, 'name'>;

export class DrainOperator extends Machine {
  #service: Service | undefined;

  protected async open(life: Life) {
    this.#service = this.connect(life);
    return async () => {};
  }

  /** Resolves with the revision of the marks if all readers have confirmed them. */
  async drain(instances: Marked, node?: Node): Promise<number | undefined> {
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

  /** Whether the bridges have confirmed these marks; and if so, whether Consul still returns an instance. */
  async askBridges(instances: Marked): Promise<'out' | 'listed' | undefined> {
    const access = { service: this.#service!, call };
    try {
      const bridges = await concernedBridges(access, instances);
      for (let poll = 0; poll < pollsMax; poll++) {
        const { listings, missing } = await bridgeProgress(access, bridges, instances);
        if (missing.length === 0) return listings.length === 0 ? 'out' : 'listed';
        await new Promise<void>((resolve) => this.process!.after(pollMs, resolve));
      }
    } catch {
      // As for the readers.
    }
    return undefined;
  }

  /** Deletes only marks that exist now, so that a late call cannot undo a later drain. */
  async undo(instances: Marked, node?: Node): Promise<void> {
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

function marksOf(instances: Marked, node: Node | undefined): readonly Buffer[] {
  const ofNode = node === undefined ? [] : [nodeDrainRecords.key(node.name)];
  return [...ofNode, ...instances.map(({ service, slot }) => drainedKey(service, slot))].map((key) => Buffer.from(key));
}
