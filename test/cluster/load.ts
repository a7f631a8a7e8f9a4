// Writers and a watcher that run against a cluster while its members are disturbed, and the checks
// that must hold afterwards.

import type { ExecutionContext } from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import {
  EventEventType,
  HashKVRequest,
  PutRequest,
  RangeRequest,
  StatusRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { ClusterMember, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

const [prefix, prefixEnd] = [Buffer.from('w'), Buffer.from('x')];

export interface Load {
  /** The value of each acknowledged write, by key. */
  readonly acknowledged: ReadonlyMap<string, string>;
  /** Resolves once this many more writes have been acknowledged. */
  goesOn(more: number, what: string): Promise<void>;
  stop(): Promise<void>;
}

/** Each writer puts its own keys, one after the other. */
export function startLoad(t: ExecutionContext, client: Service, writers: number): Load {
  const acknowledged = new Map<string, string>();
  let writing = true;
  const write = async (writer: number): Promise<void> => {
    for (let n = 0; writing; n++) {
      const [key, value] = [`w${writer}/${n}`, `${writer}-${n}`];
      const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) });
      // After an error or a timeout, the outcome of the write is unknown; only successful responses
      // count.
      const answered = await Promise.resolve(client.put(request, outgoingCall({ timeoutMs: 2_000 }))).then(
        () => true,
        () => false,
      );
      if (answered) acknowledged.set(key, value);
      // A closed client fails at once: without a pause, nothing else would run any more.
      else await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const running = Array.from({ length: writers }, (_, writer) => write(writer));
  t.teardown(() => {
    writing = false;
  });
  return {
    acknowledged,
    goesOn: async (more, what) => {
      const before = acknowledged.size;
      await eventually(`writes go on ${what}`, () => acknowledged.size >= before + more);
    },
    stop: async () => {
      writing = false;
      await Promise.all(running);
    },
  };
}

export interface Seen {
  readonly watcher: Watcher;
  /** Value by key, as seen by the watcher. */
  readonly values: Map<string, string>;
  /** Errors: an event that is out of order or duplicated, or an invalid revision. */
  readonly mistakes: string[];
}

/** Watches all keys that the load writes. */
export function watchLoad(t: ExecutionContext, client: Service): Seen {
  const values = new Map<string, string>();
  const mistakes: string[] = [];
  let last = 0;
  const watcher = createWatcher(client, {
    clock: realClock,
    random: systemRandom,
    key: prefix,
    rangeEnd: prefixEnd,
    startRevision: 1,
    onEvents: (events) => {
      for (const { type, kv } of events) {
        const key = kv!.key.toString();
        if (type !== EventEventType.PUT || values.has(key)) mistakes.push(`${key} comes twice`);
        // Every write creates its own revision.
        if (kv!.modRevision <= last) mistakes.push(`${key} of revision ${kv!.modRevision} comes after ${last}`);
        last = kv!.modRevision;
        values.set(key, kv!.value.toString());
      }
    },
    onCompacted: (revision) => mistakes.push(`compacted at ${revision}`),
    onRefused: (error) => mistakes.push(error.message),
  });
  t.teardown(() => watcher.close());
  return { watcher, values, mistakes };
}

/** Checks that every member has every acknowledged write, and that all have the same data. */
export async function holdsAll(
  t: ExecutionContext,
  cluster: TestCluster,
  members: readonly ClusterMember[],
  acknowledged: ReadonlyMap<string, string>,
): Promise<void> {
  const call = () => outgoingCall({ timeoutMs: 20_000 });
  for (const member of members) {
    const own = cluster.client([member.endpoint]);
    const all = await own.range(RangeRequest.create({ key: prefix, rangeEnd: prefixEnd }), call());
    const values = new Map(all.kvs.map((kv) => [kv.key.toString(), kv.value.toString()]));
    const lost = [...acknowledged].filter(([key, value]) => values.get(key) !== value);
    t.deepEqual(lost, [], member.name);
  }
  // A write whose client has given up may still happen, so the hashes are compared at one revision.
  let hashes: string[] = [];
  const hashOf = async ({ endpoint }: ClusterMember): Promise<string> => {
    const { hash, hashRevision, compactRevision } = await cluster
      .client([endpoint])
      .hashKv(HashKVRequest.create(), call());
    return `${hash} at ${hashRevision} compacted ${compactRevision}`;
  };
  await eventually(
    () => hashes.join('; '),
    async () => {
      hashes = await Promise.all(members.map(hashOf));
      return new Set(hashes).size === 1;
    },
  );
}

/** Checks that the watcher received all events once and in order. */
export async function sawAll(t: ExecutionContext, client: Service, { values, mistakes }: Seen): Promise<void> {
  const all = RangeRequest.create({ key: prefix, rangeEnd: prefixEnd });
  const { kvs } = await client.range(all, outgoingCall({ timeoutMs: 20_000 }));
  await eventually(
    () => `the watcher was told of ${values.size} of ${kvs.length} writes`,
    () => values.size >= kvs.length,
  );
  t.deepEqual(mistakes, []);
  t.deepEqual(new Map(kvs.map((kv) => [kv.key.toString(), kv.value.toString()])), new Map([...values].sort()));
}

/** The leader; waits until there is one. */
export async function leaderOf(cluster: TestCluster, members: readonly ClusterMember[]): Promise<ClusterMember> {
  let leader: ClusterMember | undefined;
  await eventually('one leader that all members know', async () => {
    for (const member of members) {
      const status = StatusRequest.create();
      const found = await Promise.resolve(
        cluster.client([member.endpoint]).status(status, outgoingCall({ timeoutMs: 1_000 })),
      ).catch(() => undefined);
      if (found !== undefined && found.leader === found.header!.memberId) leader = member;
    }
    return leader !== undefined;
  });
  return leader!;
}
