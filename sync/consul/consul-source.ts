// Consul as a source: which datacenter it is, and whether it can be read. consul-feed.ts follows it.

import { type ConsulApi, verifyConsul } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { bridgeSource } from '../../registry/model/consul-bridge.ts';
import type { Feed, FeedContext, FeedListener, Source } from '../source.ts';
import { lacksRights } from './consul-catalog.ts';
import { ConsulFeed } from './consul-feed.ts';
import { type ConsulEntry, rowsOf } from './consul-rows.ts';

export interface ConsulSourceOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly exports: boolean;
  /** The ids of exports that an operator has declared this cluster's. */
  readonly adopts?: readonly string[];
}

export class ConsulSource implements Source {
  readonly exports: boolean;
  readonly reportsDrains = true;
  readonly #options: ConsulSourceOptions;
  readonly #memory = { ids: [] };

  constructor(options: ConsulSourceOptions) {
    this.exports = options.exports;
    this.#options = options;
  }

  async probe(signal: AbortSignal): Promise<string | undefined> {
    const { api } = this.#options;
    try {
      await verifyConsul(api, signal);
      const [server] = rowsOf<ConsulEntry>((await api.request({ path: 'health/service/consul', signal })).value);
      if (server === undefined) throw new Error(lacksRights);
      return server.Node.Datacenter && bridgeSource(server.Node.Datacenter);
    } catch (error) {
      throw new Error(`cannot read Consul: ${messageOf(error)}`, { cause: error });
    }
  }

  follow(listener: FeedListener, context: FeedContext): Feed {
    return new ConsulFeed({ adopts: [], ...this.#options, ...context, listener, memory: this.#memory });
  }
}
