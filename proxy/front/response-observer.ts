// Learns from the responses to unary calls: which revision the client has seen, whether the cluster
// still has the same history, and whether permissions may have changed.

import type { RangeRequest, ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { MethodName } from '../../common/wire/api/generated/service.ts';
import type { SeenRevisions } from './seen-revisions.ts';

/** Calls after which a client may have fewer rights than before. */
const rights: ReadonlySet<MethodName> = new Set<MethodName>([
  'authEnable',
  'authDisable',
  'userDelete',
  'userChangePassword',
  'userRevokeRole',
  'roleDelete',
  'roleRevokePermission',
]);

export interface ResponseObserver {
  readonly seen: SeenRevisions;
  readonly rightsChanged: () => void;
}

/** `seenRevision`: what the client had seen when it made the call. */
export function observeResponse(
  { seen, rightsChanged }: ResponseObserver,
  method: MethodName,
  request: unknown,
  response: unknown,
  client: { readonly peer: string; readonly seenRevision: number },
): void {
  if (rights.has(method)) rightsChanged();
  const { header } = response as { readonly header?: ResponseHeader };
  if (header === undefined || header.revision === 0) return;
  if (header.revision < client.seenRevision && isNewest(method, request)) seen.reset(header);
  seen.note(header);
  seen.saw(client.peer, header.revision);
}

/** Whether the response cannot be older than anything that was acknowledged before the request. */
function isNewest(method: MethodName, request: unknown): boolean {
  if (method === 'range') return !(request as RangeRequest).serializable;
  return method === 'put' || method === 'deleteRange';
}
