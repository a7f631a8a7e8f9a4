// Runs one of the one-time modes of `rollcall sync consul` as a client command.

import { UsageError } from '../common/runtime/role.ts';
import { copyKeys } from './consul/copy-keys.ts';
import { copyServices } from './consul/copy-services.ts';
import { handOver } from './consul/hand-over.ts';
import { type ConsulMode, consulModesIn } from './consul/mode-flags.ts';
import { removeBridge } from './consul/remove.ts';
import type { Register } from './consul/service-plan.ts';
import { runUnlisted } from './main.ts';
import type { SessionEnvironment } from './session.ts';
import type { Verb } from './verb.ts';

/** `argv` has the words after `sync consul`, and names a mode. Throws a UsageError if it names several. */
export function runConsulMode(
  argv: readonly string[],
  environment: SessionEnvironment,
  register: Register,
): Promise<number> {
  const modes: Readonly<Record<ConsulMode, Verb>> = {
    'copy-keys': copyKeys,
    'copy-services': copyServices(register),
    remove: removeBridge,
    'hand-over': handOver,
  };
  const [mode, other] = consulModesIn(argv);
  if (other !== undefined) throw new UsageError(`--${mode} and --${other} cannot be used together`);
  return runUnlisted(modes[mode!], argv, environment);
}
