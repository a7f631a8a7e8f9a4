// The holds of one term: writes, probes and deletes their records. Each write is repeated until it
// is done or the term is over. hold-instances.ts decides when a hold begins and ends. The lease of
// a record tells one hold of an instance from the next.

import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { hasLease, isAbsent, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import type { Instance } from '../records/instances/instance.ts';
import { noteOperation, withOptionalNote } from '../records/journal/change-note.ts';
import { keeperName } from '../records/journal/journal-entry.ts';
import { parseInstance } from '../records/layouts/key-layout.ts';
import {
  type HeldRecord,
  heldKeyOf,
  heldPrefix,
  holdRecords,
  keyOfHeld,
  type SilentAgent,
} from '../records/leases/held-record.ts';
import type { ChangeBatch } from './duty.ts';
import { duringTerm, eachBelow, keeperCall, type TermContext } from './keeper-calls.ts';
import { isProbeable, type Loss } from './losses.ts';
import { ProbeQueue, type Probes } from './probe-queue.ts';
import { agentOfHold } from './returned-agents.ts';
import type { Silent, Succession } from './succession.ts';

const holdMaxSeconds = 600;

export interface HeldInstance extends Silent {
  /** The key of the instance. */
  readonly key: string;
  readonly leaseId: bigint;
  /** Only changes of the instance after this revision concern the hold. */
  readonly expiredRevision: number;
  readonly agent: SilentAgent | undefined;
}

export interface HoldsOptions extends TermContext, Probes {
  readonly succession: Succession;
  /** The hold of the instance with this key is over. */
  readonly onEnded: (key: string) => void;
}

export class Holds {
  readonly #options: HoldsOptions;
  readonly #probes: ProbeQueue;
  /** By the key of the instance. A hold is here from the first attempt to write its record. */
  readonly #holds = new Map<string, HeldInstance>();
  /** Holds whose records are being deleted. */
  readonly #dropping = new WeakSet<HeldInstance>();

  constructor(options: HoldsOptions) {
    this.#options = options;
    this.#probes = new ProbeQueue({ ...options, onDead: (keys, why) => void this.drop(keys, why) });
  }

  get(key: string): HeldInstance | undefined {
    return this.#holds.get(key);
  }

  keysWhere(matches: (hold: HeldInstance) => boolean): readonly string[] {
    return [...this.#holds.values()].filter(matches).map(({ key }) => key);
  }

  close(): void {
    this.#probes.clear();
  }

  /** Continues the holds that the store has. Rejects if the cluster does not answer. */
  async load(): Promise<void> {
    const { prefix, service } = this.#options;
    const missing = new Map(this.#holds);
    await eachBelow(service, { below: heldPrefix(undefined, prefix) }, (kv) => {
      const hold = this.#read(kv);
      if (hold === undefined) return;
      missing.delete(hold.key);
      this.#adopt(hold);
    });
    for (const hold of missing.values()) this.#forget(hold);
  }

  /** Notices records that a command or their lease has deleted, and writes that took effect late. */
  see({ events, newest }: ChangeBatch): void {
    for (const { type, kv, prevKv } of events) {
      const record = type === m.EventEventType.PUT ? kv : prevKv;
      const hold = record && this.#read(record);
      if (record === undefined || hold === undefined) continue;
      if (record === prevKv) this.#forget(hold);
      else if (newest.after(record.key.toString(), record.modRevision) === undefined) this.#adopt(hold);
    }
  }

  /** Whether the instance has been held since this loss, and that hold is over. */
  hasEnded({ expiredRevision, key }: Loss, { newest }: ChangeBatch): boolean {
    const event = newest.after(heldKeyOf(key, this.#options.prefix), expiredRevision);
    const ended = event?.type === m.EventEventType.DELETE && event.prevKv ? this.#read(event.prevKv) : undefined;
    return ended !== undefined && ended.expiredRevision >= expiredRevision;
  }

  /** Whether the instance is held since this loss. */
  covers({ expiredRevision, key }: Pick<HeldInstance, 'expiredRevision' | 'key'>): boolean {
    return (this.#holds.get(key)?.expiredRevision ?? 0) >= expiredRevision;
  }

  /** Probes it a single time. */
  isFit(instance: Instance): Promise<boolean> {
    return this.#probes.isFit(instance);
  }

  /** Resolves with the losses that are now held. `isWanted` is asked before each attempt. */
  async begin(losses: readonly Loss[], isWanted: (loss: Loss) => boolean): Promise<readonly Loss[]> {
    const { service } = this.#options;
    const held: Loss[] = [];
    for (const [ttl, group] of Map.groupBy(losses, holdSeconds)) {
      let leaseId: bigint | undefined;
      for (const part of callsOf(group, (loss) => Buffer.byteLength(holdRecords.format(recordOf(loss, 0))))) {
        await duringTerm(this.#options, 'hold instances', async () => {
          if (!part.some(isWanted)) return;
          leaseId ??= (await grantDiscoveryLease(service, m.LeaseGrantRequest.create({ ttl }), keeperCall())).id;
          try {
            held.push(...(await this.#write(part.filter(isWanted), leaseId)));
          } catch (error) {
            if (isApiError(error, 'leaseNotFound')) leaseId = undefined;
            throw error;
          }
        });
      }
    }
    return held;
  }

  /** Ends the holds of instances that are registered again. */
  async release(keys: readonly string[]): Promise<void> {
    const count = await this.#end(this.#holdsOf(keys));
    if (count > 0) this.#options.log.info('instances that were held are registered again', { count });
  }

  /** Takes held instances out of the answers. `why` is for the journal. */
  async drop(keys: readonly string[], why: string): Promise<void> {
    const holds = this.#holdsOf(keys).filter((hold) => !this.#dropping.has(hold));
    if (holds.length === 0) return;
    for (const hold of holds) this.#dropping.add(hold);
    const count = await this.#end(holds, noteOperation('keeper', { by: keeperName, why }, this.#options.prefix));
    if (count > 0) this.#options.log.info('held instances are dropped', { count, why });
  }

  #holdsOf(keys: readonly string[]): readonly HeldInstance[] {
    return keys.flatMap((key) => this.#holds.get(key) ?? []);
  }

  /** Writes each record only if its instance has not been registered again. */
  async #write(losses: readonly Loss[], leaseId: bigint): Promise<readonly Loss[]> {
    const { clock, prefix, term } = this.#options;
    // A write that times out may still take effect.
    const holds = losses.map(({ agent, expiredRevision, heardRevision, instance, key }) =>
      this.#follow({ agent, expiredRevision, heardRevision, instance, key, leaseId }),
    );
    const responses = await term.write(
      losses.map((loss) => {
        const record = holdRecords.format(recordOf(loss, clock.wallMs()));
        return onlyIf([isAbsent(loss.key)], put(heldKeyOf(loss.key, prefix), record, leaseId));
      }),
    );
    const isWritten = (_: unknown, index: number): boolean => responses?.[index]?.responseTxn?.succeeded === true;
    for (const hold of holds.filter(isWritten)) this.#probe(hold);
    return losses.filter(isWritten);
  }

  /** Resolves with the number of holds that it has ended. */
  async #end(holds: readonly HeldInstance[], note?: m.RequestOp): Promise<number> {
    const { prefix, term } = this.#options;
    let count = 0;
    for (const part of callsOf(holds)) {
      const deletions = part.map(({ key, leaseId }) =>
        onlyIf([hasLease(heldKeyOf(key, prefix), leaseId)], remove(heldKeyOf(key, prefix))),
      );
      const responses = await duringTerm(this.#options, 'end holds', () =>
        withOptionalNote(note, (notes) => term.write([...deletions, ...notes])),
      );
      for (const hold of part) this.#forget(hold);
      count += responses?.filter(({ responseTxn }) => responseTxn?.succeeded).length ?? 0;
    }
    return count;
  }

  /** The hold in a record; undefined for other keys. */
  #read({ key: heldKey, value, createRevision, modRevision, lease }: m.KeyValue): HeldInstance | undefined {
    const { prefix, succession } = this.#options;
    const key = keyOfHeld(heldKey.toString(), prefix);
    const record = key === undefined ? undefined : holdRecords.parse(value);
    if (key === undefined || record === undefined) return undefined;
    const parsed = parseInstance(key, record.value, prefix);
    if (!('instance' in parsed)) return undefined;
    succession.wasHeld(key, parsed.instance, createRevision);
    const { expiredRevision = modRevision } = record;
    const agent = agentOfHold(record, parsed.instance, createRevision);
    return { key, instance: parsed.instance, heardRevision: 0, leaseId: lease, expiredRevision, agent };
  }

  #adopt(hold: HeldInstance): void {
    if (!this.covers(hold)) this.#probe(this.#follow(hold));
  }

  #follow(hold: HeldInstance): HeldInstance {
    const { succession } = this.#options;
    const older = this.#holds.get(hold.key);
    if (older?.leaseId === hold.leaseId) return older;
    if (older !== undefined) succession.release(older.key, older.instance);
    this.#probes.remove(hold.key);
    this.#holds.set(hold.key, hold);
    succession.hold(hold.key, hold);
    return hold;
  }

  #probe(hold: HeldInstance): void {
    const isCurrent = this.#holds.get(hold.key) === hold && !this.#options.term.isOver;
    if (isCurrent && isProbeable(hold.instance)) this.#probes.add(hold.key, hold.instance);
  }

  #forget({ key, leaseId }: HeldInstance): void {
    const hold = this.#holds.get(key);
    if (hold?.leaseId !== leaseId) return;
    this.#holds.delete(key);
    this.#probes.remove(key);
    this.#options.succession.release(key, hold.instance);
    this.#options.onEnded(key);
  }
}

function holdSeconds({ instance, lease }: Loss): number {
  return isProbeable(instance) ? holdMaxSeconds : Math.min(holdMaxSeconds, Math.ceil(lease.ttlSeconds));
}

function recordOf(loss: Loss, sinceMs: number): HeldRecord {
  const { agent, expiredRevision, instance, lease, value } = loss;
  const reason = isProbeable(instance)
    ? 'its agent became unreachable, but it accepts connections'
    : 'its agent became unreachable, and it has no TCP port that could be probed';
  const untilMs = sinceMs + holdSeconds(loss) * 1000;
  return { sinceMs, untilMs, reason, value, holder: lease.holder, expiredRevision, agent };
}
