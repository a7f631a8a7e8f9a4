// `dashboard link`, `dashboard sessions` and `dashboard revoke`. ../access/links.ts does their work.

import { ownUserName } from '../../common/host/own-user-name.ts';
import { asRoot, checkName, linkOptions, printLink, readSignIns, signIns } from '../access/links.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { printService } from '../service-output.ts';
import { defineVerb, flag, noOptions, textFlag, type Verb } from '../verb.ts';

export const dashboardLink: Verb = defineVerb({
  name: 'dashboard link',
  usage: '[flags]',
  summary: 'prints an address that signs one person in to the dashboard of the core nodes',
  details:
    'The address works once. Its session may read all keys, except the secrets of joining.\n' +
    'For a link with fewer rights, use "rollcall access grant NAME ROLE --link".',
  options: {
    write: flag('the person may also change keys and drain instances'),
    for: textFlag('', 'NAME', 'who will use it, for the history; default: your own user name'),
    ...linkOptions,
  },
  async run({ args, session, values }) {
    if (args.length > 0) throw badArgs('dashboard link takes no arguments');
    const name = values.for || ownUserName(session.env);
    checkName(name, '--for');
    await printLink(session, { name, mayWrite: values.write, ttlMs: values.ttl }, values.url);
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
    const all = (await readSignIns(session)).map((each) => {
      const { id, name, mayWrite, roles, from, createdMs: created, expiresMs: expires } = each;
      const kind = each.kind === 'link' ? 'unused link' : each.signOn ? 'sign-on' : each.user ? 'password' : 'link';
      return { id, name, kind, mayWrite, roles, from, created, expires };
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
    const all = (await asRoot(store.list())).filter(({ kind }) => kind !== 'code');
    const unknown = args.find((word) => !all.some(({ id, name }) => word === id || word === name));
    if (unknown !== undefined) throw new ExitError(exitCodes.error, `no session or link has the id or name ${unknown}`);
    const chosen = all.filter(({ id, name }) => values.all || args.includes(id) || args.includes(name));
    for (const each of values.all ? (['all'] as const) : chosen) await asRoot(store.end(each));
    for (const { id } of chosen) session.out.write(`revoked ${id}\n`, { revoked: [id] });
    return 0;
  },
});
