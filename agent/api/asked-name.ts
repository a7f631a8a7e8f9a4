// One name in a request of a direct client: whether its token may read it, and what it gets.

import type { Context } from 'koa';
import { knownCallerOf } from '../../access/acl/host-acls.ts';
import { toRead, toReadAny } from '../../access/acl/rights.ts';
import { limitsOf, registeredNames, seenWith } from '../../access/acl/sight.ts';
import { directList, type ListSources, resolveDirect } from '../../registry/direct/direct-list.ts';
import { type DirectQuery, queryOfName } from '../../registry/direct/direct-name.ts';
import { nameCharsMax } from '../../registry/records/instances/instance.ts';
import { misreadText } from '../../registry/records/names/service-name.ts';
import type { DirectKind } from '../../registry/records/reports/usage-record.ts';
import type { HostAddresses } from '../../registry/resolve/host-addresses.ts';
import { type Known, type Resolution, settled, type Unavailable } from '../../registry/resolve/resolution.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { tokenIn } from '../requests/api-access.ts';
import { callerOf } from '../requests/caller.ts';
import { datacenterIn } from '../requests/other-datacenters.ts';
import { first } from '../requests/read-query.ts';
import type { Delivery } from './polling-clients.ts';

export interface NameSources {
  readonly registry: RegistryReader;
  readonly hosts: () => HostAddresses;
  readonly domains: readonly string[];
}

/** Each look is decided by the ACLs of that moment. */
export class AskedName {
  readonly context: Context;
  readonly name: string;
  readonly query: DirectQuery;
  /** The service that the client says it is. */
  readonly caller: string | undefined;
  readonly #registry: RegistryReader;
  readonly #sources: ListSources;

  constructor(context: Context, name: string, { domains, hosts, registry }: NameSources) {
    const [query, datacenter] = [queryOfName(name, domains), datacenterIn(context.query)?.toLowerCase() || undefined];
    if (typeof query === 'string') throw new Refusal(400, query);
    if (datacenter && (query.datacenter ?? datacenter) !== datacenter)
      throw new Refusal(400, `${name} is not in ${datacenter}`);
    this.caller = first(context.query.caller) || undefined;
    if (!/^[\w./-]*$/.test(this.caller ?? '') || (this.caller ?? '').length > nameCharsMax)
      throw new Refusal(400, 'caller: expected the name of a service');
    this.context = context;
    this.name = name;
    this.query = { datacenter, ...query };
    this.#registry = registry;
    this.#sources = { resolver: registry.resolver, hosts: hosts() };
  }

  /**
   * Resolves with the number of instances that the service has, when it has been read. Rejects with a Refusal if the
   * token may not read the service, whose list would be empty.
   */
  async prepare(wasAllowed = false): Promise<number> {
    const [{ resolver }, caller] = [this.#registry, callerOf(this.context)];
    await this.#registry.ownChanges({ service: resolver.serviceOf(this.query.service) });
    const { tiers } = await resolver.settle({ ...this.query, selector: undefined });
    const [service, { datacenter }] = [resolver.serviceOf(this.query.service), this.query];
    const size = tiers.reduce((sum, { whole, zone }) => sum + (zone === undefined ? whole.size : 0), 0);
    // The spelling for which it was allowed is forgotten some time after the last instance.
    if (size === 0 && wasAllowed) return 0;
    const maySee = registeredNames(resolver.status.catalog, service).some((it) =>
      caller.access.has(toRead('service', it, datacenter)),
    );
    // A refusal must not tell how a hidden service is spelled.
    caller.permit(...(maySee ? [] : [toRead('service', service, datacenter)]), toReadAny('node'));
    return size;
  }

  /** Rejects with a Refusal if a service has this very name, whose dots have been read as those of a tag. */
  async refuseIfService(): Promise<void> {
    const { name, query } = this;
    if (query.tag === undefined || !callerOf(this.context).access.may(toRead('service', name))) return;
    if ((await this.#registry.resolver.settle({ service: name })).kind !== 'found') return;
    throw new Refusal(400, misreadText(name, query));
  }

  look(mayWait?: false): Known | Unavailable;
  look(mayWait: boolean): Resolution;
  look(mayWait = false): Resolution {
    const limits = limitsOf(callerOf(this.context).view(), this.#registry.catalog, this.query.datacenter);
    const query = limits ? { ...this.query, selector: seenWith(this.query.selector, limits) } : this.query;
    return resolveDirect(this.#sources, query, mayWait);
  }

  settle(): Promise<Known | Unavailable> {
    return settled((mayWait) => this.look(mayWait));
  }

  delivery(resolution: Known | undefined): Delivery {
    const targets = resolution === undefined ? [] : directList(this.#sources, resolution);
    return { name: this.name, service: this.query.service, targets };
  }

  /** `run` is a proxy with a route. A program may have given its name as `?caller`. */
  count(way: DirectKind | 'run', resolution: Known | Unavailable): void {
    const [{ usage }, { query }, { req }] = [this.#registry, this, this.context];
    // The default token of the host is that of all its clients.
    const ofToken = tokenIn(req.headers) === undefined ? undefined : knownCallerOf(callerOf(this.context).holder);
    const named = this.caller === undefined ? undefined : ({ service: this.caller, evidence: 'route' } as const);
    const how = way === 'run' ? ({ how: 'proxy' } as const) : ({ how: 'api', direct: way } as const);
    usage
      ?.mark(usage.demands({ ...how, query, resolution, tag: query.tag, caller: ofToken ?? named }))
      .set(req.socket.remoteAddress);
  }
}
