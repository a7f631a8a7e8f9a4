// The dashboard as its users meet it: real Chromium, a real core node and real agents, with things
// that go wrong while the page is open.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, type Running, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

const withChromium = withTools('chromium').serial;

test.after.always(closeBrowser);

test('pages of other origins are refused, and the page itself may load nothing from elsewhere', async (t) => {
  const cluster = await startCluster(t);
  const { url } = await cluster.addAgent('host-1');
  for (const server of [cluster.serverUrl, url]) {
    const foreign = await fetch(`${server}/ui/data/stream`, { headers: { Origin: 'http://evil.test' } });
    t.is(foreign.status, 403, await foreign.text());
    const policy = (await fetch(`${server}/ui/`)).headers.get('Content-Security-Policy');
    t.regex(policy ?? '', /^default-src 'none'; script-src 'self'; .*require-trusted-types-for 'script'$/);
    t.notRegex(policy ?? '', /unsafe|http|\*/);
  }
});

interface Cluster {
  readonly server: Running;
  readonly serverUrl: string;
  /** Starts an agent on a host of its own; returns the URL of its API. */
  addAgent(node: string, flags?: readonly string[]): Promise<{ readonly agent: Running; readonly url: string }>;
  restartServer(): Promise<void>;
}

async function startCluster(t: ExecutionContext): Promise<Cluster> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const argv = serverArgs(memoryDirectory(t), { client, peer });
  let server = await startRollcall(t, argv);
  return {
    server,
    serverUrl: `http://127.0.0.1:${client}`,
    async addAgent(node, more = []) {
      const [port] = (await freePorts(1)) as [number];
      const flags = ['--endpoints', `127.0.0.1:${client}`, '--http-addr', `127.0.0.1:${port}`, '--node', node];
      const agent = await startRollcall(t, [
        'agent',
        ...flags,
        '--advertise',
        '127.0.0.1',
        '--lease-ttl',
        '2s',
        ...more,
      ]);
      return { agent, url: `http://127.0.0.1:${port}` };
    },
    async restartServer() {
      await server.end('SIGTERM');
      server = await startRollcall(t, argv);
    },
  };
}

async function register(url: string, service: object): Promise<void> {
  const response = await fetch(`${url}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
  if (!response.ok) throw new Error(await response.text());
}

async function put({ serverUrl }: Cluster, key: string, value: string): Promise<void> {
  const body = { key: Buffer.from(key).toString('base64'), value: Buffer.from(value).toString('base64') };
  await fetch(`${serverUrl}/v3/kv/put`, { method: 'POST', body: JSON.stringify(body) });
}

/** A service whose health a test decides. */
async function startService(t: ExecutionContext): Promise<{ readonly port: number; answer: number }> {
  const service = { port: 0, answer: 200 };
  const server = createServer((_, response) => response.writeHead(service.answer).end('body'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  service.port = (server.address() as AddressInfo).port;
  return service;
}

withChromium('the page follows what happens to services and to its own server', async (t) => {
  const cluster = await startCluster(t);
  const { url } = await cluster.addAgent('host-1');
  const { page, complaints } = await openPage(t, `${cluster.serverUrl}/ui/`);
  const headline = page.getByRole('heading', { level: 1 });
  const shows = (text: string | RegExp): Promise<void> => headline.filter({ hasText: text }).waitFor();
  await shows('No service is registered yet.');

  const service = await startService(t);
  const check = { HTTP: `http://127.0.0.1:${service.port}/`, Interval: '100ms' };
  await register(url, { Name: 'cart', ID: 'cart-1', Port: service.port, Check: check });
  await register(url, { Name: 'cart', ID: 'cart-2', Port: 1 });
  await shows('1 service available.');
  await page.getByRole('link', { name: 'cart', exact: true }).click();
  const details = page.getByRole('complementary');
  await details.getByText('cart-2', { exact: true }).waitFor();

  service.answer = 503;
  // With the day, if it was yesterday.
  await shows(/1 of 2 failing since (\w+ )?\d\d:\d\d on host-1/);
  await details.getByText('critical').first().waitFor();
  await details.getByText(/503/).filter({ visible: true }).first().waitFor();

  await cluster.server.end('SIGTERM');
  await shows('No connection to core node');
  t.deepEqual(
    complaints.filter((text) => !/Failed to load resource|ERR_/.test(text)),
    [],
  );
  await cluster.restartServer();
  await shows('1 of 2 failing since');
  service.answer = 200;
  await shows(/^1 service available\.$/);
});

