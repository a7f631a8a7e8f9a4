// The dashboard in the hands of a hurried operator: double clicks, slow answers, Back, reloads and restarts.
// All tests share one core node, one host and one Chromium, and each has services of its own.

import { createServer, get } from 'node:http';
import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import { keyId } from '../../../dashboard/page/model/key-ids.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { openPage } from '../../harness/browser.ts';
import { dnsClient } from '../../harness/dns-client.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, type Running, type Scope, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { button, carryOut, details, fileScope, item, link, row, says, textsDuring } from './operator-site.ts';

const withChromium = withTools('chromium').serial;
const file = fileScope();
let [core, host, dnsPort, proxyPort] = ['', '', 0, 0];
let server: Running;
let startServer: () => Promise<void>;

async function startHost(scope: Scope, node: string, ...flags: string[]) {
  const [port] = await freePorts(1);
  const own = [`--endpoints=${core}`, `--http-addr=127.0.0.1:${port}`, `--node=${node}`, '--advertise=127.0.0.1'];
  const role = flags[0] === 'host' ? flags : ['agent', '--lease-ttl=2s', ...flags];
  return { url: `http://127.0.0.1:${port}`, process: await startRollcall(scope, [...role, ...own]) };
}

test.before(async (t) => {
  t.timeout(180_000);
  const [client, peer, etcdPort, ...others] = await freePorts(5);
  [dnsPort, proxyPort] = others;
  const argv = serverArgs(memoryDirectory(file), { client, peer });
  startServer = async () => {
    server = await startRollcall(file, argv);
  };
  await startServer();
  core = `http://127.0.0.1:${client}`;
  const proxy = [`--proxy-listen-addr=127.0.0.1:${etcdPort}`, `--proxy-http-listen=127.0.0.1:${proxyPort}`];
  const flags = [`--dns-listen=127.0.0.1:${dnsPort}`, '--zone=east', '--node-meta=rack=r1', ...proxy];
  host = (await startHost(file, 'home', 'host', ...flags)).url;
  await eventually('the journal', async () => /home/.test(await run('service history')));
});

test.beforeEach((t) => t.timeout(180_000));

async function run(command: string, endpoint = core): Promise<string> {
  const { exitCode, stderr, stdout } = await runToEnd([`--endpoints=${endpoint}`, ...command.split(' ')]);
  if (exitCode !== 0) throw new Error(`${command}: ${stderr}`);
  return stdout;
}

