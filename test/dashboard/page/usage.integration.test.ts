// Errors, callers, traffic and the map in real Chromium, on a core node with the keys of a made-up shop.

import test, { type ExecutionContext } from 'ava';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { ServiceTraffic } from '../../../dashboard/usage/usage-messages.ts';
import { subscriptionRecords } from '../../../registry/records/reports/proxy-reports.ts';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { eventually } from '../../harness/eventually.ts';
import { withTools } from '../../harness/tools.ts';
import { commands, startHost } from '../../registry/sites/real-sites.ts';
import { dns, reportTraffic, shop, writeSite } from './used-site.ts';

const withChromium = withTools('chromium').serial;

test.after.always(closeBrowser);

async function startShop(t: ExecutionContext) {
  const cluster = await TestCluster.start(t, 1);
  const client = cluster.client();
  await writeSite(client, shop, realClock.wallMs());
  const url = cluster.endpoints[0]!;
  const ask = async <T>(path: string, token = '', body?: object): Promise<T> => {
    const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(url + path, { ...request, headers: token === '' ? {} : { Authorization: token } });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as T;
  };
  const looks = async (token = ''): Promise<number> => {
    const { count = 0 } = await ask<{ readonly count?: string }>(
      '/v3/kv/range',
      token,
      below(subscriptionRecords.prefix),
    );
    return Number(count);
  };
  return { ask, client, looks, url };
}

function below(prefix: string): object {
  return { key: btoa(prefix), range_end: btoa(`${prefix.slice(0, -1)}0`) };
}

withChromium('the page of a service shows its broken canary, its traffic and its callers', async (t) => {
  const { client, looks, url } = await startShop(t);
  const { page, complaints } = await openPage(t, `${url}/ui/#/services/cart`);
  const errors = 'passing, but 3 of 4 hosts see errors: 52 % 5xx';
  await page
    .getByRole('heading', { level: 1 })
    .filter({ hasText: `cart-3 is ${errors}` })
    .waitFor();
  const details = page.getByRole('complementary');
  await details.getByText(errors).waitFor();
  await details
    .getByRole('listitem')
    .filter({ hasText: /^front-4 runs web/ })
    .waitFor();
  await details.getByText('Prometheus on ops-1').waitFor();
  await eventually('the look', async () => (await looks()) === 1);
  await reportTraffic(client, shop);
  await details.getByRole('row', { name: /^cart-3 app-3 100 52 % 33 ms 890 ms$/ }).waitFor();
  t.deepEqual(await axeViolations(page), []);
  t.false(await page.evaluate("performance.getEntriesByType('resource').some(({ name }) => /map-layout/.test(name))"));
  t.deepEqual(complaints, []);
});

withChromium('the map works by keyboard, stays in place when a service fails, and shows names as text', async (t) => {
  const { client, url } = await startShop(t);
  const hostile = '<img src=x>\u202e';
  const hosts = [...shop.hosts, { node: 'laptop', runs: [], missing: [{ ...dns(hostile), how: 'api' as const }] }];
  await writeSite(client, { ...shop, hosts }, realClock.wallMs());
  const { page, complaints } = await openPage(t, `${url}/ui/#/map`);
  const node = (name: string | RegExp) =>
    page.getByRole('list', { name: 'Nodes of the map' }).getByRole('link', { name });
  const isFocused = (text: string): Promise<unknown> =>
    eventually(`the focus on ${text}`, () => page.evaluate(`document.activeElement.textContent === '${text}'`));
  await node('cart errors').waitFor();
  await node('<img src=x>\\u202e no such name').waitFor();
  t.deepEqual(await axeViolations(page), []);

  const places = (): Promise<unknown> =>
    page.evaluate("[...document.querySelectorAll('.map-drawing li')].map((li) => li.style.cssText)");
  const before = await places();
  await writeSite(client, { ...shop, hosts, critical: ['db-1', 'db-2'] }, realClock.wallMs());
  await node('db down').waitFor();
  t.deepEqual(await places(), before);

  await page.keyboard.press('/');
  await page.keyboard.type('db');
  await page.keyboard.press('Enter');
  const details = page.getByRole('complementary');
  await details
    .getByRole('listitem')
    .filter({ hasText: /^web\s+may depend through cart$/ })
    .waitFor();
  await isFocused('db down');
  t.is(await details.getByRole('link', { name: 'Instances' }).getAttribute('href'), '#/services/db');
  await page.keyboard.press('k');
  await page.keyboard.press('Enter');
  await details.getByRole('heading', { name: 'db', exact: true }).waitFor({ state: 'detached' });
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 844 });
  t.deepEqual(await axeViolations(page), []);
  t.is(await page.evaluate('document.documentElement.scrollWidth'), 390);
  await page.keyboard.press('Escape');
  await details.waitFor({ state: 'detached' });
  await eventually('the focus on a node', () => page.evaluate("document.activeElement.matches('.map-node')"));
  t.deepEqual(complaints, []);
});