withChromium('a page that cannot know the registry does not call it empty', async (t) => {
  const [missing, http] = (await freePorts(2)) as [number, number];
  const flags = ['--endpoints', `127.0.0.1:${missing}`, '--http-addr', `127.0.0.1:${http}`, '--node', 'host-1'];
  await startRollcall(t, ['agent', ...flags, '--advertise', '127.0.0.1']);
  const { page } = await openPage(t, `http://127.0.0.1:${http}/ui/`);
  await page.getByRole('heading', { level: 1, name: 'The registry cannot be read.' }).waitFor();
  t.false(await page.getByText('Register a process').isVisible());
  t.is(await page.getByRole('link', { name: 'Services' }).textContent(), 'Services');
});

withChromium('a dead host, maintenance and draining are three different things', async (t) => {
  const cluster = await startCluster(t);
  const [first, second] = [await cluster.addAgent('host-1'), await cluster.addAgent('host-2')];
  const service = await startService(t);
  await register(first.url, { Name: 'web', ID: 'web-1', Port: service.port });
  await register(second.url, { Name: 'web', ID: 'web-2', Port: 1 });
  await put(cluster, '/rollcall/services/db/db-1', '127.0.0.1:5432');
  const { page } = await openPage(t, `${first.url}/ui/#/services/web`);
  const headline = page.getByRole('heading', { level: 1 });
  await headline.filter({ hasText: /^2 services available\.$/ }).waitFor();

  await second.agent.end('SIGKILL');
  await headline.filter({ hasText: /host-2: failed since (\w+ )?\d\d:\d\d, with 1 instance/ }).waitFor();

  const details = page.getByRole('complementary');
  await details.getByText('web-1', { exact: true }).click();
  await details.getByRole('button', { name: 'Maintenance…' }).click();
  await details.getByRole('textbox', { name: 'Reason' }).fill('new disk');
  await details.getByRole('button', { name: 'Begin maintenance' }).click();
  await details
    .getByText(/new disk/)
    .filter({ visible: true })
    .first()
    .waitFor();

  await page.getByRole('link', { name: 'db', exact: true }).click();
  await details.getByText('db-1', { exact: true }).click();
  await details.getByRole('button', { name: 'Drain…' }).click();
  await details.getByRole('button', { name: 'Drain db-1' }).click();
  const isDrained = details.getByText('draining', { exact: true });
  await isDrained.waitFor();
  await page
    .getByRole('row')
    .filter({ hasText: /^db.*paused/ })
    .waitFor();
  const putBack = async (): Promise<void> => {
    await details.getByRole('button', { name: 'Undo the drain…' }).click();
    await details.getByRole('button', { name: 'Put it back' }).click();
    await isDrained.waitFor({ state: 'detached' });
  };
  await putBack();
  // Its agent, on another host, does not undo it.
  await register(first.url, { Name: 'api', ID: 'api-1', Port: 2 });
  await page.goto(`${cluster.serverUrl}/ui/#/services/api`);
  await details.getByText('api-1', { exact: true }).click();
  await details.getByRole('button', { name: 'Drain…' }).click();
  await details.getByRole('button', { name: 'Drain api-1' }).click();
  await isDrained.waitFor();
  await putBack();

  await page.getByRole('link', { name: 'Events' }).click();
  await page
    .getByRole('listitem')
    .filter({ hasText: /api-1.*drained on the dashboard by somebody at/ })
    .waitFor();
  await page
    .getByRole('listitem')
    .filter({ hasText: /maintenance.*web-1.*new disk/ })
    .waitFor();
  t.pass();
});

