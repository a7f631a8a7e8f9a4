// `access revoke`: ends all access of a person or a machine, or takes named roles away. It succeeds only if
// nothing of that is left, and otherwise names the commands that end the rest.

import { storedRole } from '../../access/etcd-roles/people-roles.ts';
import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import type { SignIn } from '../../access/login/sign-ins.ts';
import { printableLine } from '../../common/printable-text.ts';
import { AuthUserRevokeRoleRequest } from '../../common/wire/api/generated/messages.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { joinStore } from '../join/cluster-records.ts';
import type { Session } from '../session.ts';
import { defineVerb, textFlag, type Verb } from '../verb.ts';
import { type Credential, readCredentials } from './credentials.ts';
import { checkedRoles } from './grant.ts';
import { revokeFromGroup } from './groups.ts';
import { asRoot, readSignIns, signIns } from './links.ts';

export const accessRevoke: Verb = defineVerb({
  name: 'access revoke',
  usage: 'NAME [ROLE…] | --group GROUP [ROLE…]',
  summary: 'ends all access of a person or a machine, or only these roles',
  details:
    'It ends what "rollcall access list NAME" shows. If others may depend on a credential, as on a join token, it names\n' +
    'the command that ends that one, and exits with 1. NAME can also be the id of an ACL token.',
  options: { group: textFlag('', 'GROUP', 'take the roles from a group of the provider, and end its sessions') },
  async run({ args, given, session, values }) {
    if (given.has('group')) return revokeFromGroup(session, values.group, checkedRoles(args)).then(() => 0);
    const [name, ...roles] = args;
    if (!name) throw badArgs('access revoke needs the name of a person or a machine');
    return roles.length === 0 ? endAll(session, name) : endRoles(session, name, checkedRoles(roles));
  },
});

async function endAll(session: Session, name: string): Promise<number> {
  const all = await readCredentials(session, name);
  // A person of the provider may have taken the name of somebody else.
  const signedOn = all.filter(({ subject }) => subject !== undefined);
  const found = signedOn.length > 0 ? signedOn : all;
  if (found.length === 0) {
    const advice = 'a sync is called NAME.sync, and "consul acl token delete" on its host ends the token of a login';
    throw refusal(`the cluster knows no credential of ${name}; see "rollcall access list"; ${advice}`);
  }
  const isPerson = found.some(({ id, kind }) => kind === 'link' || kind === 'session' || id === name);
  if (isPerson && found.some(({ id }) => id === agentUser(name))) {
    throw refusal(
      `a person and a host have the name ${name}: use "user delete" and "dashboard revoke", or "node forget"`,
    );
  }
  const seen = new Set<string>();
  let isComplete = true;
  const endEach = async (credentials: readonly Credential[]): Promise<void> => {
    for (const { end, holder, id, kind } of credentials.filter((each) => !seen.has(each.id))) {
      const what = printableLine(`${kind} ${id}${holder === name || holder === '' ? '' : ` (${holder})`}`);
      seen.add(id);
      isComplete &&= typeof end !== 'string';
      if (typeof end === 'string')
        session.out.complain(`Others may depend on the ${what}, so it stays; "${end}" ends it`);
      else await end().then(() => session.out.write(`ended the ${what}\n`, { ended: [{ kind, id }] }));
    }
  };
  await endEach(found);
  // A link may have become a session meanwhile.
  if (found.some(({ kind }) => kind === 'link')) await endEach(await readCredentials(session, name));
  if (signedOn.length > 0) session.out.complain(`${name} can sign in again, unless the provider prevents that.`);
  if (found.length < all.length)
    throw refusal(
      `${name} has further credentials, which may be somebody else's: "rollcall access list" shows them, and this command ends them if you repeat it`,
    );
  return isComplete ? 0 : exitCodes.error;
}

/** The roles of a link cannot change, so it ends as a whole. */
async function endRoles(session: Session, name: string, roles: readonly string[]): Promise<number> {
  const ofUser = (await asRoot(joinStore(session).rolesOf(name))) ?? [];
  const readLinks = async (): Promise<SignIn[]> =>
    (await readSignIns(session)).filter(
      (it) => it.name === name && !it.user && it.roles?.some((role) => roles.includes(role)),
    );
  const links = await readLinks();
  const lacking = roles.find(
    (role) => !ofUser.includes(storedRole(role)) && !links.some((it) => it.roles!.includes(role)),
  );
  if (lacking) throw refusal(`${name} does not have the role ${lacking}; "rollcall access list" shows the roles`);
  for (const role of roles.filter((each) => ofUser.includes(storedRole(each)))) {
    const request = AuthUserRevokeRoleRequest.create({ name, role: storedRole(role) });
    await asRoot(session.client.userRevokeRole(request, session.call()));
    session.out.write(`ended the role ${role}\n`, { ended: [{ kind: 'role', id: role }] });
  }
  // The second list has the links that became sessions meanwhile.
  for (const read of [async () => links, readLinks]) {
    for (const link of await read()) {
      await asRoot(signIns(session).end(link));
      session.out.write(`ended the ${link.kind} ${link.id}\n`, { ended: [{ kind: link.kind, id: link.id }] });
    }
  }
  return 0;
}

function refusal(message: string): ExitError {
  return new ExitError(exitCodes.error, printableLine(message));
}
