// Finds the credentials that a cluster knows, says whose each one is, and how it ends. `access list` and
// `access revoke` both read this, so the second ends exactly what the first shows.

import { anonymousToken } from '../../access/acl/acl-records.ts';
import { namedRole } from '../../access/etcd-roles/people-roles.ts';
import { agentUser, rootName } from '../../access/etcd-roles/wanted-access.ts';
import { stillInUse } from '../../access/identity/hand-made.ts';
import { KnownRecords } from '../../access/identity/known-records.ts';
import { loginUserOf } from '../../access/sign-on/login-user.ts';
import { tokenState } from '../../access/trust/join-records.ts';
import { shellWord } from '../../common/shell-word.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { type HostPermissions, handMadeRecord } from '../../registry/records/access/join-records.ts';
import { groupRecords } from '../../registry/records/access/sign-in-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { changeAcls, readTable } from '../acl/cluster-acls.ts';
import { linkNames, linksText } from '../acl/token-links.ts';
import { storeOf } from '../cluster-call.ts';
import { joinStore, readMembers } from '../join/cluster-records.ts';
import { forget } from '../node/node-forget.ts';
import { readRows } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';
import { asRoot, readSignIns, signIns } from './links.ts';

export interface Credential {
  /** A person or a machine. Empty if the cluster does not know who has it. */
  readonly holder: string;
  readonly kind:
    | 'user'
    | 'certificate'
    | 'link'
    | 'session'
    | 'sign-on'
    | 'login'
    | 'group'
    | 'ACL token'
    | 'host'
    | 'sync'
    | 'datacenter'
    | 'core node'
    | 'join token';
  readonly id: string;
  readonly rights: readonly string[];
  /** The provider's `sub`, if it comes from a single sign-on. The person may have chosen `holder`. */
  readonly subject?: string | undefined;
  /** Wall-clock ms. Undefined for never. */
  readonly expires?: number | undefined;
  /** Ends it. If others may depend on it, this is instead the command that does. */
  readonly end: (() => Promise<unknown>) | string;
}

export function isOwnUser(name: string): boolean {
  return name === rootName || name.startsWith('rollcall-');
}

/** Those of one holder, or all. A user comes before its sessions, so it cannot begin another while they end. */
export async function readCredentials(session: Session, name?: string): Promise<Credential[]> {
  const { users } = await asRoot(session.client.userList(m.AuthUserListRequest.create(), session.call()));
  const records = new KnownRecords((await readRows(session, joinPrefix)).rows);
  const found: Credential[] = [];
  for (const user of users.filter((each) => loginUserOf(each) === undefined)) {
    const holder = user.startsWith(agentUser('')) ? user.slice(agentUser('').length) : user;
    const isJoined = holder !== user && records.hosts.has(holder);
    if (!isJoined && holder === (name ?? holder)) found.push(await ofUser(session, { holder, user }));
  }
  const others = [
    ...(await ofSignIns(session, users)),
    ...(await ofGroups(session)),
    ...(await ofMachines(session, records, name)),
  ];
  const handMade = (await handMadeRecord.get(storeOf(session)))?.record.certificates ?? [];
  const used = records.authority ? stillInUse(handMade, records.authority, session.clock.wallMs()) : [];
  for (const { endMs: expires, name: user, serial: id } of used) {
    const owner = found.find((each) => each.id === user);
    // It ends with its user.
    const end = typeof owner?.end === 'string' ? 'rollcall cert rotate' : async (): Promise<void> => {};
    if (owner) found.push({ ...owner, kind: 'certificate', id, expires, end });
  }
  // A person of the provider may have had another name, or another spelling.
  const subjects = others.flatMap(
    ({ holder, subject }) => (holder.toLowerCase() === name?.toLowerCase() && subject) || [],
  );
  const own = others.filter(({ holder, subject = '' }) => holder === (name ?? holder) || subjects.includes(subject));
  return [...found, ...own, ...(await ofTokens(session, name))];
}

async function ofUser(session: Session, { holder, user }: Record<'holder' | 'user', string>): Promise<Credential> {
  const rights = ((await asRoot(joinStore(session).rolesOf(user))) ?? []).map((role) => namedRole(role) ?? role);
  const end = (): Promise<unknown> =>
    asRoot(session.client.userDelete(m.AuthUserDeleteRequest.create({ name: user }), session.call()));
  return { holder, kind: 'user', id: user, rights, end: isOwnUser(holder) ? `rollcall user passwd ${user}` : end };
}