async function send(url: string, body?: unknown, method = 'PUT'): Promise<void> {
  const response = await fetch(url, { method, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
}

function register(id: string, fields: object = {}, url = host): Promise<void> {
  const Check = { TTL: '1h', Status: 'passing' };
  return send(`${url}/v1/agent/service/register`, { Name: id.split('-')[0], ID: id, Port: 1, Check, ...fields });
}

const open = (t: ExecutionContext, hash: string, url = core) => openPage(t, `${url}/ui/#/${hash}`);
const focused = (page: Page): Promise<string> =>
  page.evaluate('document.activeElement.tagName + " " + document.activeElement.textContent');
/** The time of the latest entry with this text in the history. */
const recorded = (text: RegExp, service = ''): Promise<number> =>
  eventually(`${text} in the history`, async () => {
    const entries = JSON.parse(await run(`service history -w json ${service}`.trim()));
    return entries.findLast((entry) => text.test(JSON.stringify(entry)))?.atMs;
  });

withChromium('an outage stays in the past after a drain, whose end does not heal the instance', async (t) => {
  for (const id of ['shop-1', 'shop-2']) await register(id);
  await recorded(/shop-2/);
  await send(`${host}/v1/agent/check/fail/service:shop-1?note=no+disk`);
  const failedMs = await recorded(/no disk/, 'shop');
  const { page, complaints } = await open(t, 'services/shop');
  await carryOut(page, 'Drain…', 'Drain shop-1');
  await recorded(/"draining"/, 'shop');
  await button(page, 'Undo the drain…').waitFor();
  t.is(await focused(page), 'BUTTON Undo the drain…');
  await page.goto(`${core}/ui/#/services/shop?at=${failedMs}`);
  await row(page, /^shop.*failing.*1\/2/).waitFor();
  await item(page, /critical.*shop-1.*no disk/).waitFor();
  t.is(await button(page, 'Undo the drain…').count(), 0);
  await button(page, 'Back to now').click();
  await carryOut(page, 'Undo the drain…', 'Put it back');
  await button(page, 'Drain…').waitFor();
  t.is(await focused(page), 'BUTTON Drain…');
  await link(page, 'What happened to shop').click();
  await item(page, /critical.*shop-1.*put back on the dashboard; no disk/).waitFor();
  t.regex(await run('service history shop'), /critical > draining \(critical\).*\n.*draining \(critical\) > critical/);
  t.deepEqual(complaints, []);
});

withChromium('a failed host counts in its zone, and is in the past with its facts after its return', async (t) => {
  const flags = ['--zone=east', '--node-meta=rack=r10'];
  const lost = await startHost(t, 'lost', ...flags);
  for (const id of ['mail-1', 'mail-2']) await register(id, {}, lost.url);
  await recorded(/mail-2/);
  const { page } = await open(t, 'cluster');
  await row(page, /^east23\/4$/).waitFor();
  await lost.process.end('SIGKILL');
  await row(page, /^east2, of which 1 failed1\/4$/).waitFor();
  const failedMs = await recorded(/"expired","kind":"node"/);
  await startHost(t, 'lost', ...flags);
  await page.goto(`${core}/ui/#/nodes?at=${failedMs}`);
  await row(page, /^lostfailed since .*127\.0\.0\.1east.*rack=r10/).waitFor();
  await page.getByRole('searchbox').fill('rack=r1');
  await page.getByText('1 of 2').waitFor();
  t.regex(await row(page, /^home/).innerText(), /127\.0\.0\.1\s+east/);
});

withChromium('the past names an instance that was deregistered, and Back to now ends it also in a pause', async (t) => {
  await register('brief-7', { Port: 4711 });
  const registeredMs = await recorded(/brief-7/);
  await send(`${host}/v1/agent/service/deregister/brief-7`);
  await recorded(/deregistered/, 'brief');
  const { page } = await open(t, `services/brief?at=${registeredMs}`);
  await item(page, /passing.*brief-7.*home.*127\.0\.0\.1:4711/).waitFor();
  await page.goto(`${core}/ui/#/events`);
  await button(page, 'Pause').click();
  await page.goto(`${core}/ui/#/events?at=${registeredMs - 3_600_000}`);
  await page.getByText('Nothing had been recorded by then.').waitFor();
  await button(page, 'Back to now').click();
  await item(page, /deregistered.*brief-7/).waitFor();
  t.is(await button(page, 'Continue').count(), 1);
});

withChromium('a key that was deleted again is listed with the last time', async (t) => {
  await send(`${host}/v1/kv/twice`, 1);
  const { page } = await open(t, `keys/${keyId('twice', true)}`);
  await carryOut(page, 'Delete…', 'Delete');
  const listed = async () => (await (await fetch(`${core}/ui/data/keys/deleted`)).json()).keys[0];
  const first = await listed();
  await page.goto(`${core}/ui/#/keys/.folder.${keyId('', true)}`);
  const buffer = Buffer.from(JSON.stringify([{ key: 'twice', flags: 0, value: btoa('2') }]));
  await button(page, 'Export…').waitFor();
  await page.locator('[type=file]').setInputFiles({ name: 'keys.json', mimeType: 'application/json', buffer });
  await button(page, 'Import 1 key').click();
  await page.getByText('The import is complete.').waitFor();
  const beforeMs = Date.now();
  await run('kv delete twice');
  await link(page, 'Recently deleted').click();
  await item(page, /^twice deleted (\w+ )?\d/).waitFor();
  const second = await listed();
  t.true(second.atMs >= beforeMs && beforeMs > first.atMs);
  // Consul's API leaves no time.
  await send(`${host}/v1/kv/twice`, 3);
  await send(`${host}/v1/kv/twice`, undefined, 'DELETE');
  await page.reload();
  await item(page, /^twice deleted again, some time after/).waitFor();
});

withChromium('the callers of an alias are on its map, in the search, and among those of its service', async (t) => {
  const backend = createServer((_, response) => response.end('ok'));
  await nextEvent(backend.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void backend.close().closeAllConnections());
  await register('cart-1', { Port: backend.address().port });
  await run('service alias set basket cart');
  await eventually('the report of the host', async () => {
    const call = get({ host: '127.0.0.1', port: proxyPort, headers: { host: 'basket.service.rollcall.internal' } });
    (await nextEvent(call, 'response'))[0].resume();
    return /home/.test(await run('service callers basket'));
  });
  const { page } = await open(t, 'map');
  await page.getByRole('searchbox').fill('basket');
  await page.getByRole('searchbox').press('Enter');
  await details(page).getByText('alias of cart').waitFor();
  t.regex(await details(page).getByRole('list', { name: 'Hosts that use it' }).innerText(), /home/);
  await link(page, 'Its callers').click();
  await item(page, /home.*proxy · as basket/).waitFor();
  await details(page)
    .getByText(/alias of cart.*service: ok/)
    .waitFor();
  await page.getByRole('searchbox').fill('basket');
  await row(page, /^cart/).getByRole('link').dblclick();
  await details(page).getByText('cart-1', { exact: true }).waitFor();
  await item(page, /home.*proxy · as basket/).waitFor();
});

withChromium('an instance with a share of zero is not among those that clients get', async (t) => {
  for (const [at, tag] of ['v1', 'v1', 'canary'].entries())
    await register(`news-${at}`, { Tags: [tag], Address: `127.0.0.${at + 1}` });
  await run('service split news canary=0');
  const { page } = await open(t, 'services?filter=127.0.0.3');
  await row(page, /^news.*ok1 hidden2\/3/).waitFor();
  t.is((await dnsClient(dnsPort).resolve4('news.service.rollcall.internal')).length, 2);
  t.regex(await run('service list'), /^news\s+2\s+3\s/m);
});

withChromium('a drained host that has stopped keeps a row, where the drain can be undone', async (t) => {
  const name = `host-with-a-name-that-is-much-too-long-for-its-column-${'x'.repeat(8)}`;
  const other = await startHost(t, name);
  await register('job-1', {}, other.url);
  const { page } = await open(t, `nodes/${name}`);
  await details(page).getByText('job-1').waitFor();
  await button(page, 'Drain…').click();
  await page.getByRole('alert').filter({ hasText: 'the last available instance of job.' }).waitFor();
  await button(page, `Drain all instances on ${name}`).click();
  await page
    .getByRole('status')
    .filter({ hasText: /has dropped its instances.*Confirmed by host on home/ })
    .waitFor();
  await other.process.end('SIGINT');
  await link(page, 'Close the details').click();
  const note = row(page, name).getByText('no agent, drained');
  const [own, cell] = [await note.boundingBox(), await row(page, name).getByRole('rowheader').boundingBox()];
  t.true(own.x + own.width <= cell.x + cell.width, 'the name does not push the state out');
  await link(page, name).click();
  await carryOut(page, 'Undo the drain…', 'Put the node back');
  await row(page, name).waitFor({ state: 'detached' });
  t.notRegex(await run('node list'), /drained/);
});

withChromium('neither a double click nor a repeated key confirms anything', async (t) => {
  await register('solo-1');
  await send(`${host}/v1/kv/text`, 'kept');
  const { page, complaints } = await open(t, 'services/solo');
  const changes: string[] = [];
  page.on('request', (request) => request.method() === 'GET' || changes.push(request.url()));
  await details(page).getByText('solo-1', { exact: true }).click();
  await button(page, 'Drain…').dblclick();
  await page.getByText('Clients will not get solo-1 of solo on home until somebody undoes the drain.').waitFor();
  await page.getByRole('alert').filter({ hasText: 'This takes the last available instance of solo.' }).waitFor();
  await button(page, 'Cancel').click();
  for (let presses = 0; presses < 4; presses++) await page.keyboard.press('Enter');
  await link(page, 'Keys').click();
  await link(page, 'text').click();
  await button(page, 'Edit').click();
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.press('Control+a');
  await page.keyboard.type('typed');
  await button(page, 'Cancel').dblclick();
  await button(page, 'Discard my text').waitFor();
  t.is(await page.getByRole('textbox').textContent(), 'typed');
  await button(page, 'Review…').dblclick();
  await button(page, 'Save').waitFor();
  await page.evaluate("location.hash = '#/nodes/home'");
  await button(page, 'Drain…').dblclick();
  await page.getByText(/^Clients will not get the \d+ instances on home/).waitFor();
  // Even a click that the browser takes for a single one.
  await button(page, 'Cancel').click();
  await page.evaluate(`(async () => {
    document.querySelector('.actions button').click();
    await new Promise((resolve) => setTimeout(resolve));
    document.querySelector('.actions [type=submit]').click();
  })()`);
  await button(page, 'Drain all instances on home').click({ trial: true });
  t.deepEqual([changes, complaints], [[], []]);
});

withChromium('with eight tabs, a drain is carried out and reaches all; what is sent has no Cancel', async (t) => {
  await register('tabs-1');
  const { page } = await open(t, 'services?filter=tabs');
  const tabs = [page];
  while (tabs.length < 8) {
    tabs.push(await page.context().newPage());
    await tabs.at(-1).goto(page.url());
    await row(tabs.at(-1), /^tabs.*1\/1/).waitFor();
  }
  const [last, held] = [tabs.at(-1), Promise.withResolvers<void>()];
  await last.route('**/data/instance/*', (route) => held.promise.then(() => route.continue()));
  await link(last, 'tabs').click();
  await details(last).getByText('tabs-1', { exact: true }).click();
  await button(last, 'Drain…').click();
  await button(last, 'Drain tabs-1').click();
  await last.getByText('Sent. Waiting for the answer…').waitFor();
  t.is(await button(last, 'Cancel').count(), 0);
  held.resolve();
  for (const tab of tabs) await row(tab, /^tabs.*0\/1/).waitFor();
  await send(`${host}/v1/agent/service/deregister/tabs-1`);
});

withChromium('the drain of an instance outlasts that of its host', async (t) => {
  const other = await startHost(t, 'pair');
  for (const id of ['duo-1', 'duo-2']) await register(id, {}, other.url);
  const { page } = await open(t, 'services/duo');
  await details(page).getByText('duo-1', { exact: true }).click();
  await button(page, 'Drain…').click();
  await details(page).getByText('duo-2', { exact: true }).waitFor();
  t.is(await page.getByRole('alert').count(), 0, 'it is not the last one');
  await button(page, 'Drain duo-1').click();
  await row(page, /^duo.*1\/2/).waitFor();
  await page.goto(`${core}/ui/#/nodes/pair`);
  await carryOut(page, 'Drain…', 'Drain all instances on pair');
  await item(page, /draining.*duo-2/).waitFor();
  await page.goto(`${core}/ui/#/services/duo`);
  await link(page, 'Its whole node is drained.').waitFor();
  t.is(await button(page, 'Undo the drain…').count(), 0);
  await link(page, 'Its whole node is drained.').click();
  await carryOut(page, 'Undo the drain…', 'Put the node back');
  await item(page, /passing.*duo-2/).waitFor();
  t.is(await item(page, /draining.*duo-1/).count(), 1);
  await other.process.end('SIGINT');
});

withChromium(
  'while an answer is slow, no button acts on the service before; a failure ends with its question',
  async (t) => {
    for (const id of ['web-1', 'db-1']) await register(id);
    const { page } = await open(t, 'services/web');
    await details(page).getByText('web-1', { exact: true }).click();
    await page.route('**/data/instance/*', (route) => route.abort());
    await button(page, 'Drain…').click();
    await button(page, 'Drain web-1').click();
    await page.getByText('The server did not answer. The change may not have been made.').waitFor();
    await button(page, 'Cancel').click();
    await page.getByText('did not answer').waitFor({ state: 'detached' });
    const slow = Promise.withResolvers<void>();
    await page.route('**/data/service/db', (route) => slow.promise.then(() => route.continue()));
    await link(page, 'db').click();
    await details(page).getByText('Loading…').waitFor();
    t.deepEqual(
      [await details(page).getByRole('button').count(), await details(page).getByText('web').count()],
      [0, 0],
    );
    slow.resolve();
    await details(page).getByText('db-1', { exact: true }).waitFor();
  },
);

withChromium('a reload and Back keep the filter, the opened instance and the time; checks have names', async (t) => {
  const Checks = [
    { Name: 'Front page', HTTP: 'http://127.0.0.1:1/health', Interval: '1h' },
    { Name: 'Queue depth', TTL: '1h' },
  ];
  await register('orders-1', { Check: undefined, Checks });
  await register('orders-2');
  await send(`${host}/v1/agent/check/fail/service:orders-1:2?note=too+long`);
  const { page } = await open(t, 'services/orders');
  await page.getByText('http://127.0.0.1:1/health', { exact: true }).waitFor();
  await page.locator('.chain').getByText('Queue depth: too long').waitFor();
  t.notRegex(await details(page).locator('.instances').innerText(), /service:orders-1/);
  await details(page).getByText('orders-2', { exact: true }).click();
  await page.getByRole('searchbox').fill('is:critical orders');
  const isKept = async (): Promise<void> => {
    await page.locator('.instances [open]').filter({ hasText: 'orders-2' }).waitFor();
    t.is(await page.getByRole('searchbox').inputValue(), 'is:critical orders');
    await row(page, /^orders/).waitFor();
  };
  await page.reload();
  await isKept();
  await link(page, 'Events').click();
  await page.goBack();
  await isKept();
  await page.getByRole('slider').press('Home');
  await says(page, /^At /);
  await page.getByRole('link', { name: 'Nodes' }).click();
  await page.reload();
  await says(page, /^At /);
  // Browsers ignore links after too many changes of the address.
  await page.evaluate(`for (let length = 1; length <= 300; length++) {
    filter.value = 'x'.repeat(length);
    filter.dispatchEvent(new Event('input'));
  }`);
  await page.waitForURL(/x{300}/);
  await page.getByRole('link', { name: 'Cluster' }).click();
  await page.getByText('One member.').waitFor();
});

withChromium('the events of a service are found behind hundreds of others', async (t) => {
  await register('payments-1');
  await recorded(/payments-1/);
  for (let call = 0; call < 6; call++) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: btoa(`/rollcall/services/bulk/${call}-${at}`), value: btoa('127.0.0.1:80') },
    }));
    await send(`${core}/v3/kv/txn`, { success }, 'POST');
  }
  await recorded(/"5-99"/, 'bulk');
  const { page } = await open(t, 'events');
  await page.getByText(/^These are the latest 500 of \d+ events/).waitFor();
  await page.goto(`${core}/ui/#/services/payments`);
  await link(page, 'What happened to payments').click();
  await item(page, /registered.*payments-1/).waitFor();
  t.is(await page.getByRole('listitem').count(), (await run('service history payments')).match(/payments-1/g).length);
});

