// Where a host or an agent keeps its data if --data-dir is not given.

import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { isAbsolute, join } from 'node:path';
import type { JoinValues } from '../access/trust/join-options.ts';
import type { RoleClientValues } from '../common/client/role-client.ts';
import { clientOptions } from '../common/config/client-options.ts';
import type { Environment } from '../common/config/environment.ts';
import { directoryUser } from '../common/linux/directory-user.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { StartError, UsageError } from '../common/runtime/role.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';

interface NodeValues extends Pick<RoleClientValues, 'discoverySrv' | 'endpoints'>, Partial<JoinValues> {
  readonly node: string;
  /** Only a host has it. */
  readonly agent?: boolean;
}

/** Throws a UsageError for a user without a home, and a StartError if another process uses the directory. */
export function defaultDataDir(values: NodeValues, { HOME, XDG_STATE_HOME = '' }: Environment): string {
  const home = HOME || (attempt(() => userInfo().homedir) ?? '');
  // The XDG specification ignores a relative path.
  const state = [XDG_STATE_HOME, join(home, '.local/state')].find((path) => isAbsolute(path));
  if (state === undefined) throw new UsageError('--data-dir: is required, because this user has no home');
  const { agent = true, discoverySrv, endpoints, join: token = '', joinFile = '', node } = values;
  const name = encodeURIComponent(node || ownNodeName()).replace(/^\./, '%2E');
  // A host without an agent may run beside the agent of its node.
  const own = join(state, 'rollcall', agent ? 'nodes' : 'readers', name);
  // Registrations must not follow the node into another cluster. A host that has joined refuses any other by itself.
  const joins = token + joinFile !== '' || existsSync(join(own, 'tls'));
  const cluster = discoverySrv || endpoints.toSorted()[0]!;
  const isPlain = joins || cluster === clientOptions.endpoints.default;
  const directory = isPlain ? own : `${own}@${cluster.replace(/^\w+:\/\//, '').replace(/[^\w.-]+/g, '_')}`;
  const user = existsSync(directory) ? directoryUser(directory) : undefined;
  if (user === undefined) return directory;
  throw new StartError(
    `the process ${user} runs this node already, in ${directory}; give another --node or --data-dir`,
  );
}
