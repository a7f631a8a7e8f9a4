// A copy's view of the two keys of its sync: who is elected, and what that copy reports.

import { createMirror, type Mirror } from '../common/client/mirror.ts';
import { silentLogger } from '../common/log.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import { EventEventType, type KeyValue } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import {
  parseSyncStatus,
  type SyncStatus,
  syncLeaderKey,
  syncPrefix,
  syncStatusKey,
} from '../registry/model/sync-records.ts';

export interface SyncKeysOptions extends RoleEnvironment {
  readonly service: Service;
  readonly node: string;
  readonly onChange: () => void;
}

export class SyncKeys {
  /** The revision at which the present leader was elected; undefined if there is none. */
  term: number | undefined;
  status: SyncStatus | undefined;
  /** The view is that of this revision; 0 until the keys have been read. */
  revision = 0;
  /** Why the view may be old. */
  trouble: string | undefined = 'the registry has not answered yet';
  readonly #options: SyncKeysOptions;
  readonly #mirror: Mirror;

  constructor(options: SyncKeysOptions) {
    const { clock, log, node, random, service } = options;
    this.#options = options;
    this.#mirror = createMirror(service, {
      clock,
      random,
      log: silentLogger,
      prefix: syncPrefix(node),
      onSnapshot: (kvs, revision) => {
        [this.term, this.status] = [undefined, undefined];
        for (const kv of kvs) this.#see(kv, true);
        this.#reach(revision);
      },
      onChange: (events, revision) => {
        for (const { kv, type } of events) this.#see(kv!, type === EventEventType.PUT);
        this.#reach(revision);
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

  close(): void {
    this.#mirror.close();
  }

  #see({ createRevision, key, value }: KeyValue, exists: boolean): void {
    const { node } = this.#options;
    if (key.toString() === syncLeaderKey(node)) this.term = exists ? createRevision : undefined;
    if (key.toString() === syncStatusKey(node)) this.status = exists ? parseSyncStatus(value) : undefined;
  }

  #reach(revision: number): void {
    this.revision = revision;
    this.#options.onChange();
  }
}