withChromium('an idle page asks only as often as it must, and keeps its list while the server restarts', async (t) => {
  await register('idle-1');
  await recorded(/idle-1/);
  // In ten seconds. Any view may also ask for the names of the datacenters.
  const most = { services: 0, 'services/idle': 11, map: 3, 'nodes/home': 2, events: 1, cluster: 0, keys: 8 };
  const tabs = [];
  for (const hash of Object.keys(most)) {
    const { page } = await open(t, hash);
    await page.locator('.view > *').first().waitFor();
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    tabs.push({ hash, page });
  }
  const requests = (): Promise<string[][]> =>
    Promise.all(
      tabs.map(async ({ page }) => {
        const paths: string[] = [];
        const add = (request) => /data\/(home|datacenters)/.test(request.url()) || paths.push(request.url());
        page.on('request', add);
        // Nothing can show that nothing happens, except time.
        await page.waitForTimeout(10_000);
        page.off('request', add);
        return paths;
      }),
    );
  for (const [at, paths] of (await requests()).entries())
    t.true(paths.length <= most[tabs[at].hash], `${tabs[at].hash}: ${paths}`);
  const [{ page }] = tabs;
  const texts = await textsDuring(page, async () => {
    await server.end('SIGTERM');
    for (const tab of tabs) await says(tab.page, 'No connection');
    for (const paths of await requests())
      t.true(paths.length <= 5 && paths.every((it) => it.endsWith('/stream')), `${paths}`);
    await startServer();
    await says(page, /services available/);
  });
  t.is(/No service is registered|Register a process|Reading the registry…/.exec(texts)?.[0], undefined);
});

