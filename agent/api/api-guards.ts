// What a request to the agent's HTTP API passes before its route runs. `api-access.ts` decides who
// has which right; this file refuses the others, also in the middle of a stream or a wait.

import type { Context } from 'koa';
import type { AccessScope } from '../../common/serve/access-tokens.ts';
import type { Guard } from '../../common/serve/routes.ts';
import type { ApiAccess } from './api-access.ts';
import { datacenterIn, type KnownDatacenters, refuseOtherDatacenter } from './other-datacenters.ts';
import { refuseNamespaces } from './read-query.ts';
import { Refusal } from './refusal.ts';

/** They reject with a Refusal. Without `known`, any datacenter and namespace pass: Consul judges them. */
export function apiGuards(access: ApiAccess, known?: KnownDatacenters): Readonly<Record<AccessScope, Guard>> {
  const admit = (right: AccessScope, context: Context): Promise<never> | undefined => {
    const refusal = access.refusal(right, context.req);
    if (refusal !== undefined) throw new Refusal(403, refusal);
    if (known === undefined) return undefined;
    refuseNamespaces(context.query);
    return refuseOtherDatacenter(context.path, datacenterIn(context.query), known);
  };
  return {
    async read(context, proceed) {
      const refused = admit('read', context);
      if (refused !== undefined) return refused;
      const { req, res } = context;
      // A wait ends by itself once its client has the refusal.
      return new Promise((resolve, reject) => {
        const end = (refusal: string): void =>
          void (res.headersSent ? res.destroy() : reject(new Refusal(403, refusal)));
        if (!res.closed) res.once('close', access.whileReading(req, end));
        proceed().then(resolve, reject);
      });
    },
    // A change that has begun is completed, so that its client learns the outcome.
    async write(context, proceed) {
      return admit('write', context) ?? proceed();
    },
  };
}

/** Moves `?token=` to its header, which it overrides as in Consul, so that no URL has it. */
export function takeToken(context: Context): void {
  const { token, ...others } = context.query;
  if (token === undefined) return;
  context.query = others;
  const first = Array.isArray(token) ? token[0] : token;
  if (first) context.req.headers['x-consul-token'] = first;
}
