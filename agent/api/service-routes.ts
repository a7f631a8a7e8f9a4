// Consul's endpoints for the services of this agent: registration, maintenance, and their health.

import type { Context } from 'koa';
import { type Need, toRead } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { worstStatus } from '../checks/check-status.ts';
import { Refusal, unknownService } from '../refusal.ts';
import { type AgentControl, type ControlOptions, localState } from '../requests/agent-control.ts';
import { callerOf } from '../requests/caller.ts';
import { clientText } from '../requests/client-text.ts';
import {
  type AggregatedStatus,
  agentService,
  aggregatedStatus,
  contentHash,
  healthHttpStatus,
  serviceHealth,
} from '../requests/consul-shapes.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { chosen, first, idIn, readQuery, readSwitch } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';
import { answerDone } from '../requests/text-answers.ts';
import { subjectNeeds } from '../sources/local-needs.ts';
import type { LocalService } from '../state/local-service.ts';
import { nodeSubject } from '../state/maintenance.ts';

export function addServiceRoutes(router: Routes, { control, bodies }: ControlOptions): void {
  const { registrations } = control;
  const changes = writes((context) => subjectNeeds(localState(control), idIn(context)));
  const shows = reads(({ params }) => [control.service(params.id ?? '') ?? []].flat().map(toSee));
  router.put('/v1/agent/service/register', writes('per change'), async (context) => {
    const body = await readJsonBody(bodies, context.req);
    if (body === undefined) throw new Refusal(400, 'request body: is empty; expected a service');
    const replaces = context.query['replace-existing-checks'];
    await registrations.register(body, {
      replacesChecks: replaces === '' || replaces === 'true',
      permit: callerOf(context).permit,
    });
    answerDone(context);
  });
  router.put('/v1/agent/service/deregister/{*id}', changes, async (context) => {
    const by = clientText(context);
    await registrations.deregister(idIn(context), { by, why: "deregistered over the agent's HTTP API" });
    answerDone(context);
  });
  router.put('/v1/agent/service/maintenance/{*id}', changes, async (context) => {
    const id = idIn(context);
    const reason = wantedReason(context);
    if (id === nodeSubject) throw new Refusal(400, 'Missing service ID');
    await registrations.setMaintenance(id, reason);
    answerDone(context);
  });
  router.put('/v1/agent/maintenance', changes, async (context) => {
    await registrations.setMaintenance(nodeSubject, wantedReason(context));
    answerDone(context);
  });
  router.get('/v1/agent/services', reads('per row'), (context) => {
    const { datacenter } = control.self();
    const visible = callerOf(context).visible(context, control.services(), toSee);
    const entries = visible.map((it) => [it.definition.id, agentService(it, datacenter)] as const);
    setJsonBody(context, chosen(context.query, entries));
  });
  router.get('/v1/agent/service/*id', shows, async (context, next) => {
    const id = idIn(context);
    if (isOtherEndpoint.test(id)) return next();
    const hash = first(context.query.hash) ?? '';
    const { waitMs } = readQuery(context.query);
    if (hash !== '') await serviceChange({ control, context, id, hash, waitMs });
    const service = control.service(id);
    if (service === undefined) throw unknownService(id);
    // Another service may have taken the id during the wait.
    if (hash !== '') callerOf(context).permit(toSee(service));
    context.set('X-Consul-ContentHash', contentHash(service));
    setJsonBody(context, { ...agentService(service, control.self().datacenter), ContentHash: contentHash(service) });
  });
  router.get('/v1/agent/health/service/id/*id', shows, (context) => {
    const id = idIn(context);
    const service = control.service(id);
    if (service === undefined) {
      const nothing = { AggregatedStatus: 'critical', Service: null, Checks: null };
      return answerUnknown(context, `ServiceId ${id} not found`, nothing);
    }
    answerHealth(context, aggregatedStatus(service, control.nodeHealth), healthOf(control, service));
  });
  router.get(
    '/v1/agent/health/service/name/*id',
    reads((context) => [toRead('service', idIn(context))]),
    (context) => {
      const name = idIn(context);
      const found = control.services().filter((it) => it.definition.service === name);
      if (found.length === 0) {
        return answerUnknown(context, `ServiceName ${name} Not Found`, []);
      }
      const health = found.map((service) => healthOf(control, service));
      const isInMaintenance = found.some((each) => aggregatedStatus(each, control.nodeHealth) === 'maintenance');
      const worst = worstStatus(found.map((service) => service.status));
      answerHealth(context, isInMaintenance ? 'maintenance' : worst, health);
    },
  );
}

function toSee({ definition }: LocalService): Need {
  return toRead('service', definition.service);
}

/** These paths are not ids of services, whatever the method. */
const isOtherEndpoint = /^(?:register|(?:deregister|maintenance)\/.*)$/;

/** Undefined ends the maintenance. */
function wantedReason(context: Context): string | undefined {
  const isOn = readSwitch('enable', context.query.enable);
  return isOn ? (first(context.query.reason) ?? '') : undefined;
}

interface ServiceQuery {
  readonly control: AgentControl;
  readonly context: Context;
  readonly id: string;
  readonly hash: string;
  readonly waitMs: number;
}

/**
 * Waits while the client has the latest definition. Otherwise it would get an answer at once and
 * ask again at once.
 */
async function serviceChange({ control, context, id, hash, waitMs }: ServiceQuery): Promise<void> {
  const isKnown = (): boolean => {
    const service = control.service(id);
    return service !== undefined && contentHash(service) === hash;
  };
  await holdRequest(control.polls, context, { key: id, waitMs, isKnown });
}

function healthOf(control: AgentControl, service: LocalService): Record<string, unknown> {
  return serviceHealth(service, control.nodeHealth, control.self());
}

function answerHealth(context: Context, status: AggregatedStatus, detail: object): void {
  context.status = healthHttpStatus(status);
  context.set('X-Consul-Reason', status);
  if (wantsText(context)) context.body = status;
  else setJsonBody(context, detail);
}

function wantsText(context: Context): boolean {
  return context.get('Accept').startsWith('text/plain') || context.query.format === 'text';
}

/** Clients that want JSON get it, as in Consul. */
function answerUnknown(context: Context, message: string, detail: object): void {
  if (wantsText(context)) throw new Refusal(404, message);
  context.status = 404;
  setJsonBody(context, detail);
}
