// The callers of a service, for clients that have a token instead of a user of the cluster.

import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import { registeredNames } from '../../access/acl/sight.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageIndex } from '../../registry/usage/callers.ts';
import type { ClusterUsage } from '../../registry/usage/cluster-usage.ts';
import type { UsageCache } from '../../registry/usage/usage-cache.ts';
import { Refusal } from '../refusal.ts';
import { callerOf } from '../requests/caller.ts';
import type { RegistrySource } from '../requests/read-sources.ts';

export interface UsageRoutesOptions {
  readonly registry: RegistrySource;
  readonly usage: UsageCache;
}

export function addUsageRoutes(router: Routes, { registry, usage }: UsageRoutesOptions): void {
  // An index looks at every instance, so it lasts as long as the reports that it was made of.
  const indexes = new WeakMap<ClusterUsage, UsageIndex>();
  router.get('/v1/rollcall/callers/:service', reads('per row'), async (context) => {
    const [service, client] = [context.params.service!, callerOf(context)];
    const catalog = await registry.current();
    const view = client.view();
    const sees = (name: string): boolean =>
      registeredNames(catalog, name).every((each) => view.sees(toRead('service', each)));
    // A refusal must not tell how a hidden service is spelled.
    if (!sees(service)) client.permit(toRead('service', service));
    const reports = await usage.read().catch((error: unknown) => {
      throw new Refusal(500, `the cluster did not carry out the request: ${messageOf(error)}`);
    });
    const index =
      indexes.get(reports) ??
      new UsageIndex({ usage: reports, instances: catalog.instances(), aliases: catalog.routing.aliases });
    indexes.set(reports, index);
    const callers = (sees(service) ? index.callers(service) : []).filter(({ host }) => view.sees(toRead('node', host)));
    setJsonBody(
      context,
      callers.map(({ caller, hostServices, ...rest }) => ({
        ...rest,
        hostServices: hostServices.filter(sees),
        caller: caller && sees(caller.service) ? caller : undefined,
      })),
    );
    if (view.hasHidden) client.markFiltered(context);
  });
}
