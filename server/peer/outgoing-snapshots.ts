// Outgoing snapshots: at most one for each member, and a limited number in total.

import { type Greeting, hexId } from './handshake.ts';
import type { SnapshotTotals } from './snapshot-codec.ts';
import {
  SnapshotSender,
  type SnapshotSenderOptions,
  type SnapshotSource,
  type SnapshotTransfer,
} from './snapshot-sender.ts';
import { SnapshotTransferFailed } from './snapshot-stream.ts';

export type OutgoingSnapshotsOptions = Pick<SnapshotSenderOptions, 'clock' | 'log' | 'limits' | 'dial'>;

export class OutgoingSnapshots {
  readonly #options: OutgoingSnapshotsOptions;
  readonly #transfers = new Map<bigint, SnapshotTransfer>();
  #closed = false;

  constructor(options: OutgoingSnapshotsOptions) {
    this.#options = options;
  }

  send(order: {
    readonly urls: readonly string[];
    readonly greeting: Greeting;
    readonly source: SnapshotSource;
  }): SnapshotTransfer {
    const { to } = order.greeting;
    const refusal = this.#refusal(to, order.urls);
    if (refusal !== undefined) return refused(refusal);
    const log = this.#options.log.child({ peer: hexId(to) });
    const { position } = order.source.header;
    log.info('sending a snapshot', { index: position.index, term: position.term });
    const transfer = new SnapshotSender({ ...this.#options, ...order, log });
    this.#transfers.set(to, transfer);
    transfer.done.then(
      (totals: SnapshotTotals) => {
        this.#transfers.delete(to);
        log.info('snapshot sent', { index: position.index, ...totals });
      },
      (error: Error) => {
        this.#transfers.delete(to);
        log.warn('sending the snapshot failed', { index: position.index, reason: error.message });
      },
    );
    return transfer;
  }

  abort(member: bigint, reason: string): void {
    this.#transfers.get(member)?.abort(reason);
  }

  close(reason: string): void {
    this.#closed = true;
    for (const transfer of this.#transfers.values()) transfer.abort(reason);
  }

  #refusal(to: bigint, urls: readonly string[]): string | undefined {
    if (this.#closed) return 'the member is stopping';
    if (urls.length === 0) return `no peer URL for member ${hexId(to)}`;
    if (this.#transfers.has(to)) return `a snapshot to ${hexId(to)} is already being sent`;
    const { snapshotsOutgoingMax } = this.#options.limits;
    return this.#transfers.size >= snapshotsOutgoingMax
      ? `${snapshotsOutgoingMax} snapshots are already being sent`
      : undefined;
  }
}

function refused(reason: string): SnapshotTransfer {
  const done = Promise.reject(new SnapshotTransferFailed(reason));
  // As for transfers that have started: a caller that ignores the outcome does not cause an
  // unhandled rejection.
  done.catch(() => {});
  return { done, abort: () => {} };
}
