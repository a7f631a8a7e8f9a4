// A real etcd and what an agent has registered there.

import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import {
  LeaseLeasesRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  RangeRequest,
  type RangeResponse,
} from '../../common/wire/api/generated/messages.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { kindOf } from '../../registry/records/record-kinds.ts';
import { Etcd } from '../harness/etcd.ts';
import type { Scope } from '../harness/rollcall.ts';

/** A busy machine may need seconds. */
const call = () => outgoingCall({ timeoutMs: 20_000 });

export class RegistryEtcd extends Etcd {
  readonly client: ClusterClient;

  constructor(t: Scope, ports: readonly number[]) {
    super(t, ports);
    this.client = networkClient({
      endpoints: this.endpoint,
      clock: realClock,
      random: systemRandom,
      log: silentLogger,
      failureWaitMs: 100,
    });
    t.teardown(() => this.client.close());
  }

  /** Values by key, at a revision; 0 means now. */
  async keys(prefix: string, revision = 0): Promise<Readonly<Record<string, string>>> {
    const { kvs } = await this.#range(prefix, revision);
    return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
  }

  /** The keys that end with a lease, and those of no declared kind. */
  async registered(): Promise<Readonly<Record<string, string>>> {
    const keys = Object.entries(await this.keys('/rollcall/'));
    return Object.fromEntries(keys.filter(([key]) => (kindOf(key)?.lifetime.by ?? 'lease') === 'lease'));
  }

  async revision(): Promise<number> {
    return (await this.#range('/', 0)).header!.revision;
  }

  /** `web/web-1 passing` of every instance. */
  async instances(revision = 0): Promise<readonly string[]> {
    const entries = Object.entries(await this.keys('/rollcall/services/', revision));
    return entries.map(([key, value]) => {
      const parsed = parseInstance(key, value);
      if ('problem' in parsed) throw new Error(`${key}: ${parsed.problem}`);
      const { service, id, status } = parsed.instance;
      return `${service}/${id} ${status}`;
    });
  }

  /** The TTLs of all instances, in seconds, as the agents asked for them. */
  async leaseTtls(): Promise<readonly number[]> {
    const { kvs } = await this.#range('/rollcall/services/', 0);
    const requests = kvs.map(({ lease }) => LeaseTimeToLiveRequest.create({ id: lease }));
    const answers = await Promise.all(requests.map((request) => this.client.leaseTimeToLive(request, call())));
    return answers.map(({ grantedTtl }) => grantedTtl);
  }

  /** What happens to registrations that nobody renews, without the wait. */
  async revokeLeases(): Promise<void> {
    const { leases } = await this.client.leaseLeases(LeaseLeasesRequest.create(), call());
    await Promise.all(leases.map(({ id }) => this.client.leaseRevoke(LeaseRevokeRequest.create({ id }), call())));
  }

  async #range(prefix: string, revision: number): Promise<RangeResponse> {
    const rangeEnd = Buffer.from(prefix);
    rangeEnd[rangeEnd.length - 1]! += 1;
    const request = RangeRequest.create({ key: Buffer.from(prefix), rangeEnd, revision });
    return this.client.range(request, call());
  }
}
