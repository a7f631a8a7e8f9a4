// Gives the intentions of a joined host their real machine, disk and guard.

import type { JoinedHost } from '../access/join/joined-host.ts';
import { realDisk } from '../common/runtime/disk/real-disk.ts';
import { type RoleEnvironment, UsageError } from '../common/runtime/role.ts';
import type { CallerSetting } from '../network/intentions/callers.ts';
import { GuardClient } from '../network/intentions/guard-socket.ts';
import { HostIntentions } from '../network/intentions/host-intentions.ts';
import { callerResolver, RealMachine } from '../network/intentions/real-machine.ts';
import type { HostValues } from './options.ts';
import type { HostProcess } from './start-parts.ts';

interface HostParts extends RoleEnvironment {
  readonly node: string;
  readonly joined: JoinedHost | undefined;
  readonly callers: readonly CallerSetting[];
}

/** Throws a UsageError if the host has settings for intentions, and cannot take part in them. */
export function intentionsOpener(values: HostValues, { joined, ...parts }: HostParts): HostProcess['openIntentions'] {
  if (joined === undefined && parts.callers.length > 0) {
    throw new UsageError(
      '--callers needs a host that has joined its cluster with --join, because its token must allow the names',
    );
  }
  if (joined === undefined && values.callsVia.length > 0)
    throw new UsageError(
      '--calls-via needs a host that has joined its cluster with --join, because only that has a guard',
    );
  if (joined === undefined || !values.agent) return undefined;
  return async (service, registry) => {
    const [machine, resolveCallers] = [await RealMachine.open(), callerResolver(parts.callers)];
    const hasNames = parts.callers.some(({ user = '' }) => /\D/.test(user));
    return HostIntentions.open({
      ...parts,
      service,
      registry,
      machine,
      callers: await resolveCallers(),
      resolveCallers: hasNames ? resolveCallers : undefined,
      callsVia: values.callsVia,
      guard: new GuardClient(values.guardSocket),
      dataDir: values.dataDir,
      disk: realDisk,
      trusted: machine.trusted,
      stamped: values.virtualRange === '' ? [] : [values.virtualRange],
      isOut: () => joined.isOut,
      allows: (name) => joined.allows(name),
      askForRights: (names) => joined.askForGuardRights(names),
    });
  };
}
