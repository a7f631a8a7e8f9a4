// Users on a test node: creates them, enables authentication, and makes calls as one of them.

import type { Call } from '../../../common/wire/api/call.ts';
import {
  AuthEnableRequest,
  AuthenticateRequest,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  Permission,
  PermissionType,
} from '../../../common/wire/api/generated/messages.ts';
import { type TestNode, testCall } from '../../harness/test-node.ts';

/** `key`, or `key` and `end`. */
export type Grant = readonly [type: keyof typeof PermissionType, key: string, end?: string];

/**
 * Creates the user, and a role of the same name with these permissions. Its password is its name.
 */
export async function addUser(node: TestNode, name: string, grants: readonly Grant[], call = testCall): Promise<void> {
  const { service } = node;
  await node.answer(() => service.userAdd(AuthUserAddRequest.create({ name, password: name }), call));
  await node.answer(() => service.roleAdd(AuthRoleAddRequest.create({ name }), call));
  for (const [type, key, end = ''] of grants) {
    const perm = Permission.create({
      permType: PermissionType[type],
      key: Buffer.from(key),
      rangeEnd: Buffer.from(end),
    });
    await node.answer(() => service.roleGrantPermission(AuthRoleGrantPermissionRequest.create({ name, perm }), call));
  }
  await node.answer(() => service.userGrantRole(AuthUserGrantRoleRequest.create({ user: name, role: name }), call));
}

/** Enables authentication, and returns calls as root. */
export async function enableAuth(node: TestNode): Promise<Call> {
  await addUser(node, 'root', []);
  await node.answer(() => node.service.authEnable(AuthEnableRequest.create(), testCall));
  return callAs(node, 'root');
}

/** A call with the token of the user. */
export async function callAs(node: TestNode, name: string, password = name): Promise<Call> {
  const request = AuthenticateRequest.create({ name, password });
  const { token } = await node.answer(() => node.service.authenticate(request, testCall));
  return withToken(token);
}

export function withToken(token: string): Call {
  return { ...testCall, metadata: new Map([['token', token]]) };
}
