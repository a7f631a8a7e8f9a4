// What a drain says about the other registries that still return an instance, and what to do. Pure.

import { printableLine } from '../../common/printable-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import { serversService } from '../../registry/model/consul-bridge.ts';
import type { Instance } from '../../registry/model/instance.ts';
import type { BridgeProgress } from '../../registry/presence/bridge-progress.ts';

const linesMax = 20;

export function listingLines(listings: BridgeProgress['listings']): readonly string[] {
  const lines = listings.map(({ by, id, node, service }) => {
    const advice = {
      agent: `run on that host: consul maint -enable${id === serversService ? '' : ` -service ${shellWord(id)}`}`,
      catalog: "make one of its checks critical in Consul's catalog, or deregister it there",
      bridge: 'a bridge has exported it; run that bridge with --export, or remove its exports',
    }[by];
    return printableLine(`Consul returns ${service}/${id} on its node ${node}; ${advice}`);
  });
  return lines.length > linesMax ? [...lines.slice(0, linesMax), `and ${lines.length - linesMax} more`] : lines;
}

/** A pod leaves its Service before it is stopped, so its drain need not wait for that. */
export function kubernetesLine(instances: readonly Instance[]): string | undefined {
  const origins = [
    ...new Set(instances.flatMap(({ origin = '' }) => (origin.startsWith('Kubernetes ') ? origin : []))),
  ];
  if (origins.length === 0) return undefined;
  const what = origins.length === 1 ? `the ${origins[0]}` : `${origins.length} Kubernetes Services`;
  return printableLine(`Warning: clients of ${what} are not drained; Kubernetes does that when you delete a pod`);
}
