// Several agents on one model cluster, with simulated time.

import { ConsulKv } from '../../../agent/kv/consul-kv.ts';
import { readSettings } from '../../../agent/kv/session.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { toldTo } from '../../../common/runtime/wait.ts';
import type { KvOperation, KvOutcome } from '../../../registry/kv/run-operations.ts';
import type { CheckStatus } from '../../../registry/records/instances/instance.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import type { Scope } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

export function operation(fields: Pick<KvOperation, 'verb' | 'key'> & Partial<KvOperation>): KvOperation {
  return { value: Buffer.alloc(0), flags: 0n, index: 0n, session: '', ...fields };
}

export class KvAgents {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  /** The checks of all nodes, by id. */
  readonly checks = new Map<string, CheckStatus>();
  readonly #t: Scope;
  readonly #ofNodes = new Set<() => void>();
  #failedAt: number | 'gone' | undefined;
  #seed: number;

  constructor(t: Scope, seed = 1) {
    this.#t = t;
    this.#seed = seed;
  }

  start(node: string, bootId = 'first'): ConsulKv {
    const kv = new ConsulKv({
      ...{ service: this.etcd.service, clock: this.clock, random: seededRandom(this.#seed++), log: silentLogger },
      node,
      bootId,
      checks: () => this.checks,
      nodes: {
        of: async () => this.checks,
        failedAt: async () => this.#failedAt,
        confirm: async () => {},
        follow: (_node, _what, listener) => toldTo(this.#ofNodes)(listener),
      },
    });
    this.#t.teardown(() => kv.close());
    return kv;
  }

  /** Whether the registry lists all other hosts as failed. */
  setFailed(isFailed: boolean | 'gone'): void {
    this.#failedAt = isFailed === 'gone' ? isFailed : isFailed ? this.etcd.put('/failure', '') : undefined;
    for (const listener of this.#ofNodes) listener();
  }

  /** Calls `other` just before each write of an entry, like a writer that is nearer to the cluster. */
  race(other: () => unknown): void {
    const { txn } = this.etcd.service;
    let isRacing = false;
    this.etcd.service.txn = async (request, call) => {
      if (!isRacing && request.compare.length > 0) {
        isRacing = true;
        await other();
        isRacing = false;
      }
      return txn(request, call);
    };
  }

  /** The id of a new session. */
  async session(kv: ConsulKv, body: object = {}, node = 'host-a'): Promise<string> {
    const read = readSettings(body, node);
    if ('problem' in read) throw new Error(read.problem);
    return this.clock.outcome(kv.sessions.create(read.settings));
  }

  run(kv: ConsulKv, ...operations: readonly Parameters<typeof operation>[0][]): Promise<KvOutcome> {
    return this.clock.outcome(kv.store.run(operations.map(operation)));
  }

  /** Whether the session got the lock. */
  async locks(kv: ConsulKv, session: string, key = 'lock'): Promise<boolean> {
    return (await this.run(kv, { verb: 'lock', key, session, value: Buffer.from(session) })).failures.length === 0;
  }

  async holder(kv: ConsulKv, key = 'lock'): Promise<string | undefined> {
    return (await this.clock.outcome(kv.store.key(key))).entries[0]?.holder?.session;
  }
}
