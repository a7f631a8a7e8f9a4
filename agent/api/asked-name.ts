// One name in a request of a direct client: whether its token may read it, and what it gets.

import type { Context } from 'koa';
import { knownCallerOf } from '../../access/acl/host-acls.ts';
import { toRead, toReadAny } from '../../access/acl/rights.ts';
import { limitsOf, registeredNames, seenWith } from '../../access/acl/sight.ts';
import {
  type DirectQuery,
  directAllotments,
  directNameCharsMax,
  queryOfName,
} from '../../registry/direct/direct-name.ts';
import type { DirectKind } from '../../registry/records/reports/usage-record.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { tokenIn } from '../requests/api-access.ts';
import { callerOf } from '../requests/caller.ts';
import { datacenterIn } from '../requests/other-datacenters.ts';
import type { Delivery } from './polling-clients.ts';

/** Each look is decided by the ACLs of that moment. */
export class AskedName {
  readonly context: Context;
  readonly name: string;
  readonly query: DirectQuery;
  readonly #registry: RegistryReader;

  constructor(context: Context, name: string, registry: RegistryReader) {
    if (name === '' || name.length > directNameCharsMax) {
      throw new Refusal(400, `the name of a service has 1 to ${directNameCharsMax} characters`);
    }
    this.context = context;
    this.name = name;
    this.query = { ...queryOfName(name), datacenter: datacenterIn(context.query)?.toLowerCase() || undefined };
    this.#registry = registry;
  }

  /** Waits for what must be read. Rejects with a Refusal if the token may not read the service, whose list would be empty. */
  async prepare(): Promise<void> {
    const [{ resolver }, caller] = [this.#registry, callerOf(this.context)];
    await this.#registry.ownChanges({ service: resolver.serviceOf(this.query.service) });
    await resolver.settle(this.query);
    const [service, { datacenter }] = [resolver.serviceOf(this.query.service), this.query];
    const maySee = registeredNames(resolver.status.catalog, service).some((it) =>
      caller.access.has(toRead('service', it, datacenter)),
    );
    // A refusal must not tell how a hidden service is spelled.
    caller.permit(...(maySee ? [] : [toRead('service', service, datacenter)]), toReadAny('node'));
  }

  look(): Known | Unavailable {
    const { resolver } = this.#registry;
    const limits = limitsOf(callerOf(this.context).view(), resolver.status.catalog, this.query.datacenter);
    return resolver.resolve(
      limits ? { ...this.query, selector: seenWith(this.query.selector, limits) } : this.query,
      false,
    );
  }

  delivery(resolution: Known | undefined): Delivery {
    const allotments = resolution === undefined ? [] : directAllotments(this.#registry.resolver, resolution);
    return { name: this.name, service: this.query.service, allotments };
  }

  count(direct: DirectKind, resolution: Known | Unavailable): void {
    const [{ usage }, { query }, { req }] = [this.#registry, this, this.context];
    // The default token of the host is that of all its clients.
    const caller = tokenIn(req.headers) === undefined ? undefined : knownCallerOf(callerOf(this.context).holder);
    usage
      ?.mark(usage.demands({ how: 'api', direct, query, resolution, tag: query.tag, caller }))
      .set(req.socket.remoteAddress);
  }
}
