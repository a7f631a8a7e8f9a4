// `user add|delete|get|list|passwd|grant-role|revoke-role`.

import { printableLine } from '../../common/printable-text.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs } from '../exit-error.ts';
import { askNewPassword, readPassword } from '../secret-prompt.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, noOptions, textFlag } from '../verb.ts';

const interactive = {
  kind: 'boolean',
  default: true,
  section: 'Flags',
  help: 'ask for the password; if false, it is the first word of standard input',
} as const;

const addOptions = {
  interactive,
  'new-user-password': textFlag('', 'PASSWORD', 'the password'),
  'no-password': flag('a user without a password, identified only by the name in its certificate'),
} as const;

interface NewUser {
  readonly name: string;
  readonly password: string;
}

interface PasswordSource {
  readonly interactive: boolean;
  readonly newUserPassword: string;
  readonly noPassword: boolean;
}

/** `NAME`, or `NAME:PASSWORD` if no flag sets the password. */
async function newUserOf(word: string, from: PasswordSource, session: Session): Promise<NewUser> {
  if (from.noPassword) return { name: word, password: '' };
  if (from.newUserPassword !== '') return { name: word, password: from.newUserPassword };
  const colon = word.indexOf(':');
  if (colon < 0) return { name: word, password: await passwordFor(word, from, session) };
  if (colon === 0) throw badArgs('empty user name is not allowed');
  return { name: word.slice(0, colon), password: word.slice(colon + 1) };
}

function passwordFor(user: string, from: Pick<PasswordSource, 'interactive'>, session: Session): Promise<string> {
  return from.interactive ? askNewPassword(session, user) : readPassword(session.input);
}

function onlyWord(args: readonly string[], message: string): string {
  if (args.length !== 1) throw badArgs(message);
  return args[0]!;
}

function twoWords(args: readonly string[], message: string): readonly [string, string] {
  if (args.length !== 2) throw badArgs(message);
  return [args[0]!, args[1]!];
}

export const userAdd = defineVerb({
  name: 'user add',
  usage: '[flags] NAME[:PASSWORD]',
  summary: 'adds a user',
  options: addOptions,
  async run({ args, values, session }) {
    const word = onlyWord(args, 'user add command requires user name as its argument');
    const { name, password } = await newUserOf(word, values, session);
    const options = m.UserAddOptions.create({ noPassword: values.noPassword });
    const response = await askCluster(session, 'userAdd', { name, password, options });
    session.printer.plain({ type: m.AuthUserAddResponse, response, text: `User ${name} created`, fields: 'header' });
    return 0;
  },
});

export const userDelete = defineVerb({
  name: 'user delete',
  usage: 'NAME',
  summary: 'deletes a user',
  options: noOptions,
  async run({ args, session }) {
    const name = onlyWord(args, 'user delete command requires user name as its argument');
    const response = await askCluster(session, 'userDelete', { name });
    session.printer.plain({ type: m.AuthUserDeleteResponse, response, text: `User ${name} deleted`, fields: 'header' });
    return 0;
  },
});

export const userGet = defineVerb({
  name: 'user get',
  usage: '[flags] NAME',
  summary: 'shows a user and its roles',
  options: { detail: flag('also show the permissions of each role') },
  async run({ args, values, session }) {
    const name = onlyWord(args, 'user get command requires user name as its argument');
    const response = await askCluster(session, 'userGet', { name });
    if (!values.detail) {
      const text = `User: ${name}\n${['Roles:', ...response.roles.map(printableLine)].join(' ')}`;
      session.printer.plain({ type: m.AuthUserGetResponse, response, text });
      return 0;
    }
    session.out.write(`User: ${name}\n`);
    for (const role of response.roles) {
      session.out.write('\n');
      session.printer.roleGet(role, await askCluster(session, 'roleGet', { role }));
    }
    return 0;
  },
});

export const userList = defineVerb({
  name: 'user list',
  usage: '',
  summary: 'lists the users',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('user list command requires no arguments');
    const response = await askCluster(session, 'userList');
    session.printer.plain({
      type: m.AuthUserListResponse,
      response,
      text: response.users.map(printableLine).join('\n'),
    });
    return 0;
  },
});

export const userPasswd = defineVerb({
  name: 'user passwd',
  usage: '[flags] NAME',
  summary: 'changes the password of a user',
  options: { interactive },
  async run({ args, values, session }) {
    const name = onlyWord(args, 'user passwd command requires user name as its argument');
    const password = await passwordFor(name, values, session);
    const response = await askCluster(session, 'userChangePassword', { name, password });
    const type = m.AuthUserChangePasswordResponse;
    session.printer.plain({ type, response, text: 'Password updated', fields: 'header' });
    return 0;
  },
});

export const userGrantRole = defineVerb({
  name: 'user grant-role',
  usage: 'NAME ROLE',
  summary: 'grants a role to a user',
  options: noOptions,
  async run({ args, session }) {
    const [user, role] = twoWords(args, 'user grant command requires user name and role name as its argument');
    const response = await askCluster(session, 'userGrantRole', { user, role });
    const text = `Role ${role} is granted to user ${user}`;
    session.printer.plain({ type: m.AuthUserGrantRoleResponse, response, text, fields: 'header' });
    return 0;
  },
});

export const userRevokeRole = defineVerb({
  name: 'user revoke-role',
  usage: 'NAME ROLE',
  summary: 'revokes a role of a user',
  options: noOptions,
  async run({ args, session }) {
    const [name, role] = twoWords(args, 'user revoke-role requires user name and role name as its argument');
    const response = await askCluster(session, 'userRevokeRole', { name, role });
    const text = `Role ${role} is revoked from user ${name}`;
    session.printer.plain({ type: m.AuthUserRevokeRoleResponse, response, text, fields: 'header' });
    return 0;
  },
});
