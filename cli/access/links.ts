// Creates the links that sign people in to the dashboard, and reads who is signed in. The cluster gets only the
// digest of a link's secret; the link itself is printed once.

import { namedRole } from '../../access/etcd-roles/people-roles.ts';
import { rootName } from '../../access/etcd-roles/wanted-access.ts';
import { linkPath } from '../../access/login/sign-in-link.ts';
import { type NewSignIn, type SignIn, SignIns } from '../../access/login/sign-ins.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { serverFacts } from '../../common/client/server-facts.ts';
import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { AuthStatusRequest, type Member, PermissionType } from '../../common/wire/api/generated/messages.ts';
import { authorityRecord, passwordsRecord } from '../../registry/records/access/join-records.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { joinStore } from '../join/cluster-records.ts';
import type { Session } from '../session.ts';
import { durationFlag, textFlag } from '../verb.ts';

const nameCharsMax = 64;

export const linkOptions = {
  url: textFlag('', 'URL', 'where browsers reach the core nodes; default: the client URL of one of them'),
  ttl: durationFlag('15m', 'how long the link is valid', { minMs: 1_000, maxMs: 7 * 86_400_000 }),
} as const;

/** `argument` is how the command has got the name. */
export function checkName(name: string, argument: string): void {
  if (name === '' || name.length > nameCharsMax || /\p{C}/u.test(name))
    throw badArgs(`${argument}: expected at most ${nameCharsMax} printable characters`);
}

export async function printLink(session: Session, link: Omit<NewSignIn, 'kind'>, url: string): Promise<void> {
  const { mayWrite, name, roles, ttlMs } = link;
  const page = url === '' ? (await corePages(session))[0] : pageAt(url);
  const address = `${page}#${linkPath}${await asRoot(signIns(session).add({ ...link, kind: 'link' }))}`;
  session.out.write(`${address}\n`, { url: address, name, mayWrite, roles, ttlMs });
  if (session.printer.format === 'json') return;
  const rights = roles ? `as ${roles.join(' and ')}` : mayWrite ? 'with the right to make changes' : 'as a reader';
  session.out.complain(`It signs ${name} in once, ${rights}, within ${formatDuration(ttlMs)}.`);
}

/** The session of a user has the roles that the user has now, and has ended if the user is deleted. */
export async function readSignIns(session: Session): Promise<SignIn[]> {
  const all = (await asRoot(signIns(session).list())).filter(({ kind }) => kind !== 'code');
  const users = new Map<string, Pick<SignIn, 'mayWrite' | 'roles'> | undefined>();
  for (const { user } of all)
    if (user && !users.has(user.name)) users.set(user.name, await asRoot(rightsOf(session, user.name)));
  return all.flatMap((each) => {
    const rights = each.user === undefined ? each : users.get(each.user.name);
    return rights === undefined ? [] : { ...each, ...rights };
  });
}

async function rightsOf(session: Session, user: string): Promise<Pick<SignIn, 'mayWrite' | 'roles'> | undefined> {
  const store = joinStore(session);
  const roles = await store.rolesOf(user);
  if (roles === undefined) return undefined;
  const permissions = (await Promise.all(roles.map((role) => store.permissionsOf(role)))).flatMap((it) => it ?? []);
  const writes = permissions.some(
    ({ key, permType }) => permType !== PermissionType.READ && key.toString() !== subscriptionRecords.prefix,
  );
  return { mayWrite: writes || roles.includes(rootName), roles: roles.map((role) => namedRole(role) ?? role) };
}

export function signIns(session: Session): SignIns {
  return new SignIns({ ...session, service: session.client, call: () => session.call() });
}

/** Makes a change that takes rights away, and ends the sessions that have them: also those that begin meanwhile. */
export async function endingSessions<T>(
  session: Session,
  isAffected: (signIn: SignIn) => boolean,
  change: () => Promise<T>,
): Promise<T> {
  const end = async (): Promise<void> => {
    for (const each of (await asRoot(signIns(session).list())).filter(isAffected)) {
      await asRoot(signIns(session).end(each));
      const text = printableLine(`ended the session ${each.id} (${each.name})`);
      session.out.write(`${text}\n`, { ended: [{ kind: each.kind, id: each.id }] });
    }
  };
  await end();
  const result = await change();
  await end();
  return result;
}

export async function warnWithoutUsers(session: Session): Promise<void> {
  const { enabled } = await asRoot(session.client.authStatus(AuthStatusRequest.create(), session.call()));
  if (!enabled)
    session.out.complain('Warning: authentication is off, so every client of the cluster may do everything');
}

export function asRoot<T>(work: T | Promise<T>): Promise<T> {
  return orExit(work).catch((error: Error) => {
    if (!isDenied(error.cause)) throw error;
    throw new ExitError(exitCodes.error, 'permission denied: run this command as root on a core node');
  });
}

/** `https://a.example/rollcall` has the page at `https://a.example/rollcall/ui/`. */
export function pageAt(base: string): string {
  const url = URL.canParse(base) ? new URL(base) : undefined;
  if (url === undefined || !['http:', 'https:'].includes(url.protocol) || url.search + url.hash + url.username !== '')
    throw badArgs('--url: expected an address such as https://rollcall.example.com');
  return `${url.origin}${url.pathname.replace(/\/(?:ui\/?)?$/, '')}/ui/`;
}

/** One for each member, beginning with the one that this command has reached. Rejects if a browser could not use them. */
export async function corePages(session: Session): Promise<string[]> {
  const records = await asRoot(joinStore(session).read([authorityRecord.key(), passwordsRecord.key()]));
  if (records.has(authorityRecord.key()) && !records.has(passwordsRecord.key())) {
    const advice = 'run "rollcall auth passwords on", or give --url with an address of --listen-dashboard-urls';
    throw new ExitError(exitCodes.error, `the client port demands a certificate from browsers: ${advice}`);
  }
  const { header, members } = await askCluster(session, 'memberList');
  const urlOf = (member?: Member): string | undefined => member?.clientUrls.find((each) => each.startsWith('http'));
  const url = urlOf(members.find(({ id }) => id === header?.memberId));
  if (url === undefined) throw badArgs('this core node advertises no URL for browsers: give --url');
  const { etcdVersion } = await serverFacts(url, readClientTls(session.global));
  if (etcdVersion === undefined) return [...new Set([url, ...members.flatMap((it) => urlOf(it) ?? [])])].map(pageAt);
  throw new ExitError(exitCodes.error, 'etcd has no dashboard: open http://127.0.0.1:8500/ui/ on a host');
}
