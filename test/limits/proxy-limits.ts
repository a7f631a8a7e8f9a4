// The limits of the proxy, for host-limits.test.ts. host-limits.integration.test.ts has its real sockets.

import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { publicTls } from '../../common/tls/client-tls.ts';
import { WatchCreateRequest, WatchRequest, type WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { SocketShares } from '../../proxy/attempts/socket-shares.ts';
import { createProxyService } from '../../proxy/proxy-service.ts';
import { RouteConnections } from '../../proxy/routes/route-connections.ts';
import { addV2ForwardingRoutes } from '../../proxy/v2-forwarding.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { ClientStream } from '../proxy/front/client-stream.ts';
import { proxiedEtcd } from '../proxy/front/proxied.ts';
import { routeOf } from '../proxy/routes/routed.ts';
import { type SharedLimit, served, silentServer, type Who } from './shared-limit.ts';

export const proxyLimits: readonly SharedLimit[] = [
  {
    name: 'proxy sockets',
    max: 768,
    refusal: /the proxy already uses 768 sockets/,
    holder: /^service first, address 127.0.0.1$/,
    start(_, limitList) {
      const shares = new SocketShares(768);
      limitList.add(shares.sockets);
      return { ask: async (service) => shares.take({ target: { service, tag: undefined }, address: '127.0.0.1' }) };
    },
  },
  {
    name: 'proxy requests',
    max: 10_000,
    refusal: /10000 requests are already in progress at this proxy/,
    holder: /^service first, address 127.0.0.1$/,
    start(_, limitList) {
      const shares = new SocketShares(100_000);
      limitList.add(shares.httpRequests);
      const client = { address: '127.0.0.1', protocol: 'http1' } as const;
      return { ask: async (service) => shares.take({ ...client, target: { service, tag: undefined } }) };
    },
  },
  {
    name: 'connections of a route',
    max: 10_000,
    refusal: /false/,
    holder: /^address 127.0.0.1, service db$/,
    start(_, limitList) {
      const route = routeOf('5432=db');
      const connections = new RouteConnections(() => route);
      limitList.add(connections);
      const addresses = { first: '127.0.0.1', second: '127.0.0.2' };
      const socketOf = (who: Who) => Object.assign(new EventEmitter(), { remoteAddress: addresses[who] }) as Socket;
      return { ask: async (who) => connections.add(socketOf(who))() === undefined };
    },
  },
  {
    name: 'proxy watches',
    max: 1_000_000,
    refusal: /too many requests/,
    holder: /token #\w{4}/,
    start(_, limitList) {
      const { clock, context } = proxiedEtcd();
      const proxy = createProxyService({ ...context, limitList });
      const ask = async (who: Who): Promise<unknown> => {
        const stream = new ClientStream<WatchRequest, WatchResponse>(proxy.watch, new Map([['token', who]]));
        stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('a') }) }));
        await clock.runFor(100);
        return stream.received[0]?.cancelReason;
      };
      // A million real watches would take too long, so the first one is counted again.
      const fill = async (): Promise<void> => {
        await ask('first');
        const share = limitList.all()[0] as FairShare;
        share.add(share.largestHolder()!.split(', ') as [string], share.max - 1);
      };
      return { ask, fill };
    },
  },
  {
    name: 'v2 requests',
    max: 1_000,
    refusal: /^503 .*more than 1000 requests of the v2 API are in progress/,
    holder: /^address 127.0.0.1, key first$/,
    async start(t, limitList) {
      const member = { endpoint: await silentServer(t), isLearned: false, state: 'ready', error: undefined } as const;
      const settings = { name: 'proxy:1/a', tls: publicTls, connectMs: 1_000, isReadonly: false, bodyBytesMax: 100 };
      const options = { ...settings, clock: new SimulatedClock(), endpoints: () => [member], limitList };
      const ask = await served(t, (routes) => addV2ForwardingRoutes(routes, options));
      return { ask: (who) => ask(who, `/v2/keys/${who}?wait=true`) };
    },
  },
];
