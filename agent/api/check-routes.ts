// Consul's endpoints for the checks of this agent: registration, and reports for TTL checks.

import type { Context } from 'koa';
import { toRead } from '../../access/acl/rights.ts';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { type CheckStatus, checkStatuses } from '../../registry/records/instances/instance.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import { requestSource } from '../definitions/consul-registration.ts';
import { FieldReader, formatProblem, shown } from '../definitions/field-reader.ts';
import { Refusal } from '../refusal.ts';
import { type ControlOptions, localState } from '../requests/agent-control.ts';
import { callerOf } from '../requests/caller.ts';
import { agentChecks } from '../requests/consul-shapes.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { chosen, first, idIn } from '../requests/read-query.ts';
import { answerDone } from '../requests/text-answers.ts';
import { checkNeeds } from '../sources/local-needs.ts';

const reportedStatuses: Readonly<Record<string, CheckStatus>> = { pass: 'passing', warn: 'warning', fail: 'critical' };

export function addCheckRoutes(router: Routes, { control, bodies }: ControlOptions): void {
  const { registrations } = control;
  const needs = (context: Context) => checkNeeds(localState(control), idIn(context));
  router.get('/v1/agent/checks', reads('per row'), (context) => {
    const { node } = control.self();
    const checks = [
      ...control.services().flatMap((service) => agentChecks(service, service, node)),
      ...agentChecks(undefined, control.nodeHealth, node),
    ];
    const visible = callerOf(context).visible(context, checks, ({ ServiceName }) =>
      ServiceName ? toRead('service', String(ServiceName)) : toRead('node', node),
    );
    setJsonBody(
      context,
      chosen(
        context.query,
        visible.map((check) => [String(check.CheckID), check]),
      ),
    );
  });
  router.put('/v1/agent/check/register', writes('per change'), async (context) => {
    const body = await readJsonBody(bodies, context.req);
    if (body === undefined) throw new Refusal(400, 'request body: is empty; expected a check');
    await registrations.registerCheck(body, callerOf(context).permit);
    answerDone(context);
  });
  router.put('/v1/agent/check/deregister/{*id}', writes(needs), async (context) => {
    await registrations.deregisterCheck(idIn(context));
    answerDone(context);
  });
  router.put('/v1/agent/check/update/{*id}', writes('per change'), async (context) => {
    const { status, output } = readUpdate(await readJsonBody(bodies, context.req));
    callerOf(context).permit(...needs(context));
    await registrations.report(idIn(context), status, output);
    answerDone(context);
  });
  for (const [verb, status] of Object.entries(reportedStatuses)) {
    router.put(`/v1/agent/check/${verb}/{*id}`, writes(needs), async (context) => {
      await registrations.report(idIn(context), status, first(context.query.note) ?? '');
      answerDone(context);
    });
  }
}

function readUpdate(body: unknown): { readonly status: CheckStatus; readonly output: string } {
  const reader = new FieldReader(requestSource);
  const fields = new ConsulFields(body);
  fields.refuse([], reader, ['Status', 'Output'], []);
  const status = checkStatuses.find((each) => each === fields.get('Status'));
  if (status === undefined) throw new Refusal(400, `request body: Status: expected one of ${checkStatuses.join(', ')}`);
  const output = fields.get('Output') ?? '';
  if (typeof output !== 'string') reader.fail([fields.written('Output')], `expected text, got ${shown(output)}`);
  if (reader.problems.length > 0) throw new Refusal(400, reader.problems.map(formatProblem).join('\n'));
  return { status, output: String(output) };
}
