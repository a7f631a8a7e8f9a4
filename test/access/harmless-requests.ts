// A request for each call that gets past the checks of its form, so that the answer depends on who
// asks. No request waits for another client. Those that succeed disturb none of the others.

import * as m from '../../common/wire/api/generated/messages.ts';
import { type MethodName, methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';

const bytes = (text: string): Buffer => Buffer.from(text);

/** The user `alice` may read and write everything below `app/`. */
export const key = bytes('app/a');
/** Someone leads this election. */
export const election = bytes('app/elected');
const electedKey = m.LeaderKey.create({ name: election, key: bytes('app/elected/9'), rev: 1, lease: 9n });

let names = 0;
/** Locks and campaigns wait for their name. */
const unusedName = (): Buffer => bytes(`app/name-${++names}`);

/** A proxy answers such reads from its memory. */
export const serializableRange: Method = { ...(methods.range as unknown as Method), name: 'serializable range' };

/** By the name of the method. Missing: an empty request. */
const requests: Partial<Record<MethodName | 'serializable range', () => object>> = {
  range: () => ({ key }),
  'serializable range': () => ({ key, serializable: true }),
  rangeStream: () => ({ key }),
  put: () => ({ key }),
  deleteRange: () => ({ key: bytes('app/other') }),
  txn: () => ({ compare: [m.Compare.create({ key })] }),
  compact: () => ({ revision: 1 }),
  watch: () => ({ createRequest: m.WatchCreateRequest.create({ key }) }),
  leaseGrant: () => ({ ttl: 100 }),
  leaseRevoke: () => ({ id: 8n }),
  leaseKeepAlive: () => ({ id: 7n }),
  leaseTimeToLive: () => ({ id: 7n, keys: true }),
  memberAdd: () => ({ peerUrls: ['http://127.0.0.1:2380'], isLearner: true }),
  memberRemove: () => ({ id: 1n }),
  memberUpdate: () => ({ id: 1n, peerUrls: ['http://127.0.0.1:1'] }),
  memberPromote: () => ({ id: 1n }),
  moveLeader: () => ({ targetId: 1n }),
  alarm: () => ({ action: m.AlarmRequestAlarmAction.DEACTIVATE, alarm: m.AlarmType.NOSPACE }),
  authenticate: () => ({ name: 'alice', password: 'alice' }),
  userAdd: () => ({ name: 'alice', password: 'x' }),
  userGet: () => ({ name: 'alice' }),
  userDelete: () => ({ name: 'nobody' }),
  userChangePassword: () => ({ name: 'nobody', password: 'x' }),
  userGrantRole: () => ({ user: 'nobody', role: 'app' }),
  userRevokeRole: () => ({ name: 'nobody', role: 'app' }),
  roleAdd: () => ({ name: 'app' }),
  roleGet: () => ({ role: 'app' }),
  roleDelete: () => ({ role: 'nothing' }),
  roleGrantPermission: () => ({ name: 'nothing', perm: m.Permission.create({ key }) }),
  roleRevokePermission: () => ({ role: 'nothing', key }),
  lock: () => ({ name: unusedName(), lease: 7n }),
  unlock: () => ({ key: bytes('app/other') }),
  campaign: () => ({ name: unusedName(), lease: 7n, value: key }),
  proclaim: () => ({ leader: electedKey, value: key }),
  resign: () => ({ leader: electedKey }),
  leader: () => ({ name: election }),
  observe: () => ({ name: election }),
};

export function harmlessRequest({ name }: Pick<Method, 'name'>): object {
  return requests[name as MethodName]?.() ?? {};
}
