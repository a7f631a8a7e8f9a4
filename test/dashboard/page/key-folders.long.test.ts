// Search, folders, Find and the way in, in real Chromium on one core node and one host.

import { readFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import { folderItem, keyId } from '../../../dashboard/page/model/key-ids.ts';
import { holderRows, modeRow, putRows } from '../../access/acl/records.ts';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { execute, memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

const withChromium = withTools('chromium').serial;
test.after.always(closeBrowser);

async function start(t: ExecutionContext) {
  t.timeout(180_000);
  const [client, peer, http] = (await freePorts(3)) as [number, number, number];
  const [core, host] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${http}`];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const flags = [`--endpoints=${core}`, `--http-addr=127.0.0.1:${http}`, '--advertise=127.0.0.1'];
  await startRollcall(t, ['agent', ...flags, '--node=host-1', '--datacenter=paris']);
  const kv = async (method: string, path: string, body?: string | Buffer): Promise<string> =>
    (await fetch(`${host}/v1/kv/${path}`, { method, body })).text();
  return { core, host, kv };
}

const click = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const upload = (page: Page, text: string): Promise<void> =>
  page
    .locator('[type=file]')
    .setInputFiles({ name: 'a.json', mimeType: 'application/json', buffer: Buffer.from(text) });

withChromium("a core node's address leads to its page, where tree and search follow changes", async (t) => {
  const { core, kv } = await start(t);
  t.is((await fetch(core, { headers: { accept: 'text/html', 'user-agent': 'Java/21' } })).status, 404);
  const { page, complaints } = await openPage(t, core);
  await page.getByRole('banner').getByText('paris').waitFor();
  await page.getByRole('link', { name: 'Keys' }).click();
  await page.getByText('No keys.').waitFor();
  await kv('PUT', 'port%20');
  await page.getByRole('link', { name: 'port␣' }).waitFor();
  await page.keyboard.type('/URL db');
  await page.getByText('0 keys found.').waitFor();
  await kv('PUT', 'app/db/url');
  await page.getByRole('link', { name: 'app/db/url' }).waitFor();
  t.deepEqual([await axeViolations(page), complaints], [[], []]);
  await kv('DELETE', 'app/db/url');
  await page.getByText('0 keys found.').waitFor();
});

withTools('chromium', 'consul').serial("a folder is exported, deleted and imported, in Consul's format", async (t) => {
  const { host, kv } = await start(t);
  await kv('PUT', 'app/bytes?flags=18446744073709551615', Buffer.of(0, 0xff, 0x0d));
  await kv('PUT', 'app/large', Buffer.alloc(512 * 1024, 0xfe));
  for (const name of ['app/', 'app/é/port', 'apple']) await kv('PUT', name);
  const exported = async (): Promise<string> =>
    (await execute('consul', ['kv', 'export', `-http-addr=${host}`, 'app/'])).stdout;
  const original = await exported();
  const { page, complaints } = await openPage(t, `${host}/ui/#/keys/${folderItem}${keyId('app/', true)}`);
  await click(page, 'Export…');
  const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Export 4 keys')]);
  t.true(readFileSync(await download.path(), 'utf8') === original);

  await click(page, 'Delete…');
  await page.getByText('To delete: 4 keys').waitFor();
  for (const name of ['app/é/port?flags=3', 'app/late']) await kv('PUT', name, 'newer');
  await click(page, 'Delete 4 keys');
  await page.getByText('a change after the review: 1 key').waitFor();
  t.deepEqual(JSON.parse(await kv('GET', '?keys')), ['app/late', 'app/é/port', 'apple']);
  await click(page, 'Done');

  await upload(page, original);
  await page.getByText('flags 3 → 0').click();
  await page.getByText('− newer').waitFor();
  t.deepEqual(await axeViolations(page), []);
  await kv('PUT', 'app/bytes', 'theirs');
  await click(page, 'Import 4 keys');
  await page.getByText('The import is not complete.').waitFor();
  t.is(await kv('GET', 'app/bytes?raw'), 'theirs');
  await click(page, 'Done');
  await upload(page, original);
  await click(page, 'Import 1 key');
  await page.getByText('The import is complete.').waitFor();
  await kv('DELETE', 'app/late');
  t.true((await exported()) === original);
  t.deepEqual(complaints, []);

  await click(page, 'Done');
  await upload(page, '[{"key":"short","value":"eA=="}]');
  await page.getByText('outside this folder: 1 key').waitFor();
  await page.getByRole('checkbox').click();
  await page.route('**/key/save?*', (route) => route.fetch().then(() => route.abort()));
  await click(page, 'Import 1 key');
  await page.getByText('May or may not be done').waitFor();
  t.is(await kv('GET', 'app/short?raw'), 'x');
});

withChromium(
  'on a phone, a value comes first, Find reaches its end, and pasted lines end like the others',
  async (t) => {
    const { host, kv } = await start(t);
    const filler = 'line\n'.repeat(5_000);
    await kv('PUT', 'long', `${filler}port: 8080`);
    const { page, complaints } = await openPage(t, `${host}/ui/#/keys/${keyId('long', true)}`, {
      viewport: { width: 390, height: 800 },
    });
    t.true((await page.getByRole('heading', { name: 'long' }).boundingBox())!.y < 150);
    await click(page, 'Edit');
    await page.locator('.cm-focused').waitFor();
    await click(page, 'Find');
    await page.keyboard.type('8080\n');
    await page.locator('.cm-searchMatch-selected').waitFor();
    t.deepEqual(await axeViolations(page), []);
    await page.keyboard.press('Escape');
    await page.getByLabel('Value').evaluate((field) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData('text/plain', '9090\r\n');
      field.dispatchEvent(new ClipboardEvent('paste', { clipboardData }));
    });
    await page.keyboard.press('Control+f');
    await page.getByPlaceholder('Find').waitFor();
    await click(page, 'Review…');
    t.is(await page.locator('.added mark').textContent(), '9090');
    await click(page, 'Save');
    await page.getByText('Saved.').waitFor();
    t.true((await kv('GET', 'long?raw')) === `${filler}port: 9090\n`);
    t.deepEqual(complaints, []);
  },
);

