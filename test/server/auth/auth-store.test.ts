// Users and roles on a whole node: they are part of the replicated state and survive restarts.

import test from 'ava';
import {
  AuthRoleAddRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthStatusRequest,
  AuthUserAddRequest,
  AuthUserGetRequest,
  AuthUserGrantRoleRequest,
  AuthUserListRequest,
  Permission,
  UserAddOptions,
} from '../../../common/wire/api/generated/messages.ts';
import { AuthStore, recordBytesMax } from '../../../server/auth/auth-store.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

const options = UserAddOptions.create({ noPassword: true });

async function fill(node: TestNode): Promise<void> {
  const { service } = node;
  for (const name of ['zoe', 'ärger', 'anna']) {
    await node.answer(() => service.userAdd(AuthUserAddRequest.create({ name, options }), testCall));
  }
  await node.answer(() => service.roleAdd(AuthRoleAddRequest.create({ name: 'reader' }), testCall));
  const perm = Permission.create({ key: Buffer.from('a'), rangeEnd: Buffer.from('b') });
  const grant = AuthRoleGrantPermissionRequest.create({ name: 'reader', perm });
  await node.answer(() => service.roleGrantPermission(grant, testCall));
  const grantRole = AuthUserGrantRoleRequest.create({ user: 'anna', role: 'reader' });
  await node.answer(() => service.userGrantRole(grantRole, testCall));
}

async function facts(node: TestNode) {
  const { service } = node;
  const { users } = await node.answer(() => service.userList(AuthUserListRequest.create(), testCall));
  const anna = AuthUserGetRequest.create({ name: 'anna' });
  const { roles } = await node.answer(() => service.userGet(anna, testCall));
  const reader = AuthRoleGetRequest.create({ role: 'reader' });
  const { perm } = await node.answer(() => service.roleGet(reader, testCall));
  const status = await node.answer(() => service.authStatus(AuthStatusRequest.create(), testCall));
  return {
    users,
    roles,
    perm: perm.map(({ key, rangeEnd, permType }) => `${key} ${rangeEnd} ${permType}`),
    status: [status.enabled, status.authRevision],
  };
}

const expected = { users: ['anna', 'zoe', 'ärger'], roles: ['reader'], perm: ['a b 0'], status: [false, 7] };

for (const [how, lose] of [
  ['a power loss', (node: TestNode) => node.crash()],
  ['the death of the process', (node: TestNode) => node.kill()],
] as const) {
  test(`users, roles, permissions and their revision survive ${how}`, async (t) => {
    const node = await TestNode.open();
    await fill(node);
    t.deepEqual(await facts(node), expected);
    t.is(node.revision, 1);
    lose(node);
    await node.reopen();
    t.deepEqual(await facts(node), expected);
  });
}

test('users, roles, permissions and their revision come back from the store after a restart', async (t) => {
  const node = await TestNode.open();
  await fill(node);
  await node.restart();
  t.deepEqual(await facts(node), expected);
});

test('a role takes permissions up to a size that every member can write and send as one record', async (t) => {
  const node = await TestNode.open();
  const { service } = node;
  await node.answer(() => service.roleAdd(AuthRoleAddRequest.create({ name: 'reader' }), testCall));
  const grant = (first: string): Promise<unknown> => {
    const perm = Permission.create({ key: Buffer.alloc(recordBytesMax / 3, first) });
    return node.answer(() =>
      service.roleGrantPermission(AuthRoleGrantPermissionRequest.create({ name: 'reader', perm }), testCall),
    );
  };
  await grant('a');
  await grant('b');
  await t.throwsAsync(grant('c'), { message: 'etcdserver: request is too large' });
  // Existing permissions can still be granted again.
  await grant('b');
  t.is(node.failure, undefined);
});

test('a host that joins writes its role once, and leaves the ranges of other users as they are', (t) => {
  const rows: Buffer[] = [];
  const store = new AuthStore({ put: (_: Buffer, value: Buffer) => rows.push(value), delete() {} } as never);
  const grant = (name: string, key: string) =>
    store.grantPermission({ name, perm: Permission.create({ key: Buffer.from(key) }) });
  for (const name of ['old', 'new']) {
    store.addRole(name);
    store.addUser(AuthUserAddRequest.create({ name }));
    store.grantRole({ user: name, role: name });
  }
  const before = store.rangesOf('old');
  t.false(store.rangesOf('new')!.read.has('service-7'));
  for (let service = 0; service < 40; service++) grant('new', `service-${service}`);
  store.persistRoles();
  t.is(rows.filter((row) => row.includes('service-0')).length, 1);
  t.is(store.rangesOf('old'), before);
  t.true(store.rangesOf('new')!.read.has('service-7'));
  t.is(store.user('new').name.buffer.byteLength, 3, 'it keeps no pool alive');
  store.deleteRole('new');
  t.false(store.rangesOf('new')!.read.has('service-7'));
});
