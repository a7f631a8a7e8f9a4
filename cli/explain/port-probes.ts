// Tries whether the instances that clients get accept connections, as seen from this host.

import { isIP } from 'node:net';
import { messageOf } from '../../common/runtime/error-text.ts';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import type { Session } from '../session.ts';

const probesRunningMax = 64;
/** To look up such an address would make this host a caller of that service. */
export const serviceName = /\.(?:service|instance|query)\./i;

export interface ProbedInstance {
  readonly instance: Instance;
  readonly isListening: boolean;
  /** Why its address, which is a name, does not resolve on this host. */
  readonly lookupError?: string | undefined;
}

export interface PortProbes {
  readonly probed: readonly ProbedInstance[];
  /** How many have a TCP port, but were not tried. */
  readonly skipped: number;
}

/** Tries at most `probesMax`. A guard would report the probe as a caller, so guarded instances are skipped. */
export async function probePorts(
  session: Session,
  instances: readonly Instance[],
  probesMax: number,
): Promise<PortProbes> {
  const withPort = instances.filter(
    (instance) => isServing(instance) && instance.port !== 0 && instance.protocol !== 'udp',
  );
  const probed: ProbedInstance[] = [];
  const probe = (instance: Instance) => async (): Promise<void> => {
    const reach = await session.reach(instance.address, instance.port);
    const lookup = reach === 'dead' && isIP(instance.address) === 0 ? session.lookUpHost(instance.address) : undefined;
    const lookupError = await lookup?.then(() => undefined, messageOf);
    if (reach !== 'unknown') probed.push({ instance, isListening: reach === 'alive', lookupError });
  };
  await runBounded(
    withPort
      .filter(({ address, isGuarded }) => !isGuarded && !serviceName.test(address))
      .slice(0, probesMax)
      .map(probe),
    probesRunningMax,
  );
  return { probed, skipped: withPort.length - probed.length };
}

/** What is wrong with an instance that is answered, but is not listening. */
export function refusalText({ lookupError }: ProbedInstance): string {
  if (lookupError === undefined) return 'refuses connections from this host';
  return `has a name that does not resolve on this host: ${lookupError}`;
}

export function refusalAdvice({ instance: { checks, origin }, lookupError }: ProbedInstance): string {
  if (lookupError !== undefined) return 'correct the address where it is registered, or the resolver of this host';
  if (origin !== undefined)
    return `see whether this host has a route to that address, and whether ${origin} has the right port`;
  return checks.length === 0
    ? 'start the service, or correct its address or port where it is registered; give it a check'
    : 'start the service, or let it listen on this address; its checks do not notice this: let one of them connect there';
}
