// A host of one site whose clients use services that may fail over to the other site. It checks, at
// each change, that what they get follows from what it knows.

import type { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Catalog } from '../../../registry/catalog/catalog.ts';
import type { RemoteClient } from '../../../registry/follow/remote-link.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import { policyDefaults } from '../../../registry/records/routing/service-policy.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { Breach, demand } from '../journal.ts';
import { failbackExcuses } from './excuses.ts';
import { type Life, Machine, type Site } from './machine.ts';
import { Watcher } from './watcher.ts';

export const siteRules = {
  nearest: 'a client gets the nearest instances, and none only if no site has any',
  steady: 'clients go back only to a site that has recovered for a while',
  readOnly: 'nothing is written to another site',
  agree: 'after healing, a client gets what the cores have',
} as const;

/** The way to the other site. Its `link` is the one between the sites. */
class Gateway extends Machine {
  client(life: Life, fail: (error: Error) => void): RemoteClient {
    const client = this.connect(life, { follow: false });
    const refuse = (): never => {
      const breach = new Breach(siteRules.readOnly);
      fail(breach);
      throw breach;
    };
    const isRead = ({ success, failure }: TxnRequest) => [...success, ...failure].every((op) => op.requestRange);
    const txn: RemoteClient['txn'] = (request, call) => (isRead(request) ? client.txn(request, call) : refuse());
    return { ...client, txn, put: refuse, deleteRange: refuse, leaseGrant: refuse };
  }

  protected open(): never {
    throw new Error('it runs no process');
  }
}

interface Seen {
  readonly clients: Watcher;
  datacenter: string | undefined;
  /** On the clock of the process; undefined while no instance here passes. */
  passingSinceMs: number | undefined;
  /** The last answer came before this process had read its own site. */
  wasLoading: boolean;
}

export class BorderHost extends Machine {
  readonly gateway: Gateway;
  failovers = 0;
  readonly #services: readonly string[];
  readonly #fail: (error: Error) => void;
  /** By service. */
  readonly #seen = new Map<string, Seen>();

  constructor([own, other]: readonly [Site, Site], services: readonly string[], fail: (error: Error) => void) {
    super('border', own);
    this.gateway = new Gateway('gateway', other);
    this.#services = services;
    this.#fail = fail;
  }

  /** The slots of the instances that a client gets; undefined for an error. */
  answer(service: string): readonly string[] | undefined {
    const answer = this.#seen.get(service)!.clients.ask();
    return 'returned' in answer ? answer.returned.toSorted() : undefined;
  }

  checkWatchers(): void {
    if (this.isServing) for (const { clients } of this.#seen.values()) clients.check(clients.ask());
  }

  protected async open(life: Life) {
    const follow = this.site.random.below(2) === 0 ? 'all' : 'used';
    const registry = new HostRegistry({
      ...life,
      reporter: { role: this.name, node: '' },
      probes: this.probes(life),
      service: this.connect(life),
      values: { ...registryDefaults, follow, endpoints: this.endpoints, discoverySrv: '' },
      access: () => ({ fingerprint: '', open: () => this.gateway.client(life, this.#fail) }),
    });
    const seen = this.#seen;
    seen.clear();
    registry.onChange(() => {
      try {
        for (const [service, state] of seen) this.#check(registry, service, state, life.clock.monotonicMs());
      } catch (error) {
        this.#fail(error as Error);
      }
    });
    registry.answer({});
    for (const service of this.#services) {
      const { resolver } = registry;
      const clients = new Watcher({ name: this.name, timeline: this.site.timeline, resolver, query: { service } });
      seen.set(service, { clients, datacenter: undefined, passingSinceMs: undefined, wasLoading: false });
    }
    return () => registry.close();
  }

  #check({ datacenters, home }: HostRegistry, service: string, seen: Seen, nowMs: number): void {
    const passing = (of: Catalog | undefined) => of?.service(service)?.whole().serving.length ?? 0;
    const remote = datacenters.remotes.get('dc2');
    const [here, there] = [
      passing(home.catalog),
      passing(remote?.freshness === 'loading' ? undefined : remote?.catalog),
    ];
    seen.passingSinceMs = here === 0 ? undefined : (seen.passingSinceMs ?? nowMs);
    const got = seen.clients.ask();
    const before = seen.datacenter;
    seen.datacenter = got.kind === 'found' ? got.datacenter : undefined;
    if (!('returned' in got)) return;
    const answer = got.returned;
    const text = `${service}: ${here} here, ${there} there, ${answer.length} from ${seen.datacenter}`;
    demand(answer.length === (seen.datacenter === 'dc2' ? there : here), () => `${siteRules.nearest}: ${text}`);
    demand(answer.length > 0 || here + there === 0, () => `${siteRules.nearest}: ${text}`);
    demand(before !== 'dc1' || here === 0 || seen.datacenter === 'dc1', () => `${siteRules.nearest}: ${text}`);
    if (before === 'dc1' && seen.datacenter === 'dc2') this.failovers++;
    const isBack = before === 'dc2' && seen.datacenter === 'dc1' && there > 0 && remote?.freshness === 'live';
    // Timers have whole milliseconds.
    const isSteady = nowMs - (seen.passingSinceMs ?? nowMs) >= policyDefaults.failbackMs - 1;
    const isEarly = isBack && !isSteady;
    const isExcused = this.site.journal.excuses.note(failbackExcuses, isEarly && seen.wasLoading && 'firstRead');
    demand(!isEarly || isExcused, () => `${siteRules.steady}: ${text}`);
    seen.wasLoading = home.freshness === 'loading';
  }
}
