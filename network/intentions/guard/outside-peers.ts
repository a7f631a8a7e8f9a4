// Finds the open connections that pass by the interfaces of `--calls-via`. A socket does not know where its
// packets arrive, so the route of its answers decides. A peer without a route gets nothing, and keeps its connection.

import type { HostNetwork } from '../../../common/host/host-network.ts';
import type { ViaDoor } from '../verdict.ts';

/** Returns a function that resolves with the door if it refuses the peer. It looks up each route once. */
export function outsideRefusals(
  network: Pick<HostNetwork, 'interfaces' | 'sourceTo'>,
): (door: ViaDoor | undefined, peer: string) => Promise<ViaDoor | undefined> {
  const [byName, sources] = [network.interfaces?.(), new Map<string, string | undefined>()];
  return async (door, peer) => {
    if (door === undefined || !byName?.size) return undefined;
    if (!sources.has(peer)) sources.set(peer, await network.sourceTo(peer));
    const source = sources.get(peer);
    const isInside = source === undefined || door.via.interfaces.some((name) => byName.get(name)?.includes(source));
    return isInside ? undefined : door;
  };
}
