// The callers of a service, for clients that have a token instead of a user of the cluster.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { Routes } from '../../common/serve/routes.ts';
import { toRead } from '../../registry/acl/rights.ts';
import { reads } from '../../registry/acl/route-needs.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { UsageIndex } from '../../registry/usage/callers.ts';
import type { UsageCache } from '../../registry/usage/usage-cache.ts';
import { callerOf } from './caller.ts';
import type { RegistrySource } from './read-sources.ts';
import { Refusal } from './refusal.ts';

export interface UsageRoutesOptions {
  readonly registry: RegistrySource;
  readonly usage: UsageCache;
}

export function addUsageRoutes(router: Routes, { registry, usage }: UsageRoutesOptions): void {
  router.get('/v1/rollcall/callers/:service', reads('per row'), async (context) => {
    const [service, client] = [context.params.service!, callerOf(context)];
    client.permit(toRead('service', service));
    const reports = await usage.read().catch((error: unknown) => {
      throw new Refusal(500, `the cluster did not carry out the request: ${messageOf(error)}`);
    });
    const index = new UsageIndex({ usage: reports, instances: instancesIn(await registry.current()) });
    const view = client.view();
    const sees = (name: string): boolean => view.sees(toRead('service', name));
    const callers = index.callers(service).filter(({ host }) => view.sees(toRead('node', host)));
    context.body = callers.map(({ caller, hostServices, ...rest }) => ({
      ...rest,
      hostServices: hostServices.filter(sees),
      caller: caller && sees(caller.service) ? caller : undefined,
    }));
    if (view.hasHidden) client.markFiltered(context);
  });
}

function* instancesIn(catalog: Catalog): Generator<Instance> {
  for (const entry of catalog.services()) for (const { instance } of entry.whole().members()) yield instance;
}
