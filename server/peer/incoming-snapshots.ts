// Incoming snapshots: one is written at a time. A leader of a later term replaces the snapshot of
// an earlier one, and a sender that starts again replaces its own. Any other snapshot is refused as
// busy.

import { type Greeting, hexId } from './handshake.ts';
import { closeCode, type PeerSocket } from './peer-socket.ts';
import type { SnapshotHeader } from './snapshot-codec.ts';
import { SnapshotReceiver, type SnapshotReceiverOptions } from './snapshot-receiver.ts';
import { SnapshotTransferFailed } from './snapshot-stream.ts';

export type IncomingSnapshotsOptions = Pick<SnapshotReceiverOptions, 'clock' | 'log' | 'limits' | 'open'>;

export class IncomingSnapshots {
  readonly #options: IncomingSnapshotsOptions;
  /** By sender, including those that wait to be admitted. */
  readonly #receivers = new Map<bigint, SnapshotReceiver>();
  /** Also counts failed ones that still wait for their store. */
  #live = 0;
  #current: { readonly receiver: SnapshotReceiver; readonly term: number } | undefined;

  constructor(options: IncomingSnapshotsOptions) {
    this.#options = options;
  }

  accept({ from, name }: Greeting, socket: PeerSocket): void {
    const log = this.#options.log.child({ peer: hexId(from), name });
    this.#receivers.get(from)?.fail('the sender has started again');
    if (this.#live >= this.#options.limits.snapshotsIncomingMax) {
      log.warn('refused a snapshot: too many are being received', { live: this.#live });
      socket.close(closeCode.failed, 'busy with other snapshots');
      return;
    }
    this.#live++;
    const receiver: SnapshotReceiver = new SnapshotReceiver({
      ...this.#options,
      from,
      socket,
      log,
      admit: async (header) => {
        await this.#admit(receiver, header);
        const { index, term } = header.position;
        log.info('receiving a snapshot', { index, term });
      },
      onEnded: () => this.#ended(from, receiver),
    });
    this.#receivers.set(from, receiver);
  }

  close(reason: string): void {
    for (const receiver of this.#receivers.values()) receiver.fail(reason);
  }

  async #admit(receiver: SnapshotReceiver, header: SnapshotHeader): Promise<void> {
    for (let other = this.#current; other !== undefined; other = this.#current) {
      if (!other.receiver.hasFailed) {
        if (header.term <= other.term) throw new SnapshotTransferFailed('busy with another snapshot');
        other.receiver.fail(`a leader of term ${header.term} sends a snapshot`);
      }
      await other.receiver.ended;
    }
    if (!receiver.hasFailed) this.#current = { receiver, term: header.term };
  }

  #ended(from: bigint, receiver: SnapshotReceiver): void {
    this.#live--;
    if (this.#receivers.get(from) === receiver) this.#receivers.delete(from);
    if (this.#current?.receiver === receiver) this.#current = undefined;
  }
}
