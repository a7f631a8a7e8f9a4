// The clients of one process that traffic rules concern: they ask its real DNS responder, with its
// cache, and get instances from its real balancer. Results are places, such as `10.0.0.1:8000`.

import { silentLogger } from '../../../common/log.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Random } from '../../../common/runtime/random.ts';
import { Responder } from '../../../dns/respond/responder.ts';
import { createStats } from '../../../dns/stats.ts';
import { BootstrapNames } from '../../../dns/zone/bootstrap.ts';
import { createZone } from '../../../dns/zone/zone.ts';
import { Balancer } from '../../../proxy/balance/balancer.ts';
import type { InstanceLoad } from '../../../proxy/balance/instance-load.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';
import { buildQuery } from '../../dns/harness/build-query.ts';
import { decodeMessage } from '../../dns/harness/decode-message.ts';

export interface Name {
  readonly service: string;
  readonly tag?: string;
}

const zone = createZone({
  ...{ domain: 'test', otherDomains: [], datacenter: 'dc1', ttlSeconds: 1, negativeTtlSeconds: 1 },
  ...{ nameServerAddresses: [], isOnDnsPort: false },
});
/** More than any service has instances. */
const attemptsMax = 50;

export class TrafficClients {
  readonly #random: Random;
  readonly #responder: Responder;
  readonly #balancer: Balancer;

  constructor(resolver: Resolver, clock: Clock, random: Random) {
    const hosts = { version: 0, octets: () => undefined };
    const view = { zone, resolver, hosts, bootstrap: new BootstrapNames([]), freshness: 'live' as const };
    const parts = { clock, random, log: silentLogger };
    this.#random = random;
    this.#responder = new Responder({ ...parts, view, stats: createStats(), udpOctetsMax: 1232, isLocal: () => true });
    this.#balancer = new Balancer({ ...parts, resolver, resolve: () => undefined });
  }

  /** The A records in their order. They have no ports. */
  addresses(name: Name): readonly string[] {
    return this.#ask(name, 'A').answer.map((record) => record.split(' ').at(-1)!);
  }

  /** The SRV records in their order. */
  targets(name: Name): readonly string[] {
    const { additional, answer } = this.#ask(name, 'SRV');
    return answer.map((record) => {
      const [port, target] = record.split(' ').slice(-2);
      const address = additional.find((each) => each.startsWith(`${target} `));
      return `${address?.split(' ').at(-1)}:${port}`;
    });
  }

  /** One request that goes on until the balancer has nothing left. Some instances refuse it, and are then avoided. */
  attempts(name: Name): readonly string[] {
    const address = this.#address();
    const wish = { tried: [] as InstanceLoad[], client: { address, request: { header: () => address } } };
    const places: string[] = [];
    while (places.length < attemptsMax) {
      const attempt = this.#balancer.pick(name, wish);
      if (attempt === undefined) break;
      if (this.#random.below(4) === 0) attempt.failed('unreachable', 'connection refused');
      else attempt.succeeded();
      attempt.closed();
      wish.tried.push(attempt.load);
      places.push(`${attempt.host}:${attempt.port}`);
    }
    return places;
  }

  #ask({ service, tag }: Name, type: string) {
    const query = buildQuery(`${tag === undefined ? '' : `${tag}.`}${service}.service.test`, { type });
    const response = this.#responder.respond(query, { transport: 'tcp', address: this.#address() });
    // A query that waits has no records yet, which is right only while no instance is known.
    return Buffer.isBuffer(response) ? decodeMessage(response) : { answer: [], additional: [] };
  }

  #address(): string {
    return `192.0.2.${1 + this.#random.below(3)}`;
  }
}
