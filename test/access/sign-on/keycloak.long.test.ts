// The guide's single sign-on with a real Keycloak, in Chromium.

import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { client, laptop, loginLine, pageOf, setProvider } from './people.ts';
import { keycloakHome, keycloakTools } from './provider-downloads.ts';

test.after.always(closeBrowser);

const person = { username: 'anna', email: 'anna@example.com', firstName: 'A', lastName: 'B', enabled: true };
const groupMapper = {
  name: 'groups',
  protocol: 'openid-connect',
  protocolMapper: 'oidc-group-membership-mapper',
  config: { 'claim.name': 'groups', 'full.path': 'false', 'id.token.claim': 'true' },
};

const manager = { clientId: 'manager', secret: 'secret', serviceAccountsEnabled: true };
const managersUser = {
  username: 'service-account-manager',
  serviceAccountClientId: 'manager',
  enabled: true,
  clientRoles: { 'realm-management': ['manage-clients'] },
};

/** The discovery document then lists the scope, although our client may not ask for it. */
async function addScopeOfOtherClients(issuer: string, name: string): Promise<void> {
  const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: 'manager', client_secret: 'secret' });
  const tokens = await (await fetch(`${issuer}/protocol/openid-connect/token`, { method: 'POST', body })).json();
  await fetch(`${issuer.replace('/realms/', '/admin/realms/')}/client-scopes`, {
    method: 'POST',
    headers: { authorization: `Bearer ${tokens.access_token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name, protocol: 'openid-connect' }),
  });
  const { scopes_supported } = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json();
  if (!scopes_supported.includes(name)) throw new Error(`Keycloak does not list the scope ${name}`);
}

withTools('chromium', ...keycloakTools)(
  'a group of Keycloak gives a role on the dashboard and the command line',
  async (t) => {
    t.timeout(600_000);
    const [[core], [port], home] = [await foundCluster(t, 1), await freePorts(1), temporaryDirectory(t)];
    cpSync(await keycloakHome(), home, { recursive: true });
    mkdirSync(join(home, 'data/import'), { recursive: true });
    const realm = {
      realm: 'company',
      enabled: true,
      groups: [{ name: 'shop-team' }],
      users: [{ ...person, groups: ['shop-team'], credentials: [{ type: 'password', value: 'secret' }] }, managersUser],
      clients: [
        { clientId: client.id, secret: client.secret, redirectUris: [pageOf(core)], protocolMappers: [groupMapper] },
        manager,
      ],
    };
    writeFileSync(join(home, 'data/import/company-realm.json'), JSON.stringify(realm));
    const keycloak = spawnProgram(t, [
      ...[
        join(home, 'bin/kc.sh'),
        'start',
        '--optimized',
        '--import-realm',
        '--cache=local',
        '--hostname-strict=false',
      ],
      ...['--http-enabled=true', '--http-host=127.0.0.1', `--http-port=${port}`],
    ]);
    // Its script passes only this signal on to Java.
    t.teardown(() => keycloak.end('SIGTERM'));
    const issuer = `http://localhost:${port}/realms/company`;
    await eventually(
      () => keycloak.output(),
      async () => (await fetch(issuer).catch(() => undefined))?.ok === true,
      300_000,
    );

    await t.throwsAsync(setProvider(t, core, issuer, { secret: 'wrong' }), {
      message: /\nhttps:.*\/ui\/\n.*refuses the client's id, secret or redirect URI: it says \w+_client/,
    });
    await setProvider(t, core, issuer);
    const { page } = await openPage(t, pageOf(core), { ignoreHTTPSErrors: true });
    const begin = () => page.getByRole('button', { name: 'Sign in with localhost' }).click();
    await begin();
    await page.locator('#username').fill('anna');
    await page.locator('#password').fill('secret');
    await page.locator('#kc-login').click();
    await page
      .getByRole('alert')
      .filter({ hasText: /has no role.*"shop-team"/ })
      .waitFor();
    await core.run('access', 'grant', '--group=shop-team', 'editor:shop/');
    await addScopeOfOtherClients(issuer, 'groups');
    await begin();
    const terminal = laptop(t);
    t.regex(await terminal.must(await loginLine(page)), /as anna@example.com \(editor:shop\/\)/);
    await terminal.must('kv put shop/a 1');
    t.regex((await terminal.run('kv put other 1')).stderr, /permission denied/);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await eventually('the end of the login', async () => (await terminal.run('kv get shop/a')).code !== 0);
  },
);
