// Raised alarms, replicated: NOSPACE and CORRUPT for each member (etcdserver api/v3alarm). While an
// alarm is raised, apply rejects what it protects against, on all members alike. Also records which
// alarms a member raised by itself because it ran out of space (quota.ts): only those are cleared
// without an operator.

import { type AlarmMember, AlarmType } from '../../common/wire/api/generated/messages.ts';
import { encodeAlarmKey } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';

/** Values of the rows. */
const byCall = Buffer.of(1);
const byQuota = Buffer.of(2);

interface Raised extends AlarmMember {
  readonly byQuota: boolean;
}

const keyOf = (memberId: bigint, alarm: number): string => `${memberId}/${alarm}`;

export class Alarms {
  readonly #rows: RowStore;
  #raised = new Map<string, Raised>();
  /** Checked for each command. */
  noSpace = false;
  corrupt = false;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Lists raised alarms, all of them or those of one type. */
  list(type: number = AlarmType.NONE): AlarmMember[] {
    return [...this.#raised.values()]
      .filter((member) => type === AlarmType.NONE || member.alarm === type)
      .map(({ memberId, alarm }) => ({ memberId, alarm }));
  }

  /** Why the member's alarm is raised; undefined if it is not. */
  reason(memberId: bigint, alarm: number): 'call' | 'quota' | undefined {
    const raised = this.#raised.get(keyOf(memberId, alarm));
    return raised === undefined ? undefined : raised.byQuota ? 'quota' : 'call';
  }

  /** Takes over the content of `other`. */
  adopt(other: Alarms): void {
    this.#raised = other.#raised;
    this.#changed();
  }

  /** Loads a row. */
  restore(memberId: bigint, alarm: number, value: Buffer): void {
    this.#raised.set(keyOf(memberId, alarm), { memberId, alarm, byQuota: value.equals(byQuota) });
    this.#changed();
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
    if (!this.#raised.delete(keyOf(memberId, alarm))) return [];
    this.#rows.delete(encodeAlarmKey(memberId, alarm));
    this.#changed();
    return [{ memberId, alarm }];
  }

  /** Clears the alarms of a removed member, because nobody could clear them there any more. */
  forget(memberId: bigint): void {
    for (const { alarm } of this.list().filter((each) => each.memberId === memberId)) this.deactivate(memberId, alarm);
  }

  #changed(): void {
    this.noSpace = this.list(AlarmType.NOSPACE).length > 0;
    this.corrupt = this.list(AlarmType.CORRUPT).length > 0;
  }
}
