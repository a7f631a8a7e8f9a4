// The routes through which `rollcall run` registers a process with the rights of this agent.
// sources/run-source.ts decides what a report does.

import type { Routes } from '../../common/serve/routes.ts';
import type { AgentRoutesOptions } from './agent-routes.ts';
import { readJsonBody } from './json-body.ts';
import { type AgentFacts, type RunAnswer, runPath } from './run-messages.ts';
import { answerDone } from './text-answers.ts';

export function addRunRoutes(router: Routes, { bodies, control }: AgentRoutesOptions): void {
  const facts = (): AgentFacts => {
    const { node, address, usesCredentials = false } = control.self();
    return { node, address, usesCredentials };
  };
  router.get(runPath, 'read', (context) => {
    context.body = facts();
  });
  router.put(`${runPath}/:wrapper`, 'write', async (context) => {
    const standing = await control.runs.report(context.params.wrapper!, await readJsonBody(bodies, context.req));
    context.body = { ...facts(), standing } satisfies RunAnswer;
  });
  router.delete(`${runPath}/:wrapper`, 'write', async (context) => {
    await control.runs.end(context.params.wrapper!);
    answerDone(context);
  });
}
