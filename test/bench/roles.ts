// Starts the process that a suite measures at the edge: a role of Rollcall, or the program that
// shows its limit. Also the core node behind a role, which is never profiled.

import { DeleteRangeRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { spawnProgram } from '../harness/rollcall.ts';
import { callTimeoutMs, openClient } from './filling.ts';
import { limit, programOf, rollcall } from './products.ts';
import type { Run } from './suite.ts';
import { Target } from './targets.ts';

/** `args` begin with the role, or with the mode of limit-server.ts. Resolves with the process id. */
export async function startRole({ product, cleanup }: Run, args: readonly string[]): Promise<number> {
  const prefix = product === limit ? product.prefix : programOf(product);
  const running = spawnProgram(cleanup, [product.command, ...prefix, ...args]);
  cleanup.teardown(() => running.end(product.closedBy ?? 'SIGKILL'));
  await running.waitFor('ready');
  return running.pid;
}

export interface Core {
  /** The flag that leads a role to it. */
  readonly endpoints: string;
  /** Writes the key of an instance. */
  register(service: string, id: string, instance: object): Promise<unknown>;
  /** Writes the record of a service's traffic rules, or deletes it. */
  setRules(service: string, rules: object | undefined): Promise<unknown>;
}

export async function startCore({ cleanup }: Run): Promise<Core> {
  const { first } = await Target.start(rollcall, 1, cleanup);
  const client = openClient(first.address, cleanup);
  const write = async (path: string, value: object | undefined): Promise<unknown> => {
    const [key, call] = [Buffer.from(`/rollcall/${path}`), { timeoutMs: callTimeoutMs }];
    if (value === undefined) return client.unary(methods.deleteRange, DeleteRangeRequest.create({ key }), call);
    return client.unary(methods.put, PutRequest.create({ key, value: Buffer.from(JSON.stringify(value)) }), call);
  };
  return {
    endpoints: `--endpoints=${first.endpoint}`,
    register: (service, id, instance) => write(`services/${service}/${id}`, instance),
    setRules: (service, rules) => write(`routing/rules/${service}`, rules),
  };
}
