// Consul's endpoints for nodes and services that have no agent: /v1/catalog/register and
// /v1/catalog/deregister, and /v1/agent/force-leave for a node whose agent has failed.

import type { Context } from 'koa';
import type { BodyReader } from '../../common/gateway/request-body.ts';
import type { Routes } from '../../common/serve/routes.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import { clientText } from './client-text.ts';
import { readJsonBody } from './json-body.ts';
import { type KnownDatacenters, refuseOtherDatacenter } from './other-datacenters.ts';
import { readQuery } from './read-query.ts';
import { Refusal } from './refusal.ts';

export interface ExternalRoutesOptions extends KnownDatacenters {
  readonly bodies: BodyReader;
  /**
   * Bodies are parsed JSON, not otherwise validated. `by`: who asked. Methods reject with a
   * Refusal.
   */
  readonly external: {
    register(body: unknown, by: string): Promise<void>;
    deregister(body: unknown, by: string): Promise<void>;
    forget(node: string): Promise<boolean>;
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
  router.put('/v1/catalog/register', 'write', async (context) => {
    await external.register(await readHere(context), clientText(context));
    answerTrue(context);
  });
  router.put('/v1/catalog/deregister', 'write', async (context) => {
    await external.deregister(await readHere(context), clientText(context));
    answerTrue(context);
  });
  router.put('/v1/agent/force-leave/:node', 'write', async (context) => {
    const node = context.params.node ?? '';
    if (!(await external.forget(node))) throw new Refusal(404, `no node with the name ${quoted(node)} has failed`);
    context.body = '';
  });
}

function answerTrue(context: Context): void {
  context.type = 'application/json';
  context.body = 'true';
}
