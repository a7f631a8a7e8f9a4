// This member's copy of the records of joining, so that its upkeep can look at them often without
// reading anything.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import type { Authority } from '../../common/join/authority.ts';
import { silentLogger } from '../../common/log.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import * as records from '../../registry/model/join-records.ts';
import { authorityKey, coresPrefix, hostsPrefix, joinPrefix, rotationKey } from '../../registry/model/key-kinds.ts';
import type { HostConnections } from './host-connections.ts';
import type { Stored } from './join-store.ts';

export class JoinView {
  authority: Stored<Authority> = { record: undefined, revision: 0 };
  wantsRotation = false;
  /** By name. */
  readonly cores = new Map<string, Stored<records.CoreRecord>>();
  readonly hosts = new Map<string, records.HostRecord>();
  #mirror: Mirror | undefined;

  get isLive(): boolean {
    return this.#mirror?.state === 'live';
  }

  /** A learner cannot watch, so this waits for the vote. */
  follow(service: Service, connections: HostConnections, { clock, random }: RoleEnvironment): void {
    this.#mirror ??= createMirror(service, {
      clock,
      random,
      log: silentLogger,
      prefix: joinPrefix,
      onSnapshot: (kvs) => {
        this.authority = { record: undefined, revision: 0 };
        this.wantsRotation = false;
        this.cores.clear();
        this.hosts.clear();
        for (const kv of kvs) this.#set(kv.key.toString(), kv);
        for (const node of connections.nodes()) connections.changed(node, this.hosts.get(node));
      },
      onChange: (events) => {
        for (const { kv, type } of events) {
          const node = this.#set(kv!.key.toString(), type === EventEventType.PUT ? kv : undefined);
          if (node !== undefined) connections.changed(node, this.hosts.get(node));
        }
      },
    });
  }

  /** The record of a member that has joined. */
  coreOf(member: bigint): records.CoreRecord | undefined {
    return [...this.cores.values()].find(({ record }) => record?.memberId === member.toString(16))?.record;
  }

  close(): void {
    this.#mirror?.close();
  }

  /** Returns the node if it is the record of a host. */
  #set(key: string, kv: KeyValue | undefined): string | undefined {
    const stored = <T extends records.JoinRecord>(): Stored<T> => ({
      record: records.parseJoinRecord<T>(kv?.value),
      revision: kv?.modRevision ?? 0,
    });
    if (key === authorityKey) this.authority = stored();
    if (key === rotationKey) this.wantsRotation = kv !== undefined;
    if (key.startsWith(coresPrefix)) this.cores.set(key.slice(coresPrefix.length), stored());
    if (!key.startsWith(hostsPrefix)) return undefined;
    const [node, { record }] = [key.slice(hostsPrefix.length), stored<records.HostRecord>()];
    if (record === undefined) this.hosts.delete(node);
    else this.hosts.set(node, record);
    return node;
  }
}
