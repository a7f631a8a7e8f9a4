// A cluster as the registration loop meets it: calls take time, are refused, or are carried out
// without an answer. What they do to keys and leases is decided by `ModelEtcd`.

import type { MaybePromise } from '../../../common/wire/api/call.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import type { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import type { SimulatedClock } from '../../harness/simulated-clock.ts';

export class DistantCluster {
  readonly etcd: ModelEtcd;
  readonly service: Service;
  /** One line for each call that reached the cluster: `put /a`, `put /a /b`, `txn`, `grant`, `revoke`. */
  readonly calls: string[] = [];
  /** Keys whose puts are refused. */
  readonly refusedKeys = new Set<string>();
  /** Puts are carried out, but their answers are lost. */
  losesAnswers = false;
  /** Puts of these keys fail on their way. */
  losesPut: (key: string) => boolean = () => false;
  /** Refuses all transactions but those of one put, like a cluster with a lower --max-txn-ops. */
  refusesTransactions = false;
  /** Simulated time that a call takes, by its line in `calls`. */
  msOf: (call: string) => number = () => 1;
  running = 0;
  runningMax = 0;
  readonly #clock: SimulatedClock;

  constructor(clock: SimulatedClock) {
    this.#clock = clock;
    this.etcd = new ModelEtcd(clock);
    const { service } = this.etcd;
    this.service = {
      ...service,
      put: (request, call) =>
        this.#answer(`put ${request.key}`, () => this.#put([request.key.toString()], () => service.put(request, call))),
      txn: (request, call) => {
        const keys = request.success.flatMap(({ requestPut }) => requestPut?.key.toString() ?? []);
        const isPuts = keys.length === request.success.length;
        return this.#answer(isPuts ? `put ${keys.join(' ')}` : 'txn', () => {
          if (this.refusesTransactions && !(isPuts && keys.length === 1)) throw apiError('tooManyOps');
          return this.#put(isPuts ? keys : [], () => service.txn(request, call));
        });
      },
      leaseGrant: (request, call) => this.#answer('grant', () => service.leaseGrant(request, call)),
      leaseRevoke: (request, call) => this.#answer('revoke', () => service.leaseRevoke(request, call)),
    };
  }

  /** While true, every call fails and streams are cut. */
  get away(): boolean {
    return this.etcd.down !== undefined;
  }

  set away(away: boolean) {
    this.etcd.down = away ? new TransportError('connection refused', true) : undefined;
    if (away) this.etcd.cut();
  }

  get keys(): ReadonlyMap<string, KeyValue> {
    return this.etcd.rows;
  }

  get leases(): ModelEtcd['leases'] {
    return this.etcd.leases;
  }

  /** The stored keys as `key=value`, in key order. */
  contents(): string[] {
    return Object.entries(this.etcd.values).map(([key, value]) => `${key}=${value}`);
  }

  /** The lease of a key; undefined if the key does not exist. */
  leaseOf(key: string): bigint | undefined {
    return this.keys.get(key)?.lease;
  }

  async #put<T>(keys: readonly string[], write: () => MaybePromise<T>): Promise<T> {
    if (keys.some((key) => this.refusedKeys.has(key))) throw apiError('permissionDenied');
    if (keys.some(this.losesPut)) throw new TransportError('connection lost', false);
    const response = await write();
    if (this.losesAnswers && keys.length > 0) throw new TransportError('connection lost', false);
    return response;
  }

  async #answer<T>(name: string, answer: () => MaybePromise<T>): Promise<T> {
    this.running++;
    this.runningMax = Math.max(this.runningMax, this.running);
    await new Promise<void>((resolve) => this.#clock.after(this.msOf(name), resolve));
    this.running--;
    if (this.etcd.down !== undefined) throw this.etcd.down;
    this.calls.push(name);
    return answer();
  }
}
