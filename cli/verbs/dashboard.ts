// `dashboard link`, `dashboard sessions` and `dashboard revoke`. The cluster gets only the digest of a link's
// secret; the link itself is printed once.

import { isDenied } from '../../common/client/is-denied.ts';
import { serverFacts } from '../../common/client/server-facts.ts';
import { ownUserName } from '../../common/host/own-user-name.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { MemberListRequest } from '../../common/wire/api/generated/messages.ts';
import { linkPath } from '../../dashboard/messages.ts';
import { SignIns } from '../../dashboard/sign-ins.ts';
import { authorityKey, passwordsKey } from '../../registry/model/key-kinds.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { joinStore } from '../join/cluster-records.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, noOptions, textFlag, type Verb } from '../verb.ts';

const nameCharsMax = 64;

export const dashboardLink: Verb = defineVerb({
  name: 'dashboard link',
  usage: '[flags]',
  summary: 'prints an address that signs one person in to the dashboard of the core nodes',
  details: 'The address works once. Its session may read all keys, except the secrets of joining.',
  options: {
    write: flag('the person may also change keys and drain instances'),
    for: textFlag('', 'NAME', 'who will use it, for the history; default: your own user name'),
    url: textFlag('', 'URL', 'where browsers reach the core nodes; default: the client URL of one of them'),
    ttl: {
      kind: 'duration',
      default: '15m',
      minMs: 1_000,
      maxMs: 7 * 86_400_000,
      section: 'Flags',
      help: 'how long the link is valid',
    },
  },
  async run({ args, session, values }) {
    if (args.length > 0) throw badArgs('dashboard link takes no arguments');
    const name = values.for || ownUserName(session.env);
    if (name.length > nameCharsMax || /\p{C}/u.test(name))
      throw badArgs(`--for: expected at most ${nameCharsMax} printable characters`);
    const page = values.url === '' ? await ownPage(session) : pageAt(values.url);
    const link = { kind: 'link', name, mayWrite: values.write, ttlMs: values.ttl } as const;
    session.out.write(`${page}#${linkPath}${await asRoot(signIns(session).add(link))}\n`);
    const rights = values.write ? 'with the right to make changes' : 'as a reader';
    session.out.complain(`It signs ${name} in once, ${rights}, within ${formatDuration(values.ttl)}.`);
    return 0;
  },
});

export const dashboardSessions: Verb = defineVerb({
  name: 'dashboard sessions',
  usage: '[flags]',
  summary: 'lists who is signed in to the dashboard, and the links that have not been used',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw badArgs('dashboard sessions takes no arguments');
    const all = (await asRoot(signIns(session).list())).map((each) => {
      const { id, name, mayWrite, from, createdMs: created, expiresMs: expires } = each;
      const kind = each.kind === 'link' ? 'unused link' : each.user === undefined ? 'link' : 'password';
      return { id, name, kind, mayWrite, from, created, expires };
    });
    printService(session, {
      header: ['ID', 'NAME', 'KIND', 'RIGHTS', 'FROM', 'SINCE', 'EXPIRES'],
      rows: all.map(({ id, name, kind, mayWrite, from = '-', created, expires }) => [
        id,
        name,
        kind,
        mayWrite ? 'write' : 'read',
        from,
        timeText(created),
        timeText(expires),
      ]),
      json: all,
    });
    return 0;
  },
});

export const dashboardRevoke: Verb = defineVerb({
  name: 'dashboard revoke',
  usage: 'ID… | NAME… | --all',
  summary: 'ends sessions of the dashboard, and makes unused links invalid',
  details: 'A name ends all sessions and links of that person. A user with a password can sign in again.',
  options: { all: flag('end all of them') },
  async run({ args, session, values }) {
    if (values.all === args.length > 0)
      throw badArgs('dashboard revoke needs ids or names of "dashboard sessions", or --all');
    const store = signIns(session);
    const all = await asRoot(store.list());
    const unknown = args.find((word) => !all.some(({ id, name }) => word === id || word === name));
    if (unknown !== undefined) throw new ExitError(exitCodes.error, `no session or link has the id or name ${unknown}`);
    const chosen = all.filter(({ id, name }) => values.all || args.includes(id) || args.includes(name));
    for (const each of values.all ? (['all'] as const) : chosen) await asRoot(store.end(each));
    for (const { id } of chosen) session.out.write(`revoked ${id}\n`);
    return 0;
  },
});

function signIns(session: Session): SignIns {
  return new SignIns({ ...session, service: session.client, call: () => session.call() });
}

function asRoot<T>(work: Promise<T>): Promise<T> {
  return orExit(work).catch((error: Error) => {
    if (!isDenied(error.cause)) throw error;
    throw new ExitError(exitCodes.error, 'permission denied: run this command as root on a core node');
  });
}

/** `https://a.example/rollcall` has the page at `https://a.example/rollcall/ui/`. */
function pageAt(base: string): string {
  const url = URL.canParse(base) ? new URL(base) : undefined;
  if (url === undefined || !['http:', 'https:'].includes(url.protocol) || url.search + url.hash + url.username !== '')
    throw badArgs('--url: expected an address such as https://rollcall.example.com');
  return `${url.origin}${url.pathname.replace(/\/(?:ui\/?)?$/, '')}/ui/`;
}

/** That of the member which this command has reached. Rejects if a browser could not use it. */
async function ownPage(session: Session): Promise<string> {
  const records = await asRoot(joinStore(session).read([authorityKey, passwordsKey]));
  if (records.has(authorityKey) && !records.has(passwordsKey)) {
    const advice = 'run "rollcall auth passwords on", or give --url with an address of --listen-dashboard-urls';
    throw new ExitError(exitCodes.error, `the client port demands a certificate from browsers: ${advice}`);
  }
  const { header, members } = await orExit(session.client.memberList(MemberListRequest.create(), session.call()));
  const url = members.find(({ id }) => id === header?.memberId)?.clientUrls.find((each) => each.startsWith('http'));
  if (url === undefined) throw badArgs('this core node advertises no URL for browsers: give --url');
  const { etcdVersion } = await serverFacts(url, readClientTls(session.global));
  if (etcdVersion === undefined) return pageAt(url);
  throw new ExitError(exitCodes.error, 'etcd has no dashboard: open http://127.0.0.1:8500/ui/ on a host');
}
