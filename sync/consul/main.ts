// `rollcall sync consul`: its settings, and the source that they describe. Its modes that run once are
// client commands, in cli/consul.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { type ConsulApi, verifyConsul } from '../../common/consul/consul-api.ts';
import { ConsulClient } from '../../common/consul/consul-client.ts';
import { consulAccess, consulOptions, consulUrl } from '../../common/consul/consul-options.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../../common/runtime/role.ts';
import { bridgeSource, defaultBridgeName } from '../../registry/records/sync/consul-bridge.ts';
import type { Feed, FeedContext, FeedListener, Source } from '../source.ts';
import { checkSyncValues, startSync } from '../start-sync.ts';
import { syncOptions } from '../sync-options.ts';
import { lacksRights } from './consul-catalog.ts';
import { ConsulFeed } from './consul-feed.ts';
import { consulEntrySchema, rowsOf } from './consul-rows.ts';

const { flag, text } = rowsIn('Consul');

const { 'cluster-name': clusterName, ...shared } = syncOptions;

export const options = defineOptions({
  ...consulOptions,
  export: flag("also write Rollcall's instances into Consul"),
  'adopt-exports': text(
    'ID',
    'take over the instances that the Rollcall cluster with this ID has exported to Consul; ID is the value of their meta key rollcall-cluster, or "unmarked" if they lack the key',
  ),
  'cluster-name': {
    ...clusterName,
    default: defaultBridgeName,
    help: 'unique name of this sync in the registry; all its replicas use the same name',
  },
  ...shared,
});

type Values = OptionValues<typeof options>;

export function check(values: Values): void {
  consulUrl(values.consulAddr, '--consul-addr');
  if (!/^(|[0-9a-z]{6}|unmarked)$/.test(values.adoptExports))
    throw new UsageError('--adopt-exports: expected six letters and digits, or "unmarked"');
  if (values.adoptExports !== '' && !values.export) throw new UsageError('--adopt-exports needs --export');
  checkSyncValues(values);
}

export async function start(values: Values, environment: RoleEnvironment): Promise<RunningRole> {
  check(values);
  const api = new ConsulClient(consulAccess(values), environment.clock);
  const adopts = values.adoptExports === '' ? [] : [values.adoptExports];
  const role = await startSync(
    values,
    new ConsulSource({ ...environment, api, exports: values.export, adopts }),
    environment,
  );
  return { ...role, stop: (...args) => role.stop(...args).finally(() => api.close()) };
}

interface ConsulSourceOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly exports: boolean;
  /** The ids of exports that an operator has declared this cluster's. */
  readonly adopts?: readonly string[];
}

/** Consul as a source: which datacenter it is, and whether it can be read. consul-feed.ts follows it. */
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
      const [server] = rowsOf(consulEntrySchema, (await api.request({ path: 'health/service/consul', signal })).value);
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
