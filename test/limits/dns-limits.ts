// The limits of the DNS responder, for host-limits.test.ts.

import { silentLogger } from '../../common/log.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { Forwarder } from '../../dns/recursion/forwarder.ts';
import { Recursor } from '../../dns/recursion/recursor.ts';
import type { Responder } from '../../dns/respond/responder.ts';
import { createStats } from '../../dns/stats.ts';
import { Rcode } from '../../dns/wire/protocol.ts';
import { buildQuery } from '../dns/harness/build-query.ts';
import { TestZone } from '../dns/harness/zone-view.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { never, type SharedLimit } from './shared-limit.ts';

/** Resolves with whether the response is SERVFAIL. */
export async function isFailure(responder: Responder, name: string): Promise<boolean> {
  const query = buildQuery(name, { recursionDesired: true });
  const response = await responder.respond(query, { transport: 'udp', address: '127.0.0.1' });
  return (response![3]! & 0x0f) === Rcode.SERVFAIL;
}

function withSilentRecursor(limitList: LimitList): Responder {
  const forwarder = new Forwarder({
    recursors: [new Recursor({ host: '127.0.0.1', port: 53 }, silentLogger)],
    exchange: never,
    clock: new SimulatedClock(),
    random: seededRandom(1),
    stats: createStats(),
    clients: [],
    staleForMs: 0,
    limitList,
  });
  return new TestZone({ registry: {}, forwarder }).responder;
}

export const dnsLimits: readonly SharedLimit[] = [
  {
    name: 'questions to recursors',
    max: 500,
    refusal: /true/,
    holder: /^address 127.0.0.1, domain first.example$/,
    start(_, limitList) {
      const responder = withSilentRecursor(limitList);
      let count = 0;
      return { ask: (who) => isFailure(responder, `host-${count++}.${who}.example`) };
    },
  },
  {
    name: 'queries that wait for recursors',
    max: 10_000,
    refusal: /true/,
    holder: /^address 127.0.0.1, domain first.example$/,
    start(_, limitList) {
      const responder = withSilentRecursor(limitList);
      return { ask: (who) => isFailure(responder, `www.${who}.example`) };
    },
  },
  {
    name: 'first lookups',
    max: 4_096,
    refusal: /true/,
    holder: /^address 127.0.0.1, name first.service.rollcall.internal$/,
    start(_, limitList) {
      const zone = new TestZone({ registry: {}, wait: never });
      zone.freshness = 'loading';
      limitList.add(zone.responder.firstLookups);
      return { ask: (who) => isFailure(zone.responder, `${who}.service.rollcall.internal`) };
    },
  },
];
