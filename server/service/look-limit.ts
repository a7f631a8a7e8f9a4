// Limits the requests for traffic reports. They are the only keys that a viewer may write, so without
// this, somebody who may only read could fill the store. Keys do not name their writers, so each member
// charges a client with those that it has taken from that client itself.

import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { keyString } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { ClientName } from './client-limits.ts';

const lookLimits = { count: 1_000, bytes: 1_024 } as const;

const prefix = Buffer.from(subscriptionRecords.prefix);
/** "0" follows the slash. */
const range = { start: subscriptionRecords.prefix, end: `${subscriptionRecords.prefix.slice(0, -1)}0`, single: false };

export class LookLimit {
  readonly #store: Pick<MvccStore, 'keys'>;
  readonly #share = new FairShare({ name: 'requests for traffic reports', max: lookLimits.count });
  /** By key: gives back its share. Writes in progress are only counted. */
  readonly #written = new Map<string, () => void>();
  #pending = 0;

  constructor(store: Pick<MvccStore, 'keys'>) {
    this.#store = store;
  }

  /** For writes with a put that `isLook`. */
  async admit<T>(puts: readonly PutRequest[], client: ClientName, write: () => Promise<T>): Promise<T> {
    if (puts.length > 1) throw apiError('tooManyOps');
    const { key, lease, value } = puts[0]!;
    // It must not outlive the access of its writer.
    if (lease === 0n) throw apiError('leaseNotFound');
    if (key.length + value.length > lookLimits.bytes) throw apiError('requestTooLarge');
    const name = keyString(key);
    if (this.#store.keys.get(name)?.live) return write();
    if (!this.#share.admits([client], 1, this.#count())) throw apiError('tooManyRequests');
    this.#share.add([client]);
    this.#pending++;
    try {
      return await write();
    } finally {
      this.#pending--;
      this.#written.get(name)?.();
      this.#written.set(name, () => this.#share.remove([client]));
    }
  }

  /** Also gives back the shares of keys that are gone. */
  #count(): number {
    const { keys } = this.#store;
    for (const [name, release] of this.#written) if (!keys.get(name)?.live && this.#written.delete(name)) release();
    let count = this.#pending;
    keys.visit(range, ({ live }) => !live || ++count < 2 * lookLimits.count);
    return count;
  }
}

export function isLook({ key }: PutRequest): boolean {
  return key.length >= prefix.length && prefix.compare(key, 0, prefix.length) === 0;
}
