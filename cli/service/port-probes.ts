// Tries whether the instances that clients get accept connections, as seen from this host.

import { runBounded } from '../../common/runtime/run-bounded.ts';
import { type Instance, isServing } from '../../registry/model/instance.ts';
import type { Session } from '../session.ts';

const probesRunningMax = 64;
/** To look up such an address would make this host a caller of that service. */
export const serviceName = /\.(?:service|instance|query)\./i;

export interface ProbedInstance {
  readonly instance: Instance;
  readonly isListening: boolean;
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
    if (reach !== 'unknown') probed.push({ instance, isListening: reach === 'alive' });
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

/** What to do about an instance that is answered, but refuses connections. */
export function refusalAdvice({ checks, origin }: Pick<Instance, 'checks' | 'origin'>): string {
  if (origin !== undefined)
    return `see whether this host has a route to that address, and whether ${origin} has the right port`;
  return checks.length === 0
    ? 'start the service, or correct its address or port where it is registered; give it a check'
    : 'start the service, or let it listen on this address; its checks do not notice this: let one of them connect there';
}
