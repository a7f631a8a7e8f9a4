// Single sign-on with a real Gitea, in Chromium.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { execute, type Scope, spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { laptop, loginLine, pageOf, setProvider } from './people.ts';
import { giteaProgram, giteaTools } from './provider-downloads.ts';

test.after.always(closeBrowser);

const [name, password] = ['anna', 'a-long-password'];

async function startGitea(t: Scope) {
  const [[port], home] = [await freePorts(1), temporaryDirectory(t)];
  const issuer = `http://localhost:${port}`;
  const settings = [
    ...['[server]', 'HTTP_ADDR = 127.0.0.1', `HTTP_PORT = ${port}`, `ROOT_URL = ${issuer}/`, 'DISABLE_SSH = true'],
    ...['[database]', 'DB_TYPE = sqlite3', '[security]', 'INSTALL_LOCK = true'],
    ...['[cron.update_checker]', 'ENABLED = false'],
  ];
  writeFileSync(join(home, 'app.ini'), ['I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true', ...settings].join('\n'));
  const [program, env] = [await giteaProgram(), { HOME: home }];
  const flags = ['--work-path', home, '--config', join(home, 'app.ini')];
  const gitea = spawnProgram(t, [program, ...flags, 'web'], env);
  await eventually(gitea.output, async () => (await fetch(issuer).catch(() => undefined))?.ok === true, 180_000);
  const user = [`--username=${name}`, `--password=${password}`, '--email=anna@example.com', '--admin'];
  const created = await execute(program, [...flags, 'admin', 'user', 'create', ...user], { env });
  if (created.code !== 0) throw new Error(created.stdout + created.stderr);
  const create = async (path: string, fields: object) => {
    const headers = { authorization: `Basic ${btoa(`${name}:${password}`)}`, 'content-type': 'application/json' };
    const response = await fetch(`${issuer}/api/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(fields) });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  return { issuer, create };
}

withTools('chromium', ...giteaTools)('a team of Gitea gives a role', async (t) => {
  t.timeout(600_000);
  const [[core], { create, issuer }] = [await foundCluster(t, 1), await startGitea(t)];
  await create('orgs', { username: 'shop' });
  const application = { name: 'Rollcall', redirect_uris: [pageOf(core)], confidential_client: true };
  const { client_id: id, client_secret: secret } = await create('user/applications/oauth2', application);

  await t.throwsAsync(setProvider(t, core, issuer, { id, secret: 'wrong' }), { message: /invalid client secret/ });
  await t.throwsAsync(setProvider(t, core, issuer, { id: 'wrong', secret }), { message: /it says invalid_client/ });
  await setProvider(t, core, issuer, { id, secret });
  await core.run('access', 'grant', '--group=shop:owners', 'editor:shop/');
  const { page } = await openPage(t, pageOf(core), { ignoreHTTPSErrors: true });
  await page.getByRole('button', { name: 'Sign in with localhost' }).click();
  await page.locator('#user_name').fill(name);
  await page.locator('#password').fill(password);
  await page.getByRole('button', { name: 'Sign In', exact: true }).click();
  await page.locator('#authorize-app').click();

  t.regex(await laptop(t).must(await loginLine(page)), /as anna@example.com \(editor:shop\/\)/);
});
