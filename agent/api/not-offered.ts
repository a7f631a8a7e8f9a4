// Answers requests for what Consul has and this cluster does not: the text names what to use
// instead, because commands such as `consul snapshot save` print it. Lists of such things that
// clients ask for in passing are in empty-lists.ts.

import type { Context, Next } from 'koa';
import { answerText } from './text-answers.ts';

const noMesh = 'Rollcall has no service mesh';
const noLogin = 'Rollcall has no auth methods; create a token instead';
const noGossip = 'agents do not join each other, they only need the cluster';

/** What a path below `/v1/` begins with, and why there is nothing. */
const reasons: ReadonlyMap<string, string> = new Map([
  ['acl/auth-method', noLogin],
  ['acl/binding-rule', noLogin],
  ['acl/login', noLogin],
  ['acl/logout', noLogin],
  ['agent/connect', noMesh],
  ['agent/join', noGossip],
  ['agent/leave', 'to stop an agent, send it SIGTERM, or SIGINT to remove its services as well'],
  ['agent/metrics', 'use /metrics'],
  ['agent/monitor', 'the agent writes its log to standard error'],
  ['config', noMesh],
  ['connect', noMesh],
  ['coordinate', 'Rollcall has no network coordinates'],
  ['discovery-chain', noMesh],
  ['event', 'Rollcall has no events; a key and a watch on it do the same'],
  ['operator', 'use "rollcall member list" and "rollcall endpoint status"'],
  ['peering', noMesh],
  ['snapshot', 'use "rollcall snapshot save" and "rollcall snapshot restore"'],
]);

/** Clients look for exactly this text, and then do without ACLs. */
export const noAcls = 'ACL support disabled';

/** Runs around the routes, and replaces their answer to a path or method that they do not have. */
export async function answerNotOffered(context: Context, next: Next, hasAcls: boolean): Promise<void> {
  await next();
  const { body, method, path, status } = context;
  if (method === 'OPTIONS' || !(status === 405 || (status === 404 && body == null))) return;
  const [, group = '', part = ''] = /^\/v1\/([^/]+)(?:\/([^/]+))?/.exec(path) ?? [];
  if (!hasAcls && (group === 'acl' || (group === 'agent' && part === 'token'))) {
    answerText(context, 401, noAcls);
    return;
  }
  const reason = reasons.get(group) ?? reasons.get(`${group}/${part}`);
  if (reason !== undefined) answerText(context, 404, `no such path: ${path}: ${reason}`);
}
