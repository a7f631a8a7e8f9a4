// What the one-time modes of `sync consul` share: the flags and variables of the bridge, so that a
// mode can be appended to its command line, and a client for its Consul.

import { defineOptions, type OptionTable, type OptionValues } from '../../common/config/option.ts';
import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { ConsulClient } from '../../common/consul/consul-client.ts';
import { consulAccess, consulOptions } from '../../common/consul/consul-options.ts';
import { syncNode } from '../../registry/records/names/node-name.ts';
import { defaultBridgeName } from '../../registry/records/sync/consul-bridge.ts';
import { syncNameProblem } from '../../registry/records/sync/sync-records.ts';
import { exitCodes, orExit } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, textFlag, type Verb } from '../verb.ts';
import type { ConsulMode } from './mode-flags.ts';

const ignored = 'a flag of the bridge; it has no effect here';
const bridgeOptions = defineOptions({
  'cluster-name': textFlag(defaultBridgeName, 'NAME', 'name of the bridge'),
  export: flag(ignored),
  'adopt-exports': textFlag('', 'ID', ignored),
  'keep-for': textFlag('', 'DURATION', ignored),
  'listen-metrics-urls': textFlag('', 'URLS', ignored),
  ...consulOptions,
});

export interface Bridge {
  readonly session: Session;
  readonly consul: ConsulApi;
  /** The node of the sync: `consul.sync`. */
  readonly node: string;
}

export function defineMode<const T extends OptionTable>(mode: {
  readonly flag: ConsulMode;
  readonly usage: string;
  readonly summary: string;
  readonly details: string;
  readonly options: T;
  readonly run: (bridge: Bridge, values: OptionValues<T>) => Promise<number>;
}): Verb {
  const verb = defineVerb({
    ...mode,
    name: `sync consul --${mode.flag}`,
    async run({ args, session, values }) {
      if (args.length > 0) throw usageError(`unexpected argument "${args[0]}": only flags are allowed`);
      const shared = values as unknown as OptionValues<typeof bridgeOptions>;
      const problem = syncNameProblem('--cluster-name', shared.clusterName);
      if (problem !== undefined) throw usageError(problem);
      using consul = new ConsulClient(consulAccess(shared), session.clock);
      return await mode.run({ session, consul, node: syncNode(shared.clusterName) }, values);
    },
  });
  return { ...verb, options: { ...verb.options, ...bridgeOptions }, prefixes: ['ROLLCALL_SYNC_'], usesRegistry: true };
}

/** Awaits a read from Consul, and turns its error into an ExitError. */
export function fromConsul<T>(read: Promise<T>): Promise<T> {
  return orExit(read, exitCodes.error, 'cannot read Consul');
}
