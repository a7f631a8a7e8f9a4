// The proxy's real code in this process, in front of one instance: a route with the default settings,
// which virtual addresses have too. No other file of this directory knows the parts of the proxy.

import { loadKernelTcp } from '../../../common/port/listener/kernel-tcp.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { TransientSet } from '../../../common/runtime/transient-map.ts';
import { TcpRoute } from '../../../proxy/routes/tcp-route.ts';
import { FrozenProbes } from '../../../proxy/sockets/frozen-probes.ts';
import { Registry } from '../../proxy/routes/registry.ts';
import { routeOf } from '../../proxy/routes/routed.ts';
import type { Address } from './player.ts';

export interface Proxied {
  readonly address: Address;
  /** The client's connection has not been joined with one to the instance yet. */
  isConnecting(): boolean;
  close(): Promise<void>;
}

export async function startProxy(instance: Address, clock: Clock): Promise<Proxied> {
  await loadKernelTcp();
  const probes = new FrozenProbes(clock);
  const registry = new Registry(1, clock, (place) => probes.thawed(place));
  registry.set({ 'web/0': { address: instance.host, port: instance.port } });
  const { balancer, log } = registry;
  const route = await TcpRoute.open(routeOf('0=web'), {
    balancer,
    clock,
    log,
    accessLog: undefined,
    joined: new TransientSet(),
  });
  return {
    address: route.address,
    isConnecting: () => route.isConnecting,
    close() {
      probes.close();
      route.closeConnections();
      return route.close();
    },
  };
}
