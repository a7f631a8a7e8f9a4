// Consul's endpoints for nodes and services that have no agent: /v1/catalog/register and
// /v1/catalog/deregister.

import type { Context } from 'koa';
import { writes } from '../../access/acl/route-needs.ts';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import { callerOf } from '../requests/caller.ts';
import { clientText } from '../requests/client-text.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { type KnownDatacenters, refuseOtherDatacenter } from '../requests/other-datacenters.ts';
import { readQuery } from '../requests/read-query.ts';
import type { Permit } from '../sources/local-needs.ts';

export interface ExternalRoutesOptions extends KnownDatacenters {
  readonly bodies: BodyReader;
  /**
   * Bodies are parsed JSON, not otherwise validated. `by`: who asked. Methods reject with a
   * Refusal.
   */
  readonly external: {
    register(body: unknown, by: string, permit: Permit): Promise<void>;
    deregister(body: unknown, by: string, permit: Permit): Promise<void>;
  };
}

export function addExternalRoutes(router: Routes, { bodies, external, ...known }: ExternalRoutesOptions): void {
  const readHere = async (context: Context): Promise<unknown> => {
    const body = await readJsonBody(bodies, context.req);
    const wanted = new ConsulFields(body).get('Datacenter');
    await refuseOtherDatacenter(context.path, String(wanted ?? ''), known);
    readQuery(context.query);
    return body;
  };
  router.put('/v1/catalog/register', writes('per change'), async (context) => {
    await external.register(await readHere(context), clientText(context), callerOf(context).permit);
    answerTrue(context);
  });
  router.put('/v1/catalog/deregister', writes('per change'), async (context) => {
    await external.deregister(await readHere(context), clientText(context), callerOf(context).permit);
    answerTrue(context);
  });
}

function answerTrue(context: Context): void {
  context.type = 'application/json';
  context.body = 'true';
}
