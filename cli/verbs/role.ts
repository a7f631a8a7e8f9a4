// `role add|delete|get|list|grant-permission|revoke-permission`.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { OptionValues } from '../../common/config/option.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import { isOpenEnded } from '../printers/permissions.ts';
import { defineVerb, flag, noOptions } from '../verb.ts';

const rangeOptions = {
  prefix: flag('all keys that begin with KEY'),
  'from-key': flag('all keys from KEY on, in byte order'),
} as const;

const zero = Buffer.of(0);
const empty = Buffer.alloc(0);

function roleNameOf(args: readonly string[], verb: string): string {
  if (args.length !== 1) throw badArgs(`role ${verb} command requires role name as its argument`);
  return args[0]!;
}

/** The range of a permission. Unlike in a `get`, the empty key means the zero byte here. */
function permissionRange(
  [first = '', end]: readonly string[],
  { prefix, fromKey }: OptionValues<typeof rangeOptions>,
): KeyRange {
  if ((first === '' || end === undefined) && prefix && fromKey) {
    throw badArgs('--from-key and --prefix flags are mutually exclusive');
  }
  if (first === '') return { key: zero, rangeEnd: prefix || fromKey ? zero : empty };
  const key = bytesOf(first);
  if (end !== undefined) {
    if (prefix) throw badArgs('unexpected endkey argument with --prefix flag');
    if (fromKey) throw badArgs('unexpected endkey argument with --from-key flag');
    return { key, rangeEnd: bytesOf(end) };
  }
  if (prefix) return prefixRange(key);
  return { key, rangeEnd: fromKey ? zero : empty };
}

export const roleAdd = defineVerb({
  name: 'role add',
  usage: 'ROLE',
  summary: 'adds a role',
  options: noOptions,
  async run({ args, session }) {
    const name = roleNameOf(args, 'add');
    const response = await askCluster(session, 'roleAdd', { name });
    session.printer.plain({ type: m.AuthRoleAddResponse, response, text: `Role ${name} created`, fields: 'header' });
    return 0;
  },
});

export const roleDelete = defineVerb({
  name: 'role delete',
  usage: 'ROLE',
  summary: 'deletes a role',
  options: noOptions,
  async run({ args, session }) {
    const role = roleNameOf(args, 'delete');
    const response = await askCluster(session, 'roleDelete', { role });
    session.printer.plain({ type: m.AuthRoleDeleteResponse, response, text: `Role ${role} deleted`, fields: 'header' });
    return 0;
  },
});

export const roleGet = defineVerb({
  name: 'role get',
  usage: 'ROLE',
  summary: 'shows the permissions of a role',
  options: noOptions,
  async run({ args, session }) {
    const role = roleNameOf(args, 'get');
    session.printer.roleGet(role, await askCluster(session, 'roleGet', { role }));
    return 0;
  },
});

export const roleList = defineVerb({
  name: 'role list',
  usage: '',
  summary: 'lists the roles',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('role list command requires no arguments');
    session.printer.roleList(await askCluster(session, 'roleList'));
    return 0;
  },
});

const permissionTypes: ReadonlyMap<string, number> = new Map(Object.entries(m.PermissionType));

export const roleGrantPermission = defineVerb({
  name: 'role grant-permission',
  usage: '[flags] ROLE read|write|readwrite KEY [RANGE_END]',
  summary: 'allows a role to read or write keys',
  options: rangeOptions,
  async run({ args, values, session }) {
    const [name = '', kind = '', ...keys] = args;
    if (keys.length === 0) {
      throw badArgs('role grant command requires role name, permission type, and key [endkey] as its argument');
    }
    const permType = permissionTypes.get(kind.toUpperCase());
    if (permType === undefined) throw badArgs(`invalid permission type: ${kind}`);
    const perm = m.Permission.create({ permType, ...permissionRange(keys, values) });
    const response = await askCluster(session, 'roleGrantPermission', { name, perm });
    const type = m.AuthRoleGrantPermissionResponse;
    session.printer.plain({ type, response, text: `Role ${name} updated`, fields: 'header' });
    return 0;
  },
});

export const roleRevokePermission = defineVerb({
  name: 'role revoke-permission',
  usage: '[flags] ROLE KEY [RANGE_END]',
  summary: 'revokes a permission of a role',
  options: rangeOptions,
  async run({ args, values, session }) {
    const [role = '', ...keys] = args;
    if (keys.length === 0) {
      throw badArgs('role revoke-permission command requires role name and key [endkey] as its argument');
    }
    const range = permissionRange(keys, values);
    const response = await askCluster(session, 'roleRevokePermission', { role, ...range });
    const text = `Permission of ${rangeText(keys[0]!, range.rangeEnd)} is revoked from role ${role}`;
    session.printer.plain({ type: m.AuthRoleRevokePermissionResponse, response, text, fields: 'header' });
    return 0;
  },
});

function rangeText(key: string, rangeEnd: Buffer): string {
  if (rangeEnd.length === 0) return `key ${key}`;
  return isOpenEnded(rangeEnd) ? `range [${key}, <open ended>` : `range [${key}, ${rangeEnd})`;
}