withChromium('the sign-in page names the datacenter, and an editor is led to her own keys', async (t) => {
  const { core, host, kv } = await start(t);
  for (const name of ['app/a', 'app/fixed', 'payroll/a']) await kv('PUT', name);
  await putRows(core, [modeRow('enforce'), ...holderRows('anna', 'write key app/*', 'read key app/fixed')]);
  const { page } = await openPage(t, `${host}/ui/`);
  await page.getByLabel('Token').fill('anna');
  await page.getByRole('banner').getByText('paris').waitFor();
  await click(page, 'Open');
  await page.getByRole('link', { name: 'Folder…' }).click();
  await click(page, 'Delete…');
  await page.getByText('no right to write there: 1 key').waitFor();
  await page.getByLabel('Search keys').fill('a');
  await page.getByText('2 keys found.').waitFor();
  t.notRegex(await page.content(), /payroll/);
  await click(page, 'Cancel');
  await upload(page, '[{"key":"app/b","value":""},{"key":"payroll/a","value":""}]');
  await click(page, 'Import 1 key');
  await page.getByText('Created: 1 key').waitFor();
});

withChromium('on a core node, each role gets its own keys, and nothing of the sign-in before', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  for (const name of ['first/a', 'second/a']) await core.run('put', `/rollcall-kv/data/${name}`, 'x');
  const linkOf = async (role: string): Promise<string> =>
    (await core.run('access', 'grant', 'anna', role, '--link')).trim();
  const { page } = await openPage(t, `https://${core.endpoint}/`, { ignoreHTTPSErrors: true });
  await page.getByLabel('Password').waitFor();
  // Without a host, the name of the datacenter is unknown.
  await page.getByRole('banner').getByText(core.endpoint).waitFor();
  await page.goto(await linkOf('editor:first/'));
  await page.getByRole('link', { name: 'Folder…' }).click();
  await upload(page, '[{"key":"first/b","value":""},{"key":"second/a","value":"eA=="}]');
  await page.getByText('no right to write there: 1 key').waitFor();
  await click(page, 'Import 1 key');
  await page.getByText('Created: 1 key').waitFor();
  await page.goto(await linkOf('editor:second/'));
  await page.getByText('second/', { exact: true }).waitFor();
  t.notRegex(await page.content(), /first\/|The import/);
  await page.goto(await linkOf('viewer'));
  await page.getByText('anna (reader)').waitFor();
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await page.getByText('You have no access to keys.').waitFor();
});