test.serial('on a core node, a look is written with the rights of the user who asks for it', async (t) => {
  const { ask, looks } = await startShop(t);
  for (const name of ['root', 'reader']) await ask('/v3/auth/user/add', '', { name, password: 'secret' });
  await ask('/v3/auth/role/add', '', { name: 'reader' });
  await ask('/v3/auth/role/grant', '', { name: 'reader', perm: { permType: 'READ', ...below('/rollcall/') } });
  for (const user of ['root', 'reader']) await ask('/v3/auth/user/grant', '', { user, role: user });
  await ask('/v3/auth/enable', '', {});
  const signIn = async (name: string): Promise<string> =>
    (await ask<{ readonly token: string }>('/v3/auth/authenticate', '', { name, password: 'secret' })).token;
  const [root, reader] = [await signIn('root'), await signIn('reader')];
  const traffic = (token: string): Promise<ServiceTraffic> => ask('/ui/data/traffic/cart', token);

  await eventually("root's look", async () => (await traffic(root)) && (await looks(root)) === 1);
  const problem = await eventually('the refusal', async () => (await traffic(root)) && (await traffic(reader)).problem);
  t.regex(problem, /permission denied; this user needs .* to write \/rollcall\/usage\/looks\/\*/);
  t.is((await traffic(root)).problem, undefined);
  t.is(await looks(root), 1);
});

withChromium('the map shows whom intentions allow and refuse, and which callers are unused', async (t) => {
  const { ask, url } = await startShop(t);
  const seen = (service: string, who: string) => ({ service, kind: 'address', who, lastMs: realClock.wallMs() });
  const records = {
    'routing/intentions/db': { mode: 'log', callers: ['payments', 'wiki'], networks: ['127.9.0.0/24'] },
    'routing/intentions/sessions': { mode: 'enforce' },
    'guard/callers/payments/pay-1': { isWhole: true },
    'guard/reports/data-1': { guard: 'running', seen: [seen('db', '127.0.0.7'), seen('sessions', '127.0.0.8')] },
  };
  for (const [key, value] of Object.entries(records))
    await ask('/v3/kv/put', '', { key: btoa(`/rollcall/${key}`), value: btoa(JSON.stringify(value)) });
  const { page, complaints } = await openPage(t, `${url}/ui/#/map`);
  // No guard protects the instances of `sessions`, so readers skip them.
  await page.locator('.map-node.bad[data-node=sessions]').waitFor();
  t.is(await page.locator('.map-drawing .sign').count(), 0);
  await page.locator('[data-node=db]').click();
  await page.getByRole('list', { name: 'Legend' }).getByText('would be refused').waitFor();
  const counts = ['allowed', 'unused', 'would-be-refused'].map((it) =>
    page.locator(`.map-drawing .${it} .sign`).count(),
  );
  t.deepEqual(await Promise.all(counts), [2, 1, 1]);
  t.regex(
    (await page.getByRole('list', { name: 'Its intention' }).textContent())!,
    /intention allow 127.0.0.7 db.*wiki\s+allowed, but no use/s,
  );
  t.notRegex((await page.getByRole('list', { name: 'Depends on it directly' }).textContent())!, /wiki/);
  t.deepEqual(await axeViolations(page), []);
  t.deepEqual(complaints, []);
});

withChromium('the whole map has only calls, and the rest appears for the chosen service', async (t) => {
  const { url } = await startShop(t);
  const { page } = await openPage(t, `${url}/ui/#/map`);
  const kinds = () =>
    page.evaluate("[...new Set([...document.querySelectorAll('g.edge')].map((it) => it.classList[1]))].sort()");
  const cart = page.getByRole('list', { name: 'Nodes of the map' }).getByRole('link', { name: 'cart errors' });
  await cart.waitFor();
  t.deepEqual(await kinds(), ['asks', 'calls']);
  await cart.click();
  await page.getByRole('list', { name: 'Legend' }).getByText('runs on these hosts').waitFor();
});

withChromium('an operator finds a host by its label, sees its facts, and drains it', async (t) => {
  const { ask, url } = await startShop(t);
  const host = await startHost(t, url, '--node=new-1', '--zone=zone-b', '--node-meta=rack:r7');
  const { page, complaints } = await openPage(t, `${url}/ui/#/nodes`);
  const row = page.getByRole('row', { name: /^new-1 .*127.0.0.1 zone-b \d+\.\d+\.\d+ rack=r7/ });
  await eventually('the lease', async () => (await ask('/ui/data/nodes')).releases.length === 1);
  await page.reload();
  await page.getByRole('searchbox', { name: 'Find nodes' }).fill('RACK=r7');
  await row.waitFor();
  t.is(await page.getByRole('row').count(), 2);
  t.deepEqual(await axeViolations(page), []);
  t.regex(await commands(t, url).ok('node list --label rack=r7'), /LABELS\nnew-1 .* rack=r7\n$/);
  t.notRegex(await commands(t, url).ok('node list --label rack=r8'), /new-1/);

  await row.getByRole('link', { name: 'new-1' }).click();
  await page.getByRole('button', { name: 'Drain…' }).click();
  await page.getByRole('button', { name: 'Drain all instances on new-1' }).click();
  await page.getByRole('heading', { name: 'It is drained' }).waitFor();
  await host.api('/v1/agent/service/register', { Name: 'late', Port: 80 });
  await eventually('the drain', async () => (await host.ports('late.service')) === 'ENODATA');
  // The command adds a mark for each instance. The made-up hosts never confirm it.
  await commands(t, url).refused('node drain new-1 --timeout=0s', /not confirmed/);
  await page.getByRole('button', { name: 'Undo the drain…' }).click();
  await page.getByRole('button', { name: 'Put the node back' }).click();
  await eventually('the end of the drain', async () => (await host.ports('late.service')) === '80');

  await page.setViewportSize({ width: 400, height: 800 });
  await page.getByRole('link', { name: 'Close the details' }).click();
  t.true(
    await page.evaluate(
      "(({ clientWidth, scrollWidth }) => scrollWidth <= clientWidth)(document.querySelector('.nodes'))",
    ),
  );
  t.deepEqual(complaints, []);
});
