// Reads the users and roles of a cluster, and carries out the steps of a plan. A password is on
// disk before its user exists, so an interrupted command can be repeated.

import { join } from 'node:path';
import * as m from '../../common/api/generated/messages.ts';
import { newSecret } from '../../common/runtime/random.ts';
import type { AccessStep, ExistingAccess } from '../../registry/access/access-plan.ts';
import { takeStep } from '../../registry/access/change-access.ts';
import type { WantedAccess } from '../../registry/access/wanted-access.ts';
import { orExit } from '../exit-error.ts';
import { textOfFile, writeSecretFile } from '../secret-files.ts';
import type { Session } from '../session.ts';

export async function existingAccess(session: Session, wanted: WantedAccess): Promise<ExistingAccess> {
  const { client } = session;
  const known = await orExit(client.roleList(m.AuthRoleListRequest.create(), session.call()));
  const roles = new Map<string, readonly m.Permission[]>();
  for (const role of known.roles.filter((name) => wanted.roles.has(name))) {
    roles.set(role, (await orExit(client.roleGet(m.AuthRoleGetRequest.create({ role }), session.call()))).perm);
  }
  const { users: names } = await orExit(client.userList(m.AuthUserListRequest.create(), session.call()));
  const users = new Map<string, readonly string[]>();
  for (const { name } of wanted.users.filter((user) => names.includes(user.name))) {
    users.set(name, (await orExit(client.userGet(m.AuthUserGetRequest.create({ name }), session.call()))).roles);
  }
  return { roles, users };
}

/** The file with the password of a user, for --password-file. */
export function passwordFile(directory: string, user: string): string {
  return join(directory, user);
}

export async function carryOut(session: Session, step: AccessStep, directory: string): Promise<void> {
  const password = step.kind === 'add user' ? await passwordIn(passwordFile(directory, step.user), session) : undefined;
  await orExit(takeStep(session.client, step, session.call(), password));
}

/** The first line of the file, which is created if necessary. */
async function passwordIn(path: string, session: Session): Promise<string> {
  const [kept = ''] = ((await textOfFile(path)) ?? '').split(/\r?\n/, 1);
  if (kept !== '') return kept;
  const password = newSecret(session.random);
  await writeSecretFile(path, `${password}\n`);
  return password;
}
