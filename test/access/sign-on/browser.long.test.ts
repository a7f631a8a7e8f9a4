// The guide's single sign-on, in Chromium and with a certified provider, the npm package oidc-provider.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import test from 'ava';
import { exportJWK, generateKeyPair } from 'jose';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { client, laptop, loginLine, pageOf, setProvider } from './people.ts';

test.after.always(closeBrowser);

const groups = { anna: ['staff', 'shop-team'], bob: ['staff', '<b>sales'] };

/** By default, it sends the email address and the groups only from its userinfo endpoint. */
async function startProvider(t, redirect_uris: string[]) {
  const { default: Provider } = await import('oidc-provider');
  const [authority, [port]] = [await certificates(t), await freePorts(1)];
  const { cert, key } = await authority.issue('provider');
  const issuer = `https://localhost:${port}`;
  const provider = new Provider(issuer, {
    clients: [{ client_id: client.id, client_secret: client.secret, redirect_uris }],
    claims: { email: ['email'], profile: ['name'], groups: ['groups'] },
    jwks: { keys: [await exportJWK((await generateKeyPair('RS256', { extractable: true })).privateKey)] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, groups: groups[sub] }),
    }),
  });
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, provider.callback());
  const stop = () => void server.close().closeAllConnections();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  t.teardown(stop);
  return { issuer, stop, flags: [`--issuer-ca-file=${authority.cert}`] };
}

withTools('chromium', 'openssl')(
  'a group gives a role on the dashboard and the command line, until it is revoked',
  async (t) => {
    t.timeout(240_000);
    const audit = join(temporaryDirectory(t), 'audit.log');
    const [core] = await foundCluster(t, 1, `--audit-log=${audit}`);
    const { flags, issuer, stop } = await startProvider(t, [pageOf(core)]);
    await t.throwsAsync(setProvider(t, core, issuer), { message: /cannot be used: .*certificate/ });
    await t.throwsAsync(setProvider(t, core, issuer, { flags, secret: 'wrong' }), {
      message: /\nhttps:.*\/ui\/\n.*refuses the client's id, secret or redirect URI: it says \w+_client/,
    });
    t.true((await setProvider(t, core, issuer, { flags })).endsWith(`\n${pageOf(core)}\n`));
    await core.run('access', 'grant', '--group=shop-team', 'operator:web');
    for (const service of ['web', 'db']) await core.run('put', `/rollcall/services/${service}/a`, '127.0.0.1:80');
    await core.hasJournal();
    const open = async () => (await openPage(t, `${pageOf(core)}#/nodes`, { ignoreHTTPSErrors: true })).page;
    const signIn = async (name: string) => {
      const page = await open();
      // Its pages would load a font.
      await page.route(/googleapis/, (route) => route.abort());
      await page.getByRole('button', { name: 'Sign in with localhost' }).click();
      await page.locator('[name=login]').fill(name);
      await page.locator('[name=password]').fill('any');
      await page.getByRole('button', { name: 'Sign-in' }).click();
      await page.getByRole('button', { name: 'Continue' }).click();
      return page;
    };

    const bob = await signIn('bob');
    await bob
      .getByRole('alert')
      .filter({ hasText: /bob@example.com has no role.*"staff", "<b>sales"/ })
      .waitFor();
    t.deepEqual(await axeViolations(bob), []);
    const anna = await signIn('anna');
    await anna.getByText('anna@example.com').waitFor();
    t.is(anna.url(), `${pageOf(core)}#/nodes`);
    const [line, terminal] = [await loginLine(anna), laptop(t)];
    t.deepEqual(await axeViolations(anna), []);
    t.regex(await terminal.must(line), /^logged in as anna@example.com \(operator:web\) until /);
    t.regex((await laptop(t).run(line)).stderr, /this code was used/);
    await terminal.must('service drain web a');
    t.regex((await terminal.run('service drain db a')).stderr, /permission denied/);
    await eventually('the history', async () =>
      /\(as anna@example.com\)/.test(await core.run('service', 'history', 'web')),
    );
    await eventually('the audit log', () =>
      /"user":"rollcall-login-anna@example.com-/.test(readFileSync(audit, 'utf8')),
    );

    const watch = terminal.spawn('watch --prefix /rollcall/services/');
    await eventually('the watch', async () => {
      await core.run('put', '/rollcall/services/db/b', '127.0.0.1:81');
      return watch.output().includes('db/b');
    });
    t.regex(await core.run('access', 'revoke', 'anna@example.com'), /ended the sign-on .*\nended the login /);
    await core.run('put', '/rollcall/services/db/late', '127.0.0.1:82');
    await eventually(
      () => `the end of the watch: ${watch.output()}`,
      () => watch.child.exitCode !== null,
    );
    t.false(watch.output().includes('late'));
    t.regex((await terminal.run('service list')).stderr, /your login may have ended/);
    await anna.getByRole('heading', { name: 'Sign in' }).waitFor();

    stop();
    await core.run('user', 'add', 'cleo:secret');
    await core.run('access', 'grant', 'cleo', 'viewer');
    const cleo = await open();
    await cleo.getByRole('button', { name: 'Sign in with localhost' }).click();
    await cleo.getByRole('alert').filter({ hasText: 'passwords and links still work' }).waitFor();
    await cleo.getByLabel('User').fill('cleo');
    await cleo.getByLabel('Password').fill('secret');
    await cleo.getByRole('button', { name: 'Open' }).click();
    t.regex(await terminal.must(await loginLine(cleo)), /as cleo \(viewer\)/);
    t.false(
      (core.process.output() + readFileSync(audit, 'utf8') + (await core.run('sign-on', 'show'))).includes(
        client.secret,
      ),
    );
  },
);
