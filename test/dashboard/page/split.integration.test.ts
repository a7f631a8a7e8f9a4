// The split, the intention and rejected definitions on the dashboard of a secured core node, in Chromium.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { foundCluster, hostNode } from '../../harness/joined-cluster.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

test.after.always(closeBrowser);

withTools('chromium')('an operator takes a canary out, and sees the intention and a rejected file', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  await core.run('auth', 'passwords', 'on');
  for (const [port, tag] of ['stable', 'canary', 'next'].entries()) {
    const instance = JSON.stringify({ address: '127.0.0.1', port: 8001 + port, tags: [tag] });
    for (const service of ['web', 'db']) await core.run('put', `/rollcall/services/${service}/${tag}`, instance);
  }
  await core.run('service', 'split', 'web', 'canary=5', 'next=1');
  await core.run('intention', 'allow', '10.9.0.0/24', 'web');
  await core.run('del', '/rollcall/services/web/next');
  const definitions = join(temporaryDirectory(t), 'definitions');
  mkdirSync(definitions);
  writeFileSync(join(definitions, 'mailer.yaml'), 'service: mailer\nport: 8091\ncheck:\n  http: /\n');
  await (await hostNode(t, 'host-a')).start(await core.token(), `--config-dir=${definitions}`);

  const link = (await core.run('access', 'grant', 'anna', 'operator:web', '--link')).trim();
  const { page } = await openPage(t, link, { ignoreHTTPSErrors: true });
  const button = (name: string) => page.getByRole('button', { name });
  const split = async () =>
    JSON.parse(await core.run('get', '--print-value-only', '/rollcall/routing/rules/web')).split;
  await page.getByRole('link', { name: 'host-a: has rejected the definition in mailer.yaml' }).click();
  await page.getByRole('complementary').getByText('mailer.yaml:3').waitFor();
  t.regex(await core.run('node', 'list'), /host-a .* rejected mailer.yaml:3/);

  await page.goto(`${link.split('#')[0]}#/services/db`);
  await page.getByText('It has none, so everybody may call it.').waitFor();
  t.is(await button('Split the traffic…').count(), 0);

  await page.goto(`${link.split('#')[0]}#/services/web`);
  await page.getByText('10.9.0.0/24', { exact: true }).waitFor();
  await button('Change the split…').click();
  await page.getByLabel('next').fill('50');
  await button('Save the split').click();
  await page.getByRole('alert').filter({ hasText: 'no instance has the tag "next"' }).waitFor();
  t.deepEqual(await axeViolations(page), []);
  await core.run('service', 'split', 'web', 'canary=10', 'next=1', '--force');
  await page.getByLabel('next').fill('1');
  await button('Save the split').click();
  await page.getByRole('alert').filter({ hasText: 'the split has changed in the meantime' }).waitFor();
  await button('Cancel').click();

  await page.getByRole('complementary').getByText('canary=10 next=1', { exact: true }).waitFor();
  await button('Take canary out…').click();
  await button('Save the split').click();
  await eventually('the canary is out', async () => (await split())[0].percent === 0);
  t.deepEqual(await split(), [
    { tag: 'canary', percent: 0 },
    { tag: 'next', percent: 1 },
  ]);
  await eventually('the history', async () => /canary=0.*anna at/.test(await core.run('service', 'history', 'web')));
});
