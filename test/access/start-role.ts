// A role in the process of the test, which can then ask it for its ports and routes.

import type { ExecutionContext } from 'ava';
import { loadOptions } from '../../common/config/load-options.ts';
import type { OptionTable, OptionValues } from '../../common/config/option.ts';
import { silentLogger } from '../../common/log.ts';
import { LogFeed } from '../../common/log-feed.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import type { RoleEnvironment, RunningRole } from '../../common/runtime/role.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';

interface Role<T extends OptionTable> {
  readonly options: T;
  start(values: OptionValues<T>, environment: RoleEnvironment): Promise<RunningRole>;
}

export async function startRole<T extends OptionTable>(
  t: ExecutionContext,
  role: Role<T>,
  argv: readonly string[],
): Promise<RunningRole> {
  const { values } = loadOptions(role.options, { argv, env: {}, prefixes: ['X_'] });
  const running = await role.start(values, {
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    logFeed: new LogFeed(),
  });
  t.teardown(() => running.stop());
  return running;
}

export function portOf({ addresses }: RunningRole, start: string): number {
  const address = addresses.find((text) => text.startsWith(start));
  const port = /:(\d+)(?:=\w+)?$/.exec(address ?? '')?.[1];
  if (port === undefined) throw new Error(`no port "${start}" in: ${addresses.join(', ')}`);
  return Number(port);
}
