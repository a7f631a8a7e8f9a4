// A copy's view of the two keys of its sync: who is elected, and what that copy reports.

import { type FollowedKeys, followKeys } from '../common/client/watch/follow-keys.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { KeyValue } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import {
  type SyncStatus,
  syncLeaderRecords,
  syncPrefix,
  syncStatusRecords,
} from '../registry/records/sync/sync-records.ts';

export interface SyncKeysOptions extends RoleEnvironment {
  readonly service: Service;
  readonly node: string;
  /** What this copy writes into the election key as `copy`. */
  readonly copyId: string;
  readonly onChange: () => void;
}

export class SyncKeys {
  /** The revision at which the present leader was elected; undefined if there is none. */
  term: number | undefined;
  /** No other copy has been elected after this revision. */
  rivalRevision = 0;
  /** Increases when the watch could not go on, as after a restore. What has happened meanwhile is unknown. */
  reads = 0;
  status: SyncStatus | undefined;
  /** Why the view may be old. */
  trouble: string | undefined = 'the registry has not answered yet';
  readonly #keys: FollowedKeys<KeyValue>;

  constructor(options: SyncKeysOptions) {
    const { copyId, log, node, onChange } = options;
    const prefix = syncPrefix(node);
    const [leader, status] = [syncLeaderRecords.key(node), syncStatusRecords.key(node)].map((key) =>
      key.slice(prefix.length),
    );
    this.#keys = followKeys({
      ...options,
      prefix,
      parse: (kv, name) => {
        if (name === leader && syncLeaderRecords.parse(kv.value).copy !== copyId)
          this.rivalRevision = kv.createRevision;
        return name === leader || name === status ? kv : undefined;
      },
      onChange: (names) => {
        this.term = this.#keys.values.get(leader!)?.createRevision;
        if (names === undefined) this.reads++;
        this.status = syncStatusRecords.parse(this.#keys.values.get(status!)?.value);
        onChange();
      },
      onConnection: (state, error) => {
        if (state === 'live') this.trouble = undefined;
        if (state !== 'lost' || error === undefined) return;
        const trouble = `the registry cannot be read: ${messageOf(error)}`;
        if (trouble !== this.trouble) log.warn(trouble);
        this.trouble = trouble;
      },
    });
  }

  /** The revision of this view; 0 until the keys have been read. */
  get revision(): number {
    return this.#keys.revision;
  }

  close(): void {
    this.#keys.close();
  }
}
