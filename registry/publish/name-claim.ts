// Decides which of two machines with one node name has that name: the one whose lease has the record
// of the node, unless only that one may be a copy. The other one writes nothing in the place of the
// first. It yields its keys (published-keys.ts), publishes no callers or guarded ports, and ends no sessions.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { nodeKey } from '../records/layouts/key-layout.ts';
import { leaseRecordKey, leaseRecords } from '../records/leases/lease-record.ts';
import { parseNodeValue } from '../records/nodes/node.ts';
import { readKeys } from './record-calls.ts';

/** For an election, which extends all leases, and for the next audit. */
const slackMs = 5_000;

export interface NameClaimOptions {
  readonly clock: Clock;
  readonly leaseTtlMs: number;
  readonly service: Service;
  readonly node: string;
  readonly hostAddress: { readonly current: string | undefined };
  /** Otherwise, a record with its own address is that of its last installation. */
  readonly mayBeCopy?: boolean | undefined;
}

export class NameClaim {
  readonly key: string;
  onChange = (): void => {};
  readonly #options: NameClaimOptions;
  /** Undefined until the cluster has answered. */
  #isOwn: boolean | undefined;
  #sinceMs = 0;
  #reading: Promise<void> | undefined;

  constructor(options: NameClaimOptions) {
    this.#options = options;
    this.key = nodeKey(options.node);
  }

  /** Whether another machine has the name, or may have it. */
  get isLacking(): boolean {
    return this.#isOwn !== true;
  }

  /** The other lease has outlived its TTL, so a machine renews it. A copy leaves it its keys also while it is away. */
  get isCopy(): boolean {
    const { clock, leaseTtlMs, mayBeCopy = false } = this.#options;
    return mayBeCopy && this.#isOwn === false && clock.monotonicMs() - this.#sinceMs > leaseTtlMs + slackMs;
  }

  /** Resolves when it is known who has the name. `isForeign`: whether a lease is not one of this machine's. */
  async settle(isForeign: (leaseId: bigint) => boolean): Promise<void> {
    if (this.#isOwn !== undefined) return;
    this.#reading ??= this.#read(isForeign).finally(() => {
      this.#reading = undefined;
    });
    await this.#reading;
  }

  set(isOwn: boolean): void {
    if (isOwn === this.#isOwn) return;
    this.#isOwn = isOwn;
    this.#sinceMs = this.#options.clock.monotonicMs();
    this.onChange();
  }

  async #read(isForeign: (leaseId: bigint) => boolean): Promise<void> {
    const { hostAddress, mayBeCopy, node, service } = this.#options;
    const found = (await readKeys(service, [this.key])).get(this.key);
    if (found === undefined || !isForeign(found.leaseId)) return this.set(true);
    const [parsed, recordKey] = [parseNodeValue(found.value, node), leaseRecordKey(node, found.leaseId)];
    const record = (await readKeys(service, [recordKey])).get(recordKey);
    const isOfCopy = record !== undefined && leaseRecords.parse(record.value)?.mayBeCopy === true;
    this.set(!mayBeCopy && (isOfCopy || ('node' in parsed && parsed.node.address === hostAddress.current)));
  }
}
