// A registry as large and as restless as the dashboard must bear: many services, whose instances
// fail and recover all the time. Written as agents write it, one put for each change.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { PutRequest, RequestOp, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { InstanceStatus } from '../../../registry/records/instances/instance.ts';
import { instanceKey } from '../../../registry/records/layouts/key-layout.ts';

export interface BusyRegistryOptions {
  readonly client: Pick<Service, 'put' | 'txn'>;
  readonly instances: number;
  readonly services: number;
  readonly changesPerSecond: number;
}

const hosts = 200;
const putsPerTxn = 100;
const timeoutMs = 20_000;
const tickMs = 50;
/** The part of all instances that fails at any time. */
const failingPart = 0.01;

export class BusyRegistry {
  readonly #options: BusyRegistryOptions;
  /** Numbers of the instances that fail, in the order in which they began. */
  readonly #failing: number[] = [];
  #next = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Changes so far, and those that the cluster refused. */
  changes = 0;
  failures = 0;

  constructor(options: BusyRegistryOptions) {
    this.#options = options;
  }

  async fill(): Promise<void> {
    const { client, instances } = this.#options;
    for (let start = 0; start < instances; start += putsPerTxn) {
      const numbers = Array.from({ length: Math.min(putsPerTxn, instances - start) }, (_, offset) => start + offset);
      const success = numbers.map((number) => RequestOp.create({ requestPut: this.#put(number, 'passing') }));
      await client.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
    }
  }

  start(): void {
    const startMs = performance.now();
    this.#timer = setInterval(() => {
      const due = ((performance.now() - startMs) / 1000) * this.#options.changesPerSecond;
      while (this.changes < due) this.#change();
    }, tickMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #change(): void {
    this.changes++;
    const { client, instances } = this.#options;
    const isRecovery = this.#failing.length >= failingPart * instances;
    // A prime step reaches all instances, and neighbors in time are in different services.
    this.#next = (this.#next + 7919) % instances;
    const number = isRecovery ? this.#failing.shift()! : this.#next;
    if (!isRecovery) this.#failing.push(number);
    Promise.resolve(
      client.put(this.#put(number, isRecovery ? 'passing' : 'critical'), outgoingCall({ timeoutMs })),
    ).catch(() => this.failures++);
  }

  #put(number: number, status: InstanceStatus & ('passing' | 'critical')): PutRequest {
    const service = `service-${number % this.#options.services}`;
    const id = `${service}-${Math.floor(number / this.#options.services)}`;
    const output = status === 'passing' ? '200 OK' : '503 Service Unavailable: no connection to the database';
    const since = Date.now();
    const value = {
      address: `10.0.${number % hosts}.1`,
      port: 8000 + (number % 1000),
      tags: ['v1', `zone-${number % 3}`],
      status,
      since,
      node: `host-${number % hosts}`,
      checks: [{ id: 'http', type: 'http', status, output, since }],
    };
    return PutRequest.create({
      key: Buffer.from(instanceKey(service, id)),
      value: Buffer.from(JSON.stringify(value)),
    });
  }
}
