// The replicated state of a member, loaded from its store: keys, leases, members, alarms. When
// another member's snapshot has been loaded, `adopt` replaces the old state in one turn, so code
// that keeps references to the parts never sees a mix of both.

import type { Clock } from '../../common/runtime/clock.ts';
import { AlarmType } from '../../common/wire/api/generated/messages.ts';
import { decode } from '../../common/wire/protobuf/codec.ts';
import { AuthStore } from '../auth/auth-store.ts';
import { Alarms, fullMembersName } from '../cluster/alarms.ts';
import { Membership } from '../cluster/membership.ts';
import { LeaseRow, MemberRow } from '../commands/generated/commands.ts';
import { Lessor } from '../lease/lessor.ts';
import { everyKey } from '../mvcc/key-range.ts';
import { loadMeta, loadMvcc, type MetaFacts, metaNumber } from '../mvcc/mvcc-loader.ts';
import { currentRevisionKey, MvccStore } from '../mvcc/mvcc-store.ts';
import type { KeyValueStore } from '../storage/key-value-store.ts';
import {
  alarmRange,
  decodeAuthState,
  decodeClusterKey,
  decodeNamedAuthKey,
  encodeAuthStateKey,
  leaseRange,
  memberRange,
  removedMemberRange,
  roleRange,
  tokenRange,
  userRange,
} from '../storage/keys.ts';
import { appliedIndexKey, appliedTermKey, RowStore } from '../storage/row-store.ts';
import type { LogPosition } from '../storage/wal/log-entry.ts';

export interface StateOptions {
  readonly clock: Clock;
  readonly valueCacheBytesMax: number;
  readonly indexPageBytes: number;
  readonly unwrittenBytesMax: number;
  readonly gatherMs: number;
  readonly manyKeys: number;
  readonly leaseCheckpointMs: number;
  readonly onFailure: (error: Error) => void;
}

export class State {
  readonly rows: RowStore;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  /** The revision up to which compaction had deleted rows when the state was loaded. */
  scrubbedRevision = 0;

  static async load(backing: KeyValueStore, options: StateOptions, facts?: MetaFacts): Promise<State> {
    const known = facts ?? (await loadMeta(backing));
    const state = new State(backing, options, known);
    await state.#fill(known);
    return state;
  }

  private constructor(backing: KeyValueStore, options: StateOptions, facts: MetaFacts) {
    const applied = appliedPosition(facts);
    this.rows = new RowStore({
      store: backing,
      clock: options.clock,
      appliedIndex: applied.index,
      appliedTerm: applied.term,
      writtenRevision: Math.max(1, metaNumber(facts, currentRevisionKey)),
      pendingBytesMax: options.unwrittenBytesMax,
      gatherMs: options.gatherMs,
      rowsPerWrite: 4 * options.manyKeys,
      onFailure: options.onFailure,
    });
    this.lessor = new Lessor(this.rows, options.leaseCheckpointMs);
    this.membership = new Membership(this.rows);
    this.alarms = new Alarms(this.rows);
    this.auth = new AuthStore(this.rows);
    this.store = new MvccStore({
      rows: this.rows,
      valueCacheBytesMax: options.valueCacheBytesMax,
      indexPageBytes: options.indexPageBytes,
      onLeaseChange: (key, from, to) => this.lessor.moveKey(key, from, to),
    });
  }

  async #fill(facts: MetaFacts): Promise<void> {
    const backing = this.rows.store;
    for await (const rows of backing.scan({ ...memberRange })) {
      for (const row of rows) this.membership.restore(decode(MemberRow, row.value));
    }
    for await (const rows of backing.scan({ ...removedMemberRange, values: false })) {
      for (const row of rows) this.membership.restoreRemoved(decodeClusterKey(row.key).memberId);
    }
    for await (const rows of backing.scan({ ...alarmRange })) {
      for (const row of rows) {
        const { memberId, alarm } = decodeClusterKey(row.key);
        this.alarms.restore(memberId, alarm ?? AlarmType.NONE, row.value);
      }
    }
    this.alarms.restoreFull(facts.get(fullMembersName));
    for await (const rows of backing.scan({ ...leaseRange })) {
      for (const row of rows) {
        this.lessor.restore(decode(LeaseRow, row.value));
      }
    }
    for await (const rows of backing.scan({ ...userRange })) for (const row of rows) this.auth.restoreUser(row.value);
    for await (const rows of backing.scan({ ...roleRange })) for (const row of rows) this.auth.restoreRole(row.value);
    for await (const rows of backing.scan({ ...tokenRange })) {
      for (const { key, value } of rows) this.auth.restoreToken(decodeNamedAuthKey(key), value);
    }
    const [authState] = await backing.getMany([encodeAuthStateKey()]);
    if (authState != null) this.auth.restoreState(decodeAuthState(authState));
    this.scrubbedRevision = await loadMvcc(this.store, backing, facts);
    this.store.keys.visit(everyKey, (record) => {
      if (record.lease !== 0n) this.lessor.moveKey(record.key, 0n, record.lease);
      return true;
    });
  }

  /** Takes over the state of `other` in this turn. `other` must not be used afterwards. */
  adopt(other: State): void {
    this.rows.adopt(other.rows);
    this.store.adopt(other.store);
    this.lessor.adopt(other.lessor);
    this.membership.adopt(other.membership);
    this.alarms.adopt(other.alarms);
    this.auth.adopt(other.auth);
    this.scrubbedRevision = other.scrubbedRevision;
  }
}

/** The last entry whose effects are in the store. */
export function appliedPosition(facts: MetaFacts): LogPosition {
  return { index: metaNumber(facts, appliedIndexKey), term: metaNumber(facts, appliedTermKey) };
}
