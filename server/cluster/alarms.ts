// Raised alarms, replicated: NOSPACE and CORRUPT for each member (etcdserver api/v3alarm). While an
// alarm is raised, apply rejects what it protects against, on all members alike.
//
// A member that has reached its quota is only noted as full (quota.ts). Clients see that as its
// NOSPACE alarm, but apply ignores it: the member that takes a write decides whether it may use the
// reserve. Releases up to 0.4 raise the alarm itself, and mark it as one that may end by itself.

import * as v from 'valibot';
import { parseJson } from '../../common/runtime/json-in.ts';
import { type AlarmMember, AlarmType } from '../../common/wire/api/generated/messages.ts';
import { encodeAlarmKey, encodeMetaKey } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';

/** Values of the rows. */
const byCall = Buffer.of(1);
const byQuota = Buffer.of(2);

/** Not among the rows of the alarms, where an older release would take it for one that binds apply. */
export const fullMembersName = 'fullMembers';

interface Raised extends AlarmMember {
  readonly byQuota: boolean;
}

const keyOf = (memberId: bigint, alarm: number): string => `${memberId}/${alarm}`;

export class Alarms {
  readonly #rows: RowStore;
  #raised = new Map<string, Raised>();
  #full = new Map<bigint, number>();
  /** Whether a NOSPACE alarm is listed. */
  noSpace = false;
  /** These two are checked for each command. */
  stopsAllWrites = false;
  corrupt = false;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Lists raised alarms, all of them or those of one type. */
  list(type: number = AlarmType.NONE): AlarmMember[] {
    const full = [...this.#full.keys()]
      .filter((memberId) => this.reason(memberId, AlarmType.NOSPACE) === 'full')
      .map((memberId) => ({ memberId, alarm: AlarmType.NOSPACE }));
    return [...this.#raised.values(), ...full]
      .filter((member) => type === AlarmType.NONE || member.alarm === type)
      .map(({ memberId, alarm }) => ({ memberId, alarm }));
  }

  /** The members that are full, each with its quota at that time. */
  get fullMembers(): ReadonlyMap<bigint, number> {
    return this.#full;
  }

  /**
   * Why the member's alarm is listed; undefined if it is not. `call`: an operator has raised it. `full`: the member has
   * reached its quota. `quota`: the same as stored up to 0.4.0, which quota.ts replaces.
   */
  reason(memberId: bigint, alarm: number): 'call' | 'quota' | 'full' | undefined {
    const raised = this.#raised.get(keyOf(memberId, alarm));
    if (raised !== undefined) return raised.byQuota ? 'quota' : 'call';
    return alarm === AlarmType.NOSPACE && this.#full.has(memberId) ? 'full' : undefined;
  }

  /** Takes over the content of `other`. */
  adopt(other: Alarms): void {
    this.#raised = other.#raised;
    this.#full = other.#full;
    this.#changed();
  }

  /** Loads a row. */
  restore(memberId: bigint, alarm: number, value: Buffer): void {
    this.#raised.set(keyOf(memberId, alarm), { memberId, alarm, byQuota: value.equals(byQuota) });
    this.#changed();
  }

  /** Loads the row of the full members. */
  restoreFull(value: Buffer | undefined): void {
    const rows = parseJson(v.array(v.tuple([v.string(), v.number()])), value ?? '[]');
    this.#full = new Map(rows.map(([memberId, quotaBytes]) => [BigInt(memberId), quotaBytes]));
    this.#changed();
  }

  setFull(memberId: bigint, quotaBytes: number): void {
    this.#full.set(memberId, quotaBytes);
    this.#saveFull();
  }

  /** Returns the alarm, even if it was raised before (as etcd does). */
  activate(memberId: bigint, alarm: number, quota = false): AlarmMember[] {
    if (!this.#raised.has(keyOf(memberId, alarm))) {
      const value = quota ? byQuota : byCall;
      this.restore(memberId, alarm, value);
      this.#rows.put(encodeAlarmKey(memberId, alarm), value);
    }
    return [{ memberId, alarm }];
  }

  /** Returns the alarm if it was raised. */
  deactivate(memberId: bigint, alarm: number): AlarmMember[] {
    if (this.reason(memberId, alarm) === undefined) return [];
    if (this.#raised.delete(keyOf(memberId, alarm))) this.#rows.delete(encodeAlarmKey(memberId, alarm));
    if (alarm === AlarmType.NOSPACE && this.#full.delete(memberId)) this.#saveFull();
    this.#changed();
    return [{ memberId, alarm }];
  }

  /** Clears the alarms of a removed member, because nobody could clear them there any more. */
  forget(memberId: bigint): void {
    for (const { alarm } of this.list().filter((each) => each.memberId === memberId)) this.deactivate(memberId, alarm);
  }

  #saveFull(): void {
    const rows = [...this.#full].map(([memberId, quotaBytes]) => [String(memberId), quotaBytes]);
    this.#rows.put(encodeMetaKey(fullMembersName), Buffer.from(JSON.stringify(rows)));
    this.#changed();
  }

  #changed(): void {
    this.stopsAllWrites = [...this.#raised.values()].some(({ alarm }) => alarm === AlarmType.NOSPACE);
    this.noSpace = this.list(AlarmType.NOSPACE).length > 0;
    this.corrupt = this.list(AlarmType.CORRUPT).length > 0;
  }
}
