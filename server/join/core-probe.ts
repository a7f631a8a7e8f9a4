// Guards know a core node by the addresses in its URLs. A machine with several networks may reach an instance
// from another address, so it repeats a failed probe from the one that guards know.

import { isIP } from 'node:net';
import type { HostNetwork } from '../../common/host/host-network.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { type ProbeResult, reachTimeoutMs } from '../../registry/keeper/tcp-reach.ts';

export interface CoreProbeOptions {
  readonly advertisedUrl: string;
  readonly clock: Clock;
  readonly network: HostNetwork;
}

export function asCoreNode<Result extends ProbeResult>(
  probe: (host: string, port: number, source?: string) => Promise<Result>,
  { advertisedUrl, clock, network }: CoreProbeOptions,
): (host: string, port: number) => Promise<Result> {
  const ownHost = new URL(advertisedUrl).hostname.replace(/^\[|\]$/g, '');
  return async (host, port) => {
    const first = await probe(host, port);
    if (first !== 'dead') return first;
    const finding = Promise.all([network.sourceTo(host), network.lookup(ownHost)]);
    const [routed = '', known] = await withDeadline(clock, reachTimeoutMs, finding, (): [string, string[]] => ['', []]);
    const source = known.find((address) => isIP(address) === isIP(routed));
    if (source === undefined || known.includes(routed)) return first;
    // Behind NAT, the machine does not have that address.
    const second = await probe(host, port, source);
    return second === 'unknown' ? first : second;
  };
}
