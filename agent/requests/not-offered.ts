// Answers requests for what Consul has and this cluster does not: the text names what to use
// instead, because commands such as `consul snapshot save` print it. Lists of such things that
// clients ask for in passing are in empty-lists.ts.

import type { Context, Next } from 'koa';
import { answerText } from './text-answers.ts';

const noMesh = 'Rollcall has no service mesh';
const enterprise = 'only the Enterprise edition of Consul has it';
const legacy = 'Rollcall has no legacy ACLs; use /v1/acl/token';
const noGossip = 'agents do not join each other, they only need the cluster';

/** What a path below `/v1/` begins with, and why there is nothing. docs/reference/consul.md names each. */
export const missingRoutes: ReadonlyMap<string, string> = new Map([
  ...['clone', 'create', 'destroy', 'info', 'list', 'rules', 'update'].map((name) => [`acl/${name}`, legacy] as const),
  ['acl/oidc', 'Rollcall has only auth methods of the type "jwt"'],
  ['acl/templated-policies', 'use a policy, or a service or node identity'],
  ['acl/templated-policy', 'use a policy, or a service or node identity'],
  ['agent/connect', noMesh],
  ['agent/host', 'use a monitoring agent for the machine'],
  ['agent/join', noGossip],
  ['agent/metrics/stream', 'ask /v1/agent/metrics repeatedly'],
  ['config', noMesh],
  ['connect', noMesh],
  ['coordinate', 'Rollcall has no network coordinates'],
  ['discovery-chain', noMesh],
  ['exported-services', noMesh],
  ['internal', "these routes are for Consul's own page; use the dashboard at /ui/"],
  ...['namespace', 'namespaces', 'partition', 'partitions'].map((name) => [name, enterprise] as const),
  ...['area', 'audit-hash', 'license', 'segment'].map((name) => [`operator/${name}`, enterprise] as const),
  ['operator/autopilot/configuration', 'core nodes are never removed automatically; use "rollcall member remove"'],
  ['operator/keyring', 'Rollcall has no gossip; use "rollcall cert rotate"'],
  ['operator/raft/peer', 'use "rollcall member remove"'],
  ['operator/raft/transfer-leader', 'use "rollcall move-leader"'],
  ['operator/usage', 'use "rollcall service list"'],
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
  const isBelow = (start: string): boolean => `${path}/`.startsWith(`/v1/${start}/`);
  if (!hasAcls && (isBelow('acl') || isBelow('agent/token'))) {
    answerText(context, 401, noAcls);
    return;
  }
  const [, reason] = [...missingRoutes].find(([start]) => isBelow(start)) ?? [];
  // Clients take 404 for "nothing there", and would not notice that a write was lost.
  const isRead = method === 'GET' || method === 'HEAD';
  if (reason !== undefined) answerText(context, isRead ? 404 : 400, `no such path: ${path}: ${reason}`);
}
