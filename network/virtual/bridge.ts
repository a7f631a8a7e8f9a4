// The address and the route of the bridge. The set-up gives them to it, and `virtual maintain` gives them
// back after a network manager has removed them.

import { withoutIpv6 } from '../../common/config/hidden-links.ts';
import { virtualBridge } from '../../common/host/host-network.ts';
import { type Command, runTool, words } from '../../common/host/run-tool.ts';
import { describedSetup, setupIn } from './machine-setup.ts';
import { hasBridge, readLinks } from './network-tools.ts';
import type { VirtualRange } from './range.ts';

export function bridgeCommands(range: VirtualRange): Command[] {
  const route = `ip route replace ${range} dev ${virtualBridge} src`;
  const allowLoopback = `(echo 1 > /proc/sys/net/ipv4/conf/${virtualBridge}/route_localnet) 2> /dev/null`;
  return [
    { argv: ['sh', '-c', withoutIpv6(virtualBridge)] },
    // The address is deprecated, so that systemd leaves it out of the answers for the machine's own name.
    words(`ip address replace ${range.gateway}/32 dev ${virtualBridge} scope link preferred_lft 0`),
    words(`ip link set ${virtualBridge} up`),
    // Without the rule, a connection fails after a tenth of a second instead of three.
    words(`ip ntable change name arp_cache dev ${virtualBridge} retrans 100 mcast_probes 1`),
    // Linux reuses the ports of closed connections early if they have a loopback source. In a container, the file may be read-only.
    { argv: ['sh', '-c', `if ${allowLoopback}; then ${route} 127.0.0.1; else ${route} ${range.gateway}; fi`] },
  ];
}

/** Resolves with whether the bridge of a finished set-up had lost its address or its route. */
export async function restoreBridge(): Promise<boolean> {
  const links = hasBridge() ? await readLinks() : [];
  const range = describedSetup(links)?.range;
  if (range === undefined) return false;
  const route = await runTool(words(`ip route show ${range} dev ${virtualBridge}`));
  if (route !== '' && setupIn(links) !== undefined) return false;
  for (const command of bridgeCommands(range)) await runTool(command);
  return true;
}
