// `access grant`: gives named roles to a user, which it creates if necessary, or to a link of the dashboard.
// access/etcd-roles/people-roles.ts says what each role allows.

import { namedRole, peopleAccess, permissionsOfRole } from '../../access/etcd-roles/people-roles.ts';
import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import { badArgs } from '../exit-error.ts';
import { joinStore } from '../join/cluster-records.ts';
import { askNewPassword, readPassword } from '../secret-prompt.ts';
import { defineVerb, flag, textFlag, type Verb } from '../verb.ts';
import { isOwnUser } from './credentials.ts';
import { grantToGroup } from './groups.ts';
import { asRoot, checkName, linkOptions, printLink, warnWithoutUsers } from './links.ts';

const rolesMax = 50;

export const accessGrant: Verb = defineVerb({
  name: 'access grant',
  usage: 'NAME ROLE… [--link] | --group GROUP ROLE…',
  summary:
    'gives a person the role viewer, operator, deployer or editor, as a user, by a link to the dashboard, or by a group',
  details: [
    'viewer            sees services, traffic and history, but no keys',
    'operator          also drains, and sets traffic rules',
    'operator:SERVICE  the same, but changes only this service',
    'deployer          an operator who also sets policies and intentions, as "rollcall apply" needs',
    'deployer:SERVICE  the same, but changes only this service',
    "editor:PREFIX     reads and changes Consul's keys with this prefix; 'editor:*' is for all of them",
    'editor:/PREFIX    the same for plain keys, which begin with a slash',
    '',
    'A user keeps the roles that it has. If there is no such user, the command asks for a password, and creates one.',
  ].join('\n'),
  options: {
    link: flag('create no user, but print an address that signs the person in once'),
    group: textFlag('', 'GROUP', 'give the roles to a group of the provider of "rollcall sign-on set"'),
    ...linkOptions,
    'password-stdin': flag('read the password of a new user from standard input'),
  },
  async run({ args, given, session, values }) {
    if (given.has('group')) {
      const unused = ['link', 'password-stdin', ...Object.keys(linkOptions)].find((option) => given.has(option));
      if (unused) throw badArgs(`--${unused} cannot be used with --group`);
      if (args.length === 0) throw badArgs('access grant needs a role, as in "access grant --group shop viewer"');
      return grantToGroup(session, values.group, checkedRoles(args)).then(() => 0);
    }
    const [name = '', ...words] = args;
    const roles = checkedRoles(words);
    if (roles.length === 0) throw badArgs('access grant needs a name and a role, as in "access grant anna viewer"');
    checkName(name, 'NAME');
    const unused = (values.link ? ['password-stdin'] : Object.keys(linkOptions)).find((option) => given.has(option));
    if (unused) throw badArgs(`--${unused} ${values.link ? 'cannot be used with' : 'needs'} --link`);
    if (await asRoot(joinStore(session).rolesOf(agentUser(name))))
      throw badArgs(`a host is called ${name}: choose another name`);
    if (values.link) {
      const mayWrite = roles.some((role) => role !== 'viewer');
      await printLink(session, { name, roles, mayWrite, ttlMs: values.ttl }, values.url);
    } else {
      if (isOwnUser(name)) throw badArgs(`${name} is not the name of a person: Rollcall manages that user itself`);
      if (name.includes(':')) throw badArgs('the name of a user has no colon; give a password with --password-stdin');
      const store = joinStore(session);
      const isNew = (await asRoot(store.rolesOf(name))) === undefined;
      const ask = (): Promise<string> =>
        values.passwordStdin ? readPassword(session.input) : askNewPassword(session, name);
      const password = isNew ? await ask() : undefined;
      if (password === '') throw badArgs('the password is empty');
      if (!isNew && values.passwordStdin) session.out.complain(`${name} exists already, and keeps the password`);
      const foreignPrefixes = foreignLayoutsOf(session.global).map(({ prefix }) => prefix);
      await asRoot(store.grant(peopleAccess(roles, foreignPrefixes, name), password));
      const all = ((await asRoot(store.rolesOf(name))) ?? []).map((role) => namedRole(role) ?? role);
      const text = `${isNew ? 'the new user ' : ''}${name} has these roles: ${all.join(', ')}`;
      session.out.write(`${session.printer.format === 'json' ? JSON.stringify({ name, isNew, roles: all }) : text}\n`);
    }
    await warnWithoutUsers(session);
    return 0;
  },
});

/** Without repetitions. Throws an ExitError. */
export function checkedRoles(words: readonly string[]): string[] {
  if (words.length > rolesMax) throw badArgs(`one command takes at most ${rolesMax} roles`);
  for (const word of words) {
    const parsed = permissionsOfRole(word);
    if ('problem' in parsed) throw badArgs(`${JSON.stringify(word)}: ${parsed.problem}`);
  }
  return [...new Set(words)];
}