withChromium('through a restart of rollcall dev, the page keeps its list, and a drain stays', async (t) => {
  const [client, peer, http, dns, proxy] = await freePorts(5);
  const ports = Object.entries({ client, peer, http, dns, proxy }).map(([name, port]) => `--${name}-port=${port}`);
  const argv = ['dev', `--data-dir=${memoryDirectory(t)}`, ...ports];
  const [dev, url] = [await startRollcall(t, argv), `http://127.0.0.1:${http}`];
  for (const at of [1, 2]) await register(`web-${at}`, { Address: `127.0.0.${at}` }, url);
  const pages = [
    (await open(t, 'services/web', url)).page,
    (await open(t, 'services', `http://127.0.0.1:${client}`)).page,
  ];
  await details(pages[0]).getByText('web-1', { exact: true }).click();
  await carryOut(pages[0], 'Drain…', 'Drain web-1');
  await row(pages[1], /^web.*1\/2/).waitFor();
  const restart = async (): Promise<void> => {
    await dev.end('SIGINT');
    for (const page of pages) await says(page, 'No connection');
    for (const page of pages)
      t.is(await page.locator('.outdated').getByRole('link', { name: 'web', exact: true }).count(), 1);
    await startRollcall(t, argv);
    for (const page of pages) await says(page, /^1 service available/);
  };
  let ofCore = '';
  const ofHost = await textsDuring(pages[0], async () => {
    ofCore = await textsDuring(pages[1], restart);
  });
  t.false((ofHost + ofCore).includes('No service is registered'));
  await row(pages[0], /^web.*1\/2/).waitFor();
  t.deepEqual(await dnsClient(dns).resolve4('web.service.rollcall.internal'), ['127.0.0.2']);
  for (const at of [1, 2]) await send(`${url}/v1/agent/service/deregister/web-${at}`);
  await says(pages[1], 'No service is registered');
});
