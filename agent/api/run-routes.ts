// The routes through which `rollcall run` registers a process with the rights of this agent.
// sources/run-source.ts decides what a report does.

import type { Context } from 'koa';
import { reads, writes } from '../../access/acl/route-needs.ts';
import { setJsonBody } from '../../common/port/routes/json-answer.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { ControlOptions } from '../requests/agent-control.ts';
import { callerOf } from '../requests/caller.ts';
import { addressElsewhere } from '../requests/client-place.ts';
import { readJsonBody } from '../requests/json-body.ts';
import { answerDone } from '../requests/text-answers.ts';
import { type AgentFacts, type RunAnswer, runPath } from '../sources/run-messages.ts';

export function addRunRoutes(router: Routes, { bodies, control }: ControlOptions): void {
  const facts = ({ req }: Context): AgentFacts => {
    const { node, address, usesCredentials = false } = control.self();
    const elsewhere = addressElsewhere(req, address);
    return { node, address: elsewhere ?? address, usesCredentials, ...(elsewhere && { isElsewhere: true }) };
  };
  router.get(runPath, reads('nothing'), (context) => {
    setJsonBody(context, facts(context));
  });
  router.put(runPath, writes('per change'), async (context) => {
    await control.runs.announce(await readJsonBody(bodies, context.req), callerOf(context).permit);
    answerDone(context);
  });
  router.put(`${runPath}/:wrapper`, writes('per change'), async (context) => {
    const standing = await control.runs.report(
      context.params.wrapper!,
      await readJsonBody(bodies, context.req),
      callerOf(context).permit,
      addressElsewhere(context.req, control.self().address),
    );
    setJsonBody(context, {
      ...facts(context),
      standing,
      id: control.runs.idOf(context.params.wrapper!),
    } satisfies RunAnswer);
  });
  router.delete(`${runPath}/:wrapper`, writes('per change'), async (context) => {
    await control.runs.end(context.params.wrapper!, { hasFailed: 'failed' in context.query }, callerOf(context).permit);
    answerDone(context);
  });
}