withChromium('a drain says who may still return the instance, and when it can be stopped', async (t) => {
  const cluster = await startCluster(t);
  await put(cluster, '/rollcall/services/db/db-1', '127.0.0.1:5432');
  const [dnsPort, httpPort] = (await freePorts(2)) as [number, number];
  const flags = ['--endpoints', cluster.serverUrl, '--listen', `127.0.0.1:${dnsPort}`, '--ttl', '1s'];
  const dns = await startRollcall(t, ['dns', ...flags, '--listen-metrics-urls', `http://127.0.0.1:${httpPort}`]);
  const { page } = await openPage(t, `${cluster.serverUrl}/ui/#/services/db`);
  const details = page.getByRole('complementary');
  await details.getByText('db-1', { exact: true }).click();
  dns.kill('SIGSTOP');
  try {
    await details.getByRole('button', { name: 'Drain…' }).click();
    await details.getByRole('button', { name: 'Drain db-1' }).click();
    await details
      .getByRole('status')
      .filter({ hasText: /^Clients may still get it: waiting for dns on / })
      .waitFor();
  } finally {
    dns.kill('SIGCONT');
  }
  await details.getByRole('status').filter({ hasText: 'No client gets it any more, so you can stop it.' }).waitFor();
  t.pass();
});

withChromium('on a phone, a service opens at its details, and the list is where it was afterwards', async (t) => {
  const cluster = await startCluster(t);
  for (let index = 10; index < 40; index++) await put(cluster, `/rollcall/services/s${index}/1`, '127.0.0.1:80');
  const { page } = await openPage(t, `${cluster.serverUrl}/ui/`, { viewport: { width: 390, height: 800 } });
  const link = page.getByRole('link', { name: 's30', exact: true });
  await page.getByRole('heading', { name: '30 services available.' }).waitFor();
  await page.evaluate('scrollTo(0, 1200)');
  const before = await link.boundingBox();
  await link.click();
  const heading = page.getByRole('complementary').getByRole('heading', { name: 's30' });
  // Not page.waitForFunction: the Content-Security-Policy refuses its second attempt.
  const top = 'document.querySelector(".details")?.getBoundingClientRect().top';
  await eventually('the details at the top', () => page.evaluate(`Math.abs(${top}) < 5`));
  t.true(await heading.isVisible());
  await page.getByRole('link', { name: 'Close the details' }).click();
  // Not the same scrollY: the sentence above the list may have grown meanwhile.
  await eventually('the list where it was', async () => isDeepStrictEqual(await link.boundingBox(), before));
});

withChromium('the row under the pointer stays there, although the sentence above the list grows', async (t) => {
  const cluster = await startCluster(t);
  for (let index = 10; index < 30; index++) await put(cluster, `/rollcall/services/s${index}/1`, '127.0.0.1:80');
  const { page } = await openPage(t, `${cluster.serverUrl}/ui/`);
  const headline = page.getByRole('heading', { level: 1 });
  await headline.filter({ hasText: '20 services available.' }).waitFor();
  const row = page.getByRole('link', { name: 's15', exact: true });
  await row.hover();
  const before = await row.boundingBox();
  await put(cluster, '/rollcall/services/s10/1', '{"address":"127.0.0.1","port":80,"status":"critical"}');
  await headline.filter({ hasText: 's10: none of 1 available' }).waitFor();
  t.deepEqual(await row.boundingBox(), before);
  await put(cluster, '/rollcall/services/s10/1', '127.0.0.1:80');
  await headline.filter({ hasText: /^20 services available\.$/ }).waitFor();
  t.deepEqual(await row.boundingBox(), before);
});

