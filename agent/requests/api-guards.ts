// What a request to the agent's HTTP API passes before its route runs. `api-access.ts` decides who
// has which right, and `caller.ts` what ACLs allow; this file refuses the others, also in the middle
// of a stream or a wait.

import type { RouterContext } from '@koa/router';
import type { Context } from 'koa';
import { toWrite } from '../../access/acl/rights.ts';
import type { RouteNeeds } from '../../access/acl/route-needs.ts';
import type { Guard } from '../../common/port/routes/routes.ts';
import type { AccessScope } from '../../common/port/serve/access-tokens.ts';
import { assert } from '../../common/runtime/assert.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Refusal } from '../refusal.ts';
import type { ApiAccess } from './api-access.ts';
import { callerOf } from './caller.ts';
import { clientSignal } from './kv-answers.ts';
import { datacenterIn, type KnownDatacenters, refuseOtherDatacenter } from './other-datacenters.ts';
import { refuseUnapplied } from './parameters.ts';
import { readQuery, refuseNamespaces } from './read-query.ts';

const management: RouteNeeds = () => [toWrite('acl')];
const clusterReads = /^\/(v1\/(kv|session)|ui\/data\/keys?)\b/;
/** The other writes are local, except for those of ACLs, which read the current ones anyway. */
const clusterWrites = /^\/(v1\/(agent\/force-leave|catalog|event|kv|query|session|txn)|ui\/data)\b/;

export interface GuardOptions extends KnownDatacenters {
  readonly clock?: Clock;
  /** Resolves when the ACLs that are enforced are current. Rejects with a Refusal. */
  readonly confirmAcls?: (signal: AbortSignal) => Promise<void>;
}

/** They reject with a Refusal. Without `known`, any datacenter and namespace pass: Consul judges them. */
export function apiGuards(access: ApiAccess, known?: GuardOptions): Readonly<Record<AccessScope, Guard>> {
  /** Throws a Refusal. */
  const judge = (right: AccessScope, context: RouterContext, needs: RouteNeeds): void => {
    const refusal = access.refusal(right, context.req, { isTokenOptional: needs === 'nothing' });
    if (refusal !== undefined) throw new Refusal(403, refusal);
    const caller = access.callerOf(context.req, `${context.method} ${String(context.routerPath ?? '')}`);
    if (needs !== 'nothing' && access.hasAcls) caller.permit(...(typeof needs === 'function' ? needs(context) : []));
    caller.hasAsked = false;
    context.state.caller = caller;
  };
  const admit = async (right: AccessScope, context: RouterContext, needs: RouteNeeds): Promise<void> => {
    if (needs !== 'nothing' && !access.knowsAcls) await access.learnAcls();
    // A token that is new, changed or deleted changes the answer.
    const needsCurrent = context.query.consistent !== undefined || (access.followsAcls && needsCluster(context));
    if (needs !== 'nothing' && needsCurrent) {
      context.state.arrivedMs = known?.clock?.monotonicMs();
      await known?.confirmAcls?.(clientSignal(context));
    } else if (access.followsAcls) context.state.confirmAcls = () => known?.confirmAcls?.(clientSignal(context));
    judge(right, context, needs);
    if (known !== undefined) await refuseOtherPlaces(context, known);
  };
  return {
    async read(context, proceed, declared = management) {
      const needs = declared as RouteNeeds;
      await admit('read', context, needs);
      const { res } = context;
      // A wait ends by itself once its client has the refusal.
      return new Promise((resolve, reject) => {
        const review = (): void => {
          try {
            judge('read', context, needs);
          } catch (refusal) {
            if (res.headersSent) res.destroy();
            else reject(refusal);
          }
        };
        if (!res.closed) res.once('close', access.whileReading(review));
        proceed().then(resolve, reject);
      });
    },
    // A change that has begun is completed, so that its client learns the outcome.
    async write(context, proceed, declared = management) {
      await admit('write', context, declared as RouteNeeds);
      await proceed();
      const isUndecided = declared === 'per change' && context.status === 200 && !callerOf(context).hasAsked;
      assert(!isUndecided, `${context.routerPath} has not asked what its caller may change`);
    },
  };
}

/** Such a request may wait for the cluster, and arrive there after a revocation that this host has not heard of. */
function needsCluster({ method, query, routerPath }: RouterContext): boolean {
  const [path, isRead] = [String(routerPath), method === 'GET' || method === 'HEAD'];
  if (!(isRead ? clusterReads : clusterWrites).test(path)) return false;
  // Only the route knows whether a transaction writes.
  return !(isRead || path === '/v1/txn') || readQuery(query).consistency !== 'stale';
}

/** Rejects with a Refusal if the request names a namespace, a datacenter or a parameter that its route cannot serve. */
export async function refuseOtherPlaces(context: RouterContext, known: KnownDatacenters): Promise<void> {
  refuseNamespaces(context.query);
  refuseNamespaces({ ns: context.get('X-Consul-Namespace'), partition: context.get('X-Consul-Partition') });
  refuseUnapplied(context.method, String(context.routerPath ?? ''), context.query);
  await refuseOtherDatacenter(context.path, datacenterIn(context.query), known);
}

/** Moves `?token=` to its header, which it overrides as in Consul, so that no URL has it. */
export function takeToken(context: Context): void {
  const { token, ...others } = context.query;
  if (token === undefined) return;
  context.query = others;
  const first = Array.isArray(token) ? token[0] : token;
  if (first) context.req.headers['x-consul-token'] = first;
}
