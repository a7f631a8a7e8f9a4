// Several people at one browser, on a secured cluster: what each sees, and what must not reach the next.

import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import { openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { foundCluster, type Machine } from '../../harness/joined-cluster.ts';
import { withTools } from '../../harness/tools.ts';
import { button, fileScope, link, says } from './operator-site.ts';

const withChromium = withTools('chromium').serial;
const file = fileScope();
let cores: Machine[] = [];

test.before(async (t) => {
  t.timeout(240_000);
  cores = await foundCluster(file, 2);
  await cores[0].run('put', '/rollcall/services/web/a~1~x', '127.0.0.1:80');
  for (const name of ['anna', 'ben']) {
    await cores[0].run('user', 'add', `${name}:secret`);
    await cores[0].run('access', 'grant', name, 'editor:app/');
  }
});

test.beforeEach(async (t) => {
  t.timeout(180_000);
});

const open = async (t: ExecutionContext, url = `https://${cores[0].endpoint}/ui/#/keys`): Promise<Page> =>
  (await openPage(t, url, { ignoreHTTPSErrors: true })).page;
const sessions = async (): Promise<string> => cores[0].run('dashboard', 'sessions', '-w', 'json');

async function signIn(page: Page, name: string): Promise<void> {
  await page.getByLabel('User').fill(name);
  await page.getByLabel('Password').fill('secret');
  await page.getByLabel('Password').press('Enter');
  await page.locator('.account').getByText(name).waitFor();
}

async function nameKey(page: Page, name: string): Promise<void> {
  await page.getByLabel('Name', { exact: true }).fill(name);
  await button(page, 'Continue').click();
}

async function beginDraft(page: Page, name: string): Promise<void> {
  await link(page, 'New key').click();
  await nameKey(page, name);
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('my plan');
}

/** All that the next person could find in the tab. */
const traces = (page: Page): Promise<string> =>
  page.evaluate('[document.body.textContent, location.hash, JSON.stringify(sessionStorage)].join()');
const ofDraft = /my plan|layoffs|Not saved|keys\/\w/;

withChromium('after a sign-out in another tab, the next person finds neither a draft nor its name', async (t) => {
  const page = await open(t);
  await signIn(page, 'anna');
  await beginDraft(page, 'app/layoffs');
  const other = await page.context().newPage();
  await other.goto(`https://${cores[0].endpoint}/ui/#/keys`);
  await button(other, 'Sign out').click();
  await says(page, 'Sign in');
  t.notRegex(await traces(page), ofDraft);
  await signIn(page, 'ben');
  await link(page, 'New key').waitFor();
  t.notRegex(await traces(page), ofDraft);
});

withChromium('Back does not lead the next person to the name of a draft', async (t) => {
  const page = await open(t);
  await signIn(page, 'anna');
  await beginDraft(page, 'app/layoffs');
  await page.getByRole('link', { name: 'Services' }).click();
  await button(page, 'Sign out').click();
  await button(page, 'Discard 1 draft and sign out').click();
  await signIn(page, 'ben');
  await page.goBack();
  await link(page, 'New key').waitFor();
  t.notRegex(await traces(page), ofDraft);
  await page.getByRole('link', { name: 'Map' }).click();
  await page.getByText('No host that you may see has reported').waitFor();
});

withChromium('a draft outlives the session for its own user only, and a sign-out asks first', async (t) => {
  const page = await open(t);
  page.on('dialog', (dialog) => void dialog.accept());
  await signIn(page, 'anna');
  await beginDraft(page, 'app/layoffs');
  await button(page, 'Sign out').dblclick();
  await button(page, 'Discard 1 draft and sign out').waitFor();
  await cores[0].run('dashboard', 'revoke', '--all');
  await signIn(page, 'anna');
  await page.getByRole('textbox').filter({ hasText: 'my plan' }).waitFor();
  await cores[0].run('dashboard', 'revoke', '--all');
  await says(page, 'Sign in');
  await page.reload();
  await signIn(page, 'ben');
  await link(page, 'New key').waitFor();
  t.notRegex(await traces(page), ofDraft);
});

withChromium('an editor of keys learns what is hidden, and where a new key may be', async (t) => {
  const page = await open(t);
  await signIn(page, 'anna');
  for (const view of ['Nodes', 'Events']) {
    await page.getByRole('link', { name: view }).click();
    await page.getByText(`You may not see all ${view.toLowerCase()}`).waitFor();
  }
  await link(page, 'Keys').click();
  await link(page, 'New key').click();
  await nameKey(page, 'other/x');
  await page.getByText('You may not create this key. You may write below app/').waitFor();
  await nameKey(page, 'app//x');
  await page.getByText(/^Choose another name: Consul's clients cannot read/).waitFor();
  await nameKey(page, 'app/tpyo');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('value');
  await link(page, 'Rename…').click();
  await nameKey(page, 'app/typo');
  await button(page, 'Review…').click();
  await button(page, 'Save').click();
  await page.getByText('Saved.').waitFor();
  t.is((await cores[0].run('kv', 'get', 'app/typo')).trim(), 'value');
  t.is(await page.getByText('Not saved').count(), 0);
});

withChromium('the link of a second person ends the session of the first', async (t) => {
  await cores[0].run('dashboard', 'revoke', '--all');
  const linkFor = async (name: string) => (await cores[0].run('dashboard', 'link', `--for=${name}`)).trim();
  const page = await open(t, await linkFor('Cleo'));
  await page.getByText('Cleo (reader)').waitFor();
  await page.goto(await linkFor('Dora'));
  await page.getByText('Dora (reader)').waitFor();
  t.notRegex(await sessions(), /Cleo/);
  await button(page, 'Sign out').click();
  await eventually('no session', async () => (await sessions()) === '[]\n');
});

withChromium('when its core node stops, the page leads to the same view on another', async (t) => {
  const page = await open(t, (await cores[0].run('dashboard', 'link')).trim());
  await page.getByRole('link', { name: 'Cluster 2' }).click();
  await page.getByText('All members are reachable.').waitFor();
  await cores[0].process.end('SIGKILL');
  t.is(await link(page, 'core node core-2').getAttribute('href'), `https://${cores[1].endpoint}/ui/#/cluster`);
});
