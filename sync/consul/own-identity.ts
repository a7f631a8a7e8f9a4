// Keeps the record that says which exports in Consul are this cluster's. The id is random, because two
// clusters may have the same cluster id, and a restored one may have another.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type FollowedKeys, followKeys } from '../../common/client/watch/follow-keys.ts';
import { randomMark } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put } from '../../common/wire/api/txn.ts';
import { type BridgeIdentity, identityRecords, idsMax } from '../../registry/records/sync/consul-bridge.ts';
import type { FeedContext } from '../source.ts';

export interface OwnIdentityOptions extends RoleEnvironment, Pick<FeedContext, 'node' | 'service'> {
  /** The ids of exports that are this cluster's, although it has not stored them. Undefined while that is unknown. */
  readonly adopted: (isFirst: boolean) => readonly string[] | undefined;
  /** The ids that the last publisher of this process had. It keeps them there, for when a restore loses them. */
  readonly memory: { ids: readonly string[] };
  readonly onChange: () => void;
}

export class OwnIdentity {
  readonly #options: OwnIdentityOptions;
  readonly #key: FollowedKeys<{ readonly identity: BridgeIdentity | undefined; readonly modRevision: number }>;
  readonly #task: Task;

  constructor(options: OwnIdentityOptions) {
    this.#options = options;
    this.#task = new Task(options, { name: 'save the identity of the bridge', run: () => this.#save() });
    this.#key = followKeys({
      ...options,
      prefix: identityRecords.key(options.node),
      isOneKey: true,
      parse: ({ modRevision, value }) => ({ identity: identityRecords.parse(value), modRevision }),
      onChange: () => {
        this.review();
        options.onChange();
      },
    });
  }

  /** Undefined until they are stored. Nothing may be exported before. */
  get ids(): readonly string[] | undefined {
    const { identity } = this.#key.values.get('') ?? {};
    const isComplete =
      identity !== undefined && !identity.isRetired && this.#wanted(identity)?.length === identity.ids.length;
    return isComplete ? identity.ids : undefined;
  }

  /** `adopted` may be known now. */
  review(): void {
    const { ids } = this;
    if (ids === undefined) this.#task.want();
    else this.#options.memory.ids = ids;
  }

  close(): void {
    this.#key.close();
    void this.#task.stop();
  }

  #wanted(stored: BridgeIdentity | undefined): readonly string[] | undefined {
    const { adopted, memory, random } = this.#options;
    const known = [...(stored?.ids ?? []), ...memory.ids];
    const others = adopted(known.length === 0);
    return others && [...new Set([...(known.length === 0 ? [randomMark(random)] : known), ...others])].slice(0, idsMax);
  }

  async #save(): Promise<void> {
    const { node, service } = this.#options;
    const { identity, modRevision = 0 } = this.#key.values.get('') ?? {};
    const ids = this.#key.revision === 0 || this.ids !== undefined ? undefined : this.#wanted(identity);
    if (ids === undefined) return;
    const key = identityRecords.key(node);
    const request = TxnRequest.create({
      compare: [isUnchanged(key, modRevision)],
      success: [put(key, JSON.stringify({ ids }))],
    });
    await service.txn(request, outgoingCall({ timeoutMs: 5_000 }));
  }
}
