// What `rollcall run` needs from the proxy that `--uses` starts beside its command (host/used-ports.ts), and the
// variables that lead there.

import type { ClusterClient } from '../common/client/cluster-client.ts';
import type { HostPort } from '../common/config/host-port.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { ServiceName } from '../registry/records/names/service-name.ts';
import type { LocalAgent } from './exec/local-agent.ts';
import { type UsedName, usedVariables, withoutHttpProxy } from './exec/used-names.ts';

export interface UsesRequest {
  readonly names: readonly ServiceName[];
  readonly source: { readonly agent: LocalAgent } | { readonly client: ClusterClient };
  /** The service of the command. */
  readonly caller: string;
  readonly node: string;
  readonly zone: string;
  /** Whether this process or the command has this user. */
  readonly isOwnUser: (user: number) => boolean;
  readonly environment: RoleEnvironment;
}

export interface UsedPorts {
  /** In the order of the names. */
  readonly addresses: readonly HostPort[];
  close(): Promise<void>;
}

/** `env` is what the command would get without them. */
export function variablesOfUses(
  uses: readonly UsedName[],
  { addresses }: UsedPorts,
  env: Readonly<NodeJS.Dict<string>>,
): Record<string, string> {
  const variables = uses.map(({ prefix }, at) => usedVariables(prefix, addresses[at]!));
  return Object.assign(withoutHttpProxy(env, addresses[0]!.host), ...variables);
}
