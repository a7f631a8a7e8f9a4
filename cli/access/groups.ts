// `access grant --group` and `access revoke --group`: the roles that the groups of the provider give.

import type { SignIn } from '../../access/login/sign-ins.ts';
import { printableLine } from '../../common/printable-text.ts';
import { groupRecords, signOnRecord } from '../../registry/records/access/sign-in-records.ts';
import { storeOf } from '../cluster-call.ts';
import { badArgs, failure } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { asRoot, endingSessions } from './links.ts';

/** Each sign-in reads them all. */
const groupsMax = 1_000;
const groupCharsMax = 256;

export async function grantToGroup(session: Session, group: string, roles: readonly string[]): Promise<void> {
  if (group === '' || group.length > groupCharsMax || /\p{C}/u.test(group))
    throw badArgs(`--group: expected 1 to ${groupCharsMax} printable characters`);
  const store = storeOf(session);
  const known = await asRoot(groupRecords.revisions(store));
  if (known.size >= groupsMax && !known.has(group)) throw failure(`at most ${groupsMax} groups can have roles`);
  const { after } = await asRoot(
    groupRecords.update(store, group, (stored) => ({
      roles: [...new Set([...(stored?.record.roles ?? []), ...roles])],
    })),
  );
  const text = `from their next sign-in, the people of the group ${group} have these roles: ${after!.roles.join(', ')}`;
  session.out.write(`${text}\n`, { group, roles: after!.roles });
  if ((await asRoot(signOnRecord.get(store))) === undefined)
    session.out.complain('Warning: this cluster has no single sign-on; "rollcall sign-on set" names a provider');
}

/** Without `roles`, it takes all of them. */
export async function revokeFromGroup(session: Session, group: string, roles: readonly string[]): Promise<void> {
  const store = storeOf(session);
  const held = (await asRoot(groupRecords.get(store, group)))?.record.roles ?? [];
  const lacking = roles.find((role) => !held.includes(role));
  if (held.length === 0 || lacking !== undefined) {
    const problem = held.length === 0 ? 'has no role' : `does not have the role ${lacking}`;
    throw failure(printableLine(`the group ${group} ${problem}; "rollcall access list" shows the roles`));
  }
  const isOfGroup = ({ signOn }: SignIn): boolean => signOn?.groups.includes(group) === true;
  const change = (): Promise<unknown> =>
    groupRecords.update(store, group, (stored) => {
      const left = roles.length === 0 ? [] : (stored?.record.roles ?? []).filter((role) => !roles.includes(role));
      return { roles: left.length === 0 ? undefined : left };
    });
  await endingSessions(session, isOfGroup, () => asRoot(change()));
  for (const role of roles.length === 0 ? held : roles)
    session.out.write(`ended the role ${role}\n`, { ended: [{ kind: 'role', id: role }] });
}
