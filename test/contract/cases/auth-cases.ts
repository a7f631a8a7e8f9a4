// Auth while it is disabled: users and roles are stored, but clients do not have to authenticate.
// Each case removes what it creates.

import { Permission, PermissionType, UserAddOptions } from '../../../common/wire/api/generated/messages.ts';
import { type Ask, ask, type ContractCase, call, refused } from '../contract-case.ts';
import { bytes } from './requests.ts';

const noUser = 'FAILED_PRECONDITION etcdserver: user name not found';
const noRole = 'FAILED_PRECONDITION etcdserver: role name not found';
const done = { rev: 0 };

const permission = (permType: number, key: string, rangeEnd = ''): Permission =>
  Permission.create({ permType, key: bytes(key), rangeEnd: bytes(rangeEnd) });
const grant = (name: string, perm?: Permission): Ask => ask('roleGrantPermission', { name, perm });
/** Without a password: passwords will come with authentication itself. */
const user = (name: string): Ask => ask('userAdd', { name, options: UserAddOptions.create({ noPassword: true }) });

export const authCases: readonly ContractCase[] = [
  {
    title: 'it can neither be enabled nor used without a root user',
    steps: [
      refused(ask('authEnable'), 'FAILED_PRECONDITION etcdserver: root user does not exist'),
      refused(
        ask('authenticate', { name: 'anna', password: 'x' }),
        'FAILED_PRECONDITION etcdserver: authentication is not enabled',
      ),
      call(ask('authDisable'), done),
    ],
  },
  {
    title: 'nor with a root user without the role root',
    steps: [
      call(user('root'), done),
      refused(ask('authEnable'), 'FAILED_PRECONDITION etcdserver: root user does not have root role'),
      call(ask('userDelete', { name: 'root' }), done),
    ],
  },
  {
    title: 'users are added once, listed in order, and deleted',
    steps: [
      call(user('bert'), done),
      call(user('anna'), done),
      refused(user('anna'), 'FAILED_PRECONDITION etcdserver: user name already exists'),
      refused(user(''), 'INVALID_ARGUMENT etcdserver: user name is empty'),
      call(ask('userList'), { rev: 0, users: ['anna', 'bert'] }),
      call(ask('userGet', { name: 'anna' }), done),
      call(ask('userDelete', { name: 'anna' }), done),
      call(ask('userDelete', { name: 'bert' }), done),
      call(ask('userList'), done),
    ],
  },
  {
    title: 'missing users',
    steps: [
      refused(ask('userGet', { name: 'x' }), noUser),
      refused(ask('userDelete', { name: 'x' }), noUser),
      refused(ask('userChangePassword', { name: 'x', password: 'y' }), noUser),
      refused(ask('userGrantRole', { user: 'x', role: 'y' }), noUser),
      refused(ask('userRevokeRole', { name: 'x', role: 'y' }), noUser),
    ],
  },
  {
    title: 'roles are granted to users and revoked, and removed from them when they are deleted',
    steps: [
      call(user('anna'), done),
      refused(ask('userGrantRole', { user: 'anna', role: 'r' }), noRole),
      call(ask('roleAdd', { name: 'r' }), done),
      call(ask('roleAdd', { name: 'q' }), done),
      refused(
        ask('userRevokeRole', { name: 'anna', role: 'r' }),
        'FAILED_PRECONDITION etcdserver: role is not granted to the user',
      ),
      call(ask('userGrantRole', { user: 'anna', role: 'r' }), done),
      call(ask('userGrantRole', { user: 'anna', role: 'q' }), done),
      call(ask('userGet', { name: 'anna' }), { rev: 0, roles: ['q', 'r'] }),
      call(ask('userRevokeRole', { name: 'anna', role: 'q' }), done),
      call(ask('roleDelete', { role: 'r' }), done),
      call(ask('userGet', { name: 'anna' }), done),
      call(ask('roleDelete', { role: 'q' }), done),
      call(ask('userDelete', { name: 'anna' }), done),
    ],
  },
  {
    title: 'roles are added once, listed in order, and deleted',
    steps: [
      call(ask('roleAdd', { name: 'r' }), done),
      call(ask('roleAdd', { name: 'q' }), done),
      refused(ask('roleAdd', { name: 'r' }), 'FAILED_PRECONDITION etcdserver: role name already exists'),
      refused(ask('roleAdd'), 'INVALID_ARGUMENT etcdserver: role name is empty'),
      call(ask('roleList'), { rev: 0, roles: ['q', 'r'] }),
      call(ask('roleDelete', { role: 'q' }), done),
      call(ask('roleDelete', { role: 'r' }), done),
      refused(ask('roleDelete', { role: 'r' }), noRole),
      refused(ask('roleGet', { role: 'r' }), noRole),
    ],
  },
  {
    title: 'a role has permissions for keys and ranges',
    steps: [
      call(ask('roleAdd', { name: 'r' }), done),
      refused(grant('x', permission(PermissionType.READ, 'a')), noRole),
      call(grant('r', permission(PermissionType.WRITE, 'b', 'c')), done),
      call(grant('r', permission(PermissionType.READ, 'a')), done),
      call(grant('r', permission(PermissionType.READWRITE, 'a')), done),
      call(ask('roleGet', { role: 'r' }), {
        rev: 0,
        perm: [
          { permType: 'READWRITE', key: 'a' },
          { permType: 'WRITE', key: 'b', range_end: 'c' },
        ],
      }),
      refused(
        ask('roleRevokePermission', { role: 'r', key: bytes('b') }),
        'FAILED_PRECONDITION etcdserver: permission is not granted to the role',
      ),
      call(ask('roleRevokePermission', { role: 'r', key: bytes('b'), rangeEnd: bytes('c') }), done),
      call(ask('roleRevokePermission', { role: 'r', key: bytes('a') }), done),
      call(ask('roleGet', { role: 'r' }), done),
      call(ask('roleDelete', { role: 'r' }), done),
    ],
  },
  {
    title: 'the role root has all permissions, whatever is granted to it',
    steps: [
      call(ask('roleAdd', { name: 'root' }), done),
      call(grant('root', permission(PermissionType.READ, 'a')), done),
      call(
        ask('roleGet', { role: 'root' }),
        { rev: 0, perm: [{ permType: 'READWRITE', range_end: '\0' }] },
        {
          older: {
            because: 'etcd 3.4 shows what was granted',
            expected: { rev: 0, perm: [{ key: 'a' }] },
          },
        },
      ),
      call(ask('roleDelete', { role: 'root' }), done),
    ],
  },
  {
    title: 'a grant without a permission is refused',
    steps: [
      call(ask('roleAdd', { name: 'r' }), done),
      refused(grant('r'), 'INVALID_ARGUMENT etcdserver: permission not given'),
      call(ask('roleDelete', { role: 'r' }), done),
    ],
    notIn34: 'etcd 3.4 ends over it',
  },
];
