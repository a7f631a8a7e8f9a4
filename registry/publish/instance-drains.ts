// What a registrar must know of drains when one of its instances comes or goes: whether a new key is that of an
// instance that was drained under another key, and whether a deletion ends a drain. successor-put.ts carries the
// mark over, and the keeper removes it.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isAbsent, isUnchanged, onlyIf, remove } from '../../common/wire/api/txn.ts';
import { type DrainMark, drainedKey } from '../records/drains/drained-instances.ts';
import { identityOfKey } from '../records/layouts/instance-slot.ts';
import { instanceKey, parseKey } from '../records/layouts/key-layout.ts';
import { agentHolder, leaseRecordKey, leaseRecords } from '../records/leases/lease-record.ts';
import { syncHolder } from '../records/sync/sync-records.ts';
import { marksIn } from './mark-calls.ts';
import type { LeaseHolder } from './own-lease-record.ts';
import { readKeys } from './record-calls.ts';
import type { RetiredLeases } from './retired-leases.ts';

/** The keeper has removed the marks of older ones long ago. */
const removedMax = 1_000;
const removalsPerCallMax = 50;
const timeoutMs = 5_000;

export interface InstanceDrainsOptions {
  readonly service: Service;
  readonly holder?: LeaseHolder;
  readonly retired: RetiredLeases;
  /** Another agent with this name may be its original, and not its predecessor. */
  readonly isCopy?: boolean;
  /** Programs deregister themselves at a reboot, as they do when somebody ends them for good. */
  readonly isShuttingDown?: (() => Promise<boolean>) | undefined;
}

export class InstanceDrains {
  readonly #options: InstanceDrainsOptions;
  /** The instances that this process has removed, by `identityOfKey`. Their marks may still be there. */
  readonly #removed = new Set<string>();

  constructor(options: InstanceDrainsOptions) {
    this.#options = options;
  }

  /** Where the marks of an instance with this service, node and id are. Undefined if the key inherits none. */
  marksToInherit(key: string): KeyRange | undefined {
    const { holder } = this.#options;
    const mark = markOf(key);
    const identity = mark && identityOfKey(mark);
    if (holder === undefined || holder.name === syncHolder || identity === undefined) return undefined;
    return this.#removed.has(identityOfKey(key)!) ? undefined : prefixRange(identity);
  }

  /**
   * The key under which the instance was drained last, which may be `key` itself. Two processes may share an id.
   * It removes the marks of still older keys, so that a program that restarts on ever new ports leaves no trail.
   */
  async drainedKeyOf(key: string, range: KeyRange): Promise<string | undefined> {
    const { isCopy, service } = this.#options;
    const keyOf = (mark: DrainMark): string => instanceKey(mark.service, mark.slot);
    const marks = (await marksIn(service, range))
      .filter((mark) => identityOfKey(keyOf(mark)) === identityOfKey(key))
      .sort((a, b) => b.modRevision - a.modRevision);
    if (marks.some((mark) => keyOf(mark) === key)) return key;
    const registered = await readKeys(service, marks.map(keyOf));
    for (const [at, mark] of marks.entries()) {
      const leaseId = registered.get(keyOf(mark))?.leaseId;
      if (leaseId !== undefined && !(await this.#isOfPredecessor(leaseId))) continue;
      const success = (isCopy ? [] : marks.slice(at + 1, at + 1 + removalsPerCallMax)).map((older) =>
        onlyIf([isAbsent(keyOf(older))], remove(drainedKey(older.service, older.slot))),
      );
      const compare = [isUnchanged(drainedKey(mark.service, mark.slot), mark.modRevision)];
      if (success.length > 0) await service.txn(TxnRequest.create({ compare, success }), outgoingCall({ timeoutMs }));
      return keyOf(mark);
    }
    return undefined;
  }

  /** Whether the instance is drained, and is being deregistered only because its machine goes down. */
  async outlastsRemoval(key: string): Promise<boolean> {
    const { isShuttingDown, service } = this.#options;
    const mark = isShuttingDown && markOf(key);
    return mark !== undefined && (await readKeys(service, [mark])).size > 0 && isShuttingDown!();
  }

  deleted(key: string, { keepsDrain }: { readonly keepsDrain: boolean }): void {
    const identity = identityOfKey(key);
    if (identity === undefined) return;
    if (keepsDrain) this.#removed.delete(identity);
    else this.#removed.add(identity);
    dropOldest(this.#removed, removedMax);
  }

  /** After a crash and a reboot, an agent does not know the lease of the last one, which may still live. */
  async #isOfPredecessor(leaseId: bigint): Promise<boolean> {
    const { holder, isCopy, retired, service } = this.#options;
    if (retired.has(leaseId)) return true;
    if (holder?.name !== agentHolder || isCopy) return false;
    const key = leaseRecordKey(holder.node, leaseId);
    const record = (await readKeys(service, [key])).get(key);
    return record !== undefined && leaseRecords.parse(record.value)?.holder === agentHolder;
  }
}

function markOf(key: string): string | undefined {
  const place = parseKey(key);
  return place.kind === 'instance' ? drainedKey(place.service, place.id) : undefined;
}
