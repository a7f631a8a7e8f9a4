// A proxy in front of the simulated cluster: the real proxy service on the real cluster client,
// with simulated connections. Its process never ends, so everything that goes wrong below it must
// stay hidden from its clients.

import { createClient } from '../../common/client/cluster-client.ts';
import { type Random, seededRandom } from '../../common/runtime/random.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { createProxyMetrics, type ProxyMetrics } from '../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../proxy/proxy-service.ts';
import type { Caller, SimServer } from './caller.ts';
import type { SimCluster } from './cluster.ts';
import { type Journal, JournalLogger } from './journal.ts';
import { SimProcess } from './process.ts';
import { ProxyConnection } from './proxy-connection.ts';
import type { Timeline } from './timeline.ts';

export interface SimProxyParts {
  readonly cluster: SimCluster;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly journal: Journal;
  readonly caller: Caller;
}

export class SimProxy implements SimServer {
  readonly name = 'proxy';
  readonly process: SimProcess;
  readonly node: { readonly service: Service };
  readonly metrics: ProxyMetrics;

  constructor({ cluster, timeline, random, journal, caller }: SimProxyParts) {
    const process = new SimProcess({ timeline, rate: 1, originMs: random.below(1_000_000) });
    this.process = process;
    const draw = (): Random => seededRandom(random.below(2 ** 31));
    const common = { clock: process, log: new JournalLogger(journal, this.name) };
    // As in proxy/main.ts.
    const upstream = createClient({
      ...common,
      random: draw(),
      endpoints: cluster.present.map(({ name }) => `http://${name}:2379`),
      follow: true,
      writesToLeader: true,
      proxyName: this.name,
      dial: ({ host }) => {
        const member = [...cluster.members.values()].find(({ name }) => name === host);
        return new ProxyConnection({ timeline, caller, proxy: process, member });
      },
    });
    this.metrics = createProxyMetrics(() => upstream.endpointStatus());
    this.node = {
      service: createProxyService({ ...common, random: draw(), name: this.name, upstream, metrics: this.metrics }),
    };
  }
}