withChromium('the page asks for a user on a core node, and for a token on an agent', async (t) => {
  const cluster = await startCluster(t);
  await put(cluster, '/rollcall/services/db/db-1', '127.0.0.1:5432');
  const token = 'a-token-of-sixteen-characters';
  const { url } = await cluster.addAgent('host-1', ['--http-token', token]);
  const agent = await openPage(t, `${url}/ui/`);
  const answered = { hasText: '1 service available.' };
  await agent.page.getByLabel('Token of this agent').fill('another-token-of-some-length');
  await agent.page.getByRole('button', { name: 'Open' }).click();
  await agent.page.getByRole('alert').filter({ hasText: 'ACL not found' }).waitFor();
  await agent.page.getByLabel('Token of this agent').fill(token);
  await agent.page.getByRole('button', { name: 'Open' }).click();
  await agent.page.getByRole('heading', { level: 1 }).filter(answered).waitFor();

  const call = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${cluster.serverUrl}/v3/auth/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(await response.text());
  };
  await call('user/add', { name: 'root', password: 'secret' });
  await call('user/grant', { user: 'root', role: 'root' });
  await call('enable', {});
  const { page } = await openPage(t, `${cluster.serverUrl}/ui/`);
  await page.getByLabel('User').fill('root');
  await page.getByLabel('Password').fill('secret');
  await page.getByRole('button', { name: 'Open' }).click();
  await page.getByRole('heading', { level: 1 }).filter(answered).waitFor();
  t.deepEqual(await axeViolations(page), []);
});

withChromium('names and output full of markup, escapes and long text are shown as text', async (t) => {
  const cluster = await startCluster(t);
  const hostile = '<img src=x onerror=alert(1)>\u202e\u001b[31m</script>';
  const checks = [{ id: hostile, status: 'critical', output: hostile.repeat(50) }];
  const instance = { address: '10.0.0.1', port: 1, status: 'critical', tags: [hostile], node: hostile, checks };
  await put(
    cluster,
    `/rollcall/services/${hostile.replace('/', '')}/a`,
    JSON.stringify({ ...instance, meta: { a: hostile } }),
  );
  await put(cluster, '/rollcall/services/long/a', `{"address":"10.0.0.1","port":1,"x":"${'y'.repeat(65_000)}"}`);
  const { page, complaints } = await openPage(t, `${cluster.serverUrl}/ui/`);
  await page.getByRole('link', { name: 'onerror' }).first().click();
  await page.getByRole('complementary').getByText('\\u202e').first().waitFor();
  for (const view of ['Nodes', 'Cluster', 'Keys']) await page.getByRole('link', { name: view }).click();
  t.is(await page.locator('img').count(), 0);
  t.deepEqual(complaints, []);
});

withChromium('everything can be reached from the keyboard', async (t) => {
  const cluster = await startCluster(t);
  for (const name of ['cart', 'db', 'web']) await put(cluster, `/rollcall/services/${name}/1`, '127.0.0.1:80');
  const { page } = await openPage(t, `${cluster.serverUrl}/ui/`);
  const focused = (): Promise<string> => page.evaluate('document.activeElement.textContent');
  await page.getByRole('link', { name: 'web', exact: true }).waitFor();
  await page.keyboard.press('/');
  await page.keyboard.type('is:ok');
  await page.keyboard.press('ArrowDown');
  t.is(await focused(), 'cart');
  await page.keyboard.press('j');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('k');
  t.is(await focused(), 'db');
  await page.keyboard.press('Enter');
  await page.getByRole('complementary').filter({ hasText: 'rollcall explain db' }).waitFor();
  t.regex(await focused(), /^dbClose/);
  await page.keyboard.press('Escape');
  await page.getByRole('complementary').waitFor({ state: 'detached' });
  t.is(await focused(), 'db');
});

withChromium('no view breaks a rule of accessibility, light and wide, dark and narrow', async (t) => {
  const cluster = await startCluster(t);
  const { url } = await cluster.addAgent('host-1');
  const failing = { Name: 'web', ID: 'web-1', Port: 1, Check: { TCP: '127.0.0.1:1', Interval: '1s' } };
  await register(url, failing);
  await register(url, { Name: 'api', ID: 'api-1', Port: 2, Tags: ['v1'] });
  for (const [colorScheme, width] of [
    ['light', 1440],
    ['dark', 390],
  ] as const) {
    const { page } = await openPage(t, `${url}/ui/#/services/web`, { colorScheme, viewport: { width, height: 844 } });
    await page.getByRole('complementary').getByText('critical').first().waitFor();
    for (const view of ['services/web', 'services', 'nodes', 'cluster', 'keys']) {
      await page.evaluate(`location.hash = '#/${view}'`);
      t.deepEqual(await axeViolations(page), [], `${view}, ${colorScheme}, ${width} pixels`);
    }
  }
});
