// What the store says about a fleet, apart from what its hosts believe: every deletion of an
// instance, every election of a keeper, and whether the real hosts answer with what it has.

import type { ClusterClient } from '../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { eachKey } from '../../../common/client/pages.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { createWatcher, type WatcherOptions } from '../../../common/client/watch/watcher.ts';
import { RangeRequest, WatchCreateRequestFilterType } from '../../../common/wire/api/generated/messages.ts';
import { instanceRecords } from '../../../registry/records/instances/instance-value.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { readerRecords } from '../../../registry/records/reports/reader-record.ts';
import { hostOutliers } from '../../../registry/usage/troubles.ts';
import type { Cleanup } from '../cleanup.ts';
import { type Access, environment, openCluster } from './access.ts';
import { nodeName, serviceName } from './layout.ts';
import type { RealHost } from './real-host.ts';

const timeoutMs = 15_000;

/** The caller resets the counts when it has read them. */
export class StoreObserver {
  instancesLost = 0;
  keepersElected = 0;
  lastTerm = 0;
  readonly #client: ClusterClient;
  /** Set if a watch has ended, after which the counts would be too low. */
  #failure: string | undefined;

  constructor(access: Access, cleanup: Cleanup) {
    this.#client = openCluster(access, cleanup);
    const watch = (options: Pick<WatcherOptions, 'key' | 'rangeEnd' | 'filters' | 'onEvents'>): void => {
      const fail = (reason: unknown): void => {
        this.#failure = `the watch of ${options.key} has ended: ${reason}`;
      };
      const all = { ...environment, ...options, startRevision: 1, onCompacted: fail, onRefused: fail };
      const watcher = createWatcher(this.#client, all);
      cleanup.teardown(() => watcher.close());
    };
    watch({
      ...instanceRecords.range,
      filters: [WatchCreateRequestFilterType.NOPUT],
      onEvents: (events) => {
        this.instancesLost += events.length;
      },
    });
    watch({
      key: Buffer.from(keeperRecord.key()),
      onEvents: (events) => {
        this.keepersElected += events.filter(({ kv }) => kv?.version === 1).length;
      },
    });
  }

  /** Undefined if the store has so many instances, and DNS and API of the hosts agree with it. */
  async disagreement(instances: number, hosts: readonly RealHost[]): Promise<string | undefined> {
    if (this.#failure !== undefined) return this.#failure;
    try {
      for (const host of hosts)
        for (const service of host.identity.used) {
          const wrong = await this.#wrongAnswer(host, service);
          if (wrong !== undefined) return `${nodeName(host.identity.host)}, ${serviceName(service)}: ${wrong}`;
        }
      const { count } = await this.#read(instanceRecords.prefix, true);
      return count === instances ? undefined : `the store has ${count} of ${instances} instances`;
    } catch (error) {
      return String(error);
    }
  }

  /** The Raft term, which each election raises. */
  async term(): Promise<number> {
    this.lastTerm = Number((await this.#read(keeperRecord.key(), true)).header!.raftTerm);
    return this.lastTerm;
  }

  /** How many hosts report errors. */
  async reporters(): Promise<number> {
    let length = 0;
    // In pages, as commands do. One answer would have 40 MB, and count as the member's memory.
    const read = (request: RangeRequest) => this.#client.range(request, outgoingCall({ timeoutMs }));
    await eachKey(read, { ...readerRecords.range, limit: 250 }, (kv) => {
      if (hostOutliers(kv)) length++;
    });
    return length;
  }

  async #wrongAnswer(host: RealHost, service: number): Promise<string | undefined> {
    const { kvs } = await this.#read(`${instanceRecords.prefix}${serviceName(service)}/`, false);
    const stored = kvs.map(({ value }) => JSON.parse(value.toString()) as Record<'node' | 'status', string>);
    const expected = stored.flatMap(({ node, status }) => (status === 'passing' ? node : [])).sort();
    const listed = (await host.list(service)).flatMap(({ node, isPassing }) => (isPassing ? node : [])).sort();
    if (listed.join() !== expected.join()) return `the API has [${listed}], not [${expected}]`;
    const resolved = await host.resolve(service);
    // Without a passing instance, the answer depends on the service's policy.
    const isRight = resolved === expected.length || expected.length === 0;
    return isRight ? undefined : `DNS has ${resolved} instances, not ${expected.length}`;
  }

  async #read(prefix: string, countOnly: boolean) {
    return this.#client.range(RangeRequest.create({ ...prefixRange(prefix), countOnly }), outgoingCall({ timeoutMs }));
  }
}
