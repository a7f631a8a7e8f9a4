// `sign-on set`, `sign-on show` and `sign-on remove`: the OpenID Connect provider of the dashboard.

import { messageOf } from '../../common/runtime/error-text.ts';
import { pemBlocks } from '../../common/x509/pem-blocks.ts';
import {
  groupRecords,
  isProtectedUrl,
  type SignOnRecord,
  signOnRecord,
} from '../../registry/records/access/sign-in-records.ts';
import { storeOf } from '../cluster-call.ts';
import { badArgs, failure } from '../exit-error.ts';
import { printService } from '../service-output.ts';
import { textOfFile } from '../settings/secret-files.ts';
import { defineVerb, listFlag, noOptions, textFlag } from '../verb.ts';
import { asRoot, corePages, endingSessions, pageAt, warnWithoutUsers } from './links.ts';

export const signOnSet = defineVerb({
  name: 'sign-on set',
  usage: '--issuer URL --client-id ID --client-secret-file FILE [--url URL]…',
  summary: 'lets people sign in to the dashboard through an OpenID Connect provider',
  details:
    'It checks the provider, and prints the redirect URIs to register there. "rollcall access grant --group" gives the roles.\n' +
    'It changes only the settings that you give, unless --issuer names another provider.',
  options: {
    issuer: textFlag('', 'URL', 'the issuer, as in the discovery document of the provider'),
    'client-id': textFlag('', 'ID', 'the name of Rollcall at the provider'),
    'client-secret-file': textFlag(
      '',
      'FILE',
      'a file with the client secret; with an empty name, Rollcall is a public client',
    ),
    url: listFlag('URL', 'where browsers reach the dashboard; default: the client URLs of the core nodes'),
    'groups-claim': textFlag('groups', 'NAME', 'the claim with the groups, or a path such as realm_access.roles'),
    scopes: listFlag('SCOPE', 'besides openid; default: email, profile, and groups if the provider allows it'),
    'issuer-ca-file': textFlag('', 'FILE', "the CA of the provider's certificate; default: the public CAs"),
  },
  async run({ args, given, session, values }) {
    if (args.length > 0) throw badArgs('sign-on set takes no arguments');
    const before = (await asRoot(signOnRecord.get(storeOf(session))))?.record;
    // A stored secret never goes to another issuer.
    const kept = given.has('issuer') && values.issuer !== before?.issuer ? undefined : before;
    const [issuer, clientId] = [kept?.issuer ?? values.issuer, values.clientId || kept?.clientId];
    if (!issuer || !clientId) throw badArgs('sign-on set needs --issuer and --client-id');
    const [secret, ca] = [await textOf(values.clientSecretFile), await textOf(values.issuerCaFile)];
    if (ca !== undefined && pemBlocks(ca, 'CERTIFICATE').length === 0)
      throw badArgs(`--issuer-ca-file: ${values.issuerCaFile} has no certificate`);
    const settings: SignOnRecord = {
      issuer,
      clientId,
      clientSecret: secret ?? (given.has('client-secret-file') ? '' : (kept?.clientSecret ?? '')),
      ca: given.has('issuer-ca-file') ? pemBlocks(ca ?? '', 'CERTIFICATE').join('\n') : (kept?.ca ?? ''),
      urls: given.has('url') ? values.url.map(securePage) : (kept?.urls ?? (await corePages(session)).map(securePage)),
      groupsClaim: given.has('groups-claim') || !kept ? values.groupsClaim : kept.groupsClaim,
      scopes: given.has('scopes') || !kept ? values.scopes.flatMap((it) => it.split(' ')) : kept.scopes,
    };
    const parsed = signOnRecord.read(JSON.stringify(settings));
    if ('problem' in parsed) throw badArgs(parsed.problem);
    const uris = ['Register these redirect URIs there:', ...settings.urls];
    const provider = session.openProvider(settings, session.clock);
    const doubt = await provider.check().catch((error: unknown) => {
      for (const line of uris) session.out.complain(line);
      throw failure(`${issuer} cannot be used: ${messageOf(error)}; nothing was changed`);
    });
    const isSame = (['issuer', 'clientId', 'groupsClaim'] as const).every((name) => before?.[name] === settings[name]);
    const save = (): Promise<void> => asRoot(signOnRecord.put(storeOf(session), '', settings));
    await endingSessions(session, ({ signOn }) => !isSame && signOn !== undefined, save);
    session.out.write(`people can sign in through ${issuer}\n${uris.join('\n')}\n`, {
      issuer,
      redirectUris: settings.urls,
    });
    if (doubt) session.out.complain(`The client is unverified, so try a sign-in. To a made-up code, ${doubt}.`);
    if ((await asRoot(groupRecords.revisions(storeOf(session)))).size === 0)
      session.out.complain('No group has a role yet: "rollcall access grant --group GROUP ROLE" gives one.');
    await warnWithoutUsers(session);
    return 0;
  },
});

export const signOnShow = defineVerb({
  name: 'sign-on show',
  usage: '',
  summary: 'shows the provider without its secret, and the roles of its groups',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw badArgs('sign-on show takes no arguments');
    const stored = await asRoot(signOnRecord.get(storeOf(session)));
    if (stored === undefined)
      throw failure('this cluster has no single sign-on; "rollcall sign-on set" names a provider');
    const { clientId, clientSecret, groupsClaim, issuer, scopes, urls: redirectUris } = stored.record;
    const groups = (await asRoot(groupRecords.list(storeOf(session)))).map(({ name, record }) => ({ name, ...record }));
    const rows = [
      ['issuer', issuer],
      ['client id', clientId],
      ['client secret', clientSecret === '' ? 'none' : '(saved)'],
      ['groups claim', groupsClaim],
      ['scopes', scopes.join() || '(default)'],
      ...redirectUris.map((uri) => ['redirect URI', uri]),
      ...groups.map(({ name, roles }) => [`group ${name}`, roles.join()]),
    ];
    const json = { issuer, clientId, hasSecret: clientSecret !== '', groupsClaim, scopes, redirectUris, groups };
    printService(session, { header: ['SETTING', 'VALUE'], rows, json });
    return 0;
  },
});

export const signOnRemove = defineVerb({
  name: 'sign-on remove',
  usage: '',
  summary: 'removes the provider, and ends the sessions that came through it; the groups keep their roles',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw badArgs('sign-on remove takes no arguments');
    const change = (): Promise<boolean> => asRoot(signOnRecord.delete(storeOf(session)));
    const removed = await endingSessions(session, ({ signOn }) => signOn !== undefined, change);
    session.out.write(removed ? 'removed the provider\n' : 'there is no provider\n', { removed });
    return 0;
  },
});

/** Undefined if no file is named. */
async function textOf(path: string): Promise<string | undefined> {
  const text = path === '' ? undefined : (await textOfFile(path))?.trim();
  if (path !== '' && !text) throw failure(text === undefined ? `there is no file ${path}` : `${path} is empty`);
  return text;
}

function securePage(base: string): string {
  const page = pageAt(base);
  if (!isProtectedUrl(page))
    throw badArgs(`browsers must reach the dashboard over HTTPS, and not at ${page}: give --url`);
  return page;
}