/** The core nodes would end the logins of a session too, but only a moment after this command. */
async function ofSignIns(session: Session, users: readonly string[]): Promise<Credential[]> {
  const logins = users.flatMap((user) => loginUserOf(user) ?? []);
  const deletion = (name: string) => (): Promise<unknown> =>
    asRoot(
      unless(['userNotFound'], () =>
        session.client.userDelete(m.AuthUserDeleteRequest.create({ name }), session.call()),
      ),
    );
  return (await readSignIns(session)).flatMap((each): Credential[] => {
    const {
      expiresMs: expires,
      id,
      kind,
      mayWrite,
      name: holder,
      roles: rights = [mayWrite ? 'write' : 'read'],
    } = each;
    const shared = { holder, rights, expires, subject: each.signOn?.subject };
    const own = logins.filter((login) => login.session === id);
    const end = (): Promise<void> => asRoot(signIns(session).end(each));
    return [
      { ...shared, kind: kind === 'link' ? kind : each.signOn ? 'sign-on' : 'session', id, end },
      ...own.map(({ name }) => ({ ...shared, kind: 'login', id: name, end: deletion(name) }) as const),
    ];
  });
}

async function ofGroups(session: Session): Promise<Credential[]> {
  return (await asRoot(groupRecords.list(storeOf(session)))).map(({ name, record }) => {
    const end = `rollcall access revoke --group ${shellWord(name)}`;
    return { holder: name, kind: 'group', id: name, rights: record.roles, end };
  });
}

async function ofMachines(session: Session, records: KnownRecords, name: string | undefined): Promise<Credential[]> {
  const members = new Set((await readMembers(session)).map(({ id }) => id.toString(16)));
  const found: Credential[] = [];
  for (const [holder, host] of records.hosts) {
    const rights =
      host.delegate === undefined ? [...new Set([host, host.granted ?? host].flatMap(rightsText))] : ['read'];
    // The token of a sync decides about its access.
    const end = isSyncNode(holder) ? `rollcall join-token revoke ${host.tokenId}` : () => forget(session, holder);
    found.push({
      holder,
      kind: isSyncNode(holder) ? 'sync' : host.delegate === undefined ? 'host' : 'datacenter',
      id: agentUser(holder),
      rights,
      end,
    });
  }
  for (const [holder, { memberId: id }] of records.cores) {
    if (members.has(id))
      found.push({ holder, kind: 'core node', id, rights: [rootName], end: `rollcall member remove ${id}` });
  }
  for (const [id, token] of records.tokens) {
    if (tokenState(token, session.clock.wallMs()) !== 'valid') continue;
    const holder = name !== undefined && records.hosts.get(name)?.tokenId === id ? name : '';
    const rights = token.kind === 'core' ? [rootName] : token.isReader ? ['read'] : rightsText(token);
    found.push({
      holder,
      kind: 'join token',
      id,
      rights,
      expires: token.expiresMs,
      end: `rollcall join-token revoke ${id}`,
    });
  }
  return found;
}

function rightsText(rights: HostPermissions): string[] {
  const shared = (['kv', 'acl', 'queries'] as const).filter((right) => rights[right]);
  return [...rights.services.map((service) => `service:${service}`), ...shared];
}

/**
 * A token belongs to the one whose name is its description, or its only node identity. If it only mentions the
 * name, an operator must decide.
 */
async function ofTokens(session: Session, name: string | undefined): Promise<Credential[]> {
  const table = await readTable(session);
  const words = (text: string): string =>
    ` ${text
      .toLowerCase()
      .split(/[^\p{L}\p{N}_-]+/u)
      .join(' ')} `;
  return table.all('tokens').flatMap((token): Credential[] => {
    const { description, expiresMs: expires, id, nodeIdentities } = token;
    const nodes = [...new Set(nodeIdentities.map((identity) => identity.name))];
    const holder = nodes.length === 1 && description !== name ? nodes[0]! : description;
    const isMeant = name === undefined || [id, ...nodes].includes(name) || words(description).includes(words(name));
    if (!isMeant || id === anonymousToken.id || table.isDead(token, session.clock.wallMs())) return [];
    const remove = (): Promise<unknown> =>
      changeAcls(session, () => ({ batches: [[{ list: 'tokens', remove: id }] as const] }));
    const rights = linksText(linkNames(table, token)).split(',').filter(Boolean);
    return [
      {
        holder,
        kind: 'ACL token',
        id,
        rights,
        expires,
        end: holder === name || id === name ? remove : `rollcall access revoke ${id}`,
      },
    ];
  });
}
