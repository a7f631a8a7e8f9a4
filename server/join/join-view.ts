// This member's copy of the records of joining, and of the names of the registered hosts, so that its
// upkeep can look at them often without reading anything.

import { foldedName, KnownRecords, NameIndex } from '../../access/identity/known-records.ts';
import { type FollowedKeys, followKeys } from '../../common/client/watch/follow-keys.ts';
import { createMirror, type Mirror } from '../../common/client/watch/mirror.ts';
import { silentLogger } from '../../common/log.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';

export class JoinView {
  records = new KnownRecords();
  /** By `foldedName`. */
  #registered = new NameIndex();
  #mirrors: readonly Mirror[] = [];

  get isLive(): boolean {
    return this.#mirrors.length > 0 && this.#mirrors.every(({ state }) => state === 'live');
  }

  /** A learner cannot watch, so this waits for the vote. `onChange` gets the keys, or undefined after all were read. */
  follow(
    service: Service,
    { clock, random }: RoleEnvironment,
    onChange: (keys: readonly string[] | undefined) => void,
  ): void {
    if (this.#mirrors.length > 0) return;
    const records = createMirror(service, {
      clock,
      random,
      log: silentLogger,
      prefix: joinPrefix,
      onSnapshot: (kvs) => {
        this.records = new KnownRecords(kvs);
        onChange(undefined);
      },
      onChange: (events) => {
        for (const { kv, type } of events)
          this.records.set(kv!.key.toString(), type === EventEventType.PUT ? kv : undefined);
        onChange(events.map(({ kv }) => kv!.key.toString()));
      },
    });
    const nodes: FollowedKeys<true> = followKeys({
      clock,
      random,
      service,
      prefix: nodeRecords.prefix,
      parse: () => true,
      onChange: (names) => {
        if (names === undefined) this.#registered = new NameIndex();
        for (const name of names ?? nodes.values.keys())
          this.#registered.set(foldedName(name), name, nodes.values.has(name));
      },
    });
    this.#mirrors = [records, nodes];
  }

  /** The registered hosts that readers take for this one, including itself. */
  registeredAs(node: string): readonly string[] {
    return this.#registered.get(foldedName(node));
  }

  close(): void {
    for (const mirror of this.#mirrors) mirror.close();
  }
}
