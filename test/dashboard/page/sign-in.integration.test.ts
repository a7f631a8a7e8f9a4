// Who gets into the dashboard and what they see: links, passwords, ACLs and another datacenter, on real
// processes, over HTTP and in Chromium.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { request } from 'node:https';
import test from 'ava';
import { fetchText } from '../../../common/http/send-request.ts';
import { pemTls } from '../../../common/tls/client-tls.ts';
import { sessionHeader } from '../../../dashboard/messages.ts';
import { holderRows, modeRow, policyRow } from '../../access/acl/records.ts';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { withTools } from '../../harness/tools.ts';

test.after.always(closeBrowser);

const keyPath = (key: string): string => `/ui/data/key?key=${Buffer.from(key).toString('base64url')}`;
const secretOf = (link: string): string => link.trim().split('/').at(-1)!;

function browserOf(core: Machine, endpoint = core.endpoint, ca = core.file('tls/ca.pem')) {
  const send = (method: string, path: string, headers: object, body?: object) =>
    fetchText({
      url: new URL(`https://${endpoint}${path}`),
      ...{ method, headers, body: JSON.stringify(body), tls: pemTls({ ca }), timeoutMs: 60_000, bytesMax: 1 << 22 },
    });
  return {
    send,
    signIn: async (proof: object) => JSON.parse((await send('POST', '/ui/session', {}, proof)).text),
    status: async (session: string, path = '/ui/data/events', method = 'GET') =>
      (await send(method, path, { [sessionHeader]: session })).status,
  };
}

withTools('openssl').serial('a session works on every core node, with its own rights, until it ends', async (t) => {
  t.timeout(240_000);
  const [core, other] = await foundCluster(t, 2);
  const [one, two] = [browserOf(core), browserOf(other)];
  await core.run('put', '/rollcall/services/db/db-1', '127.0.0.1:5432');
  const drain = '/ui/data/instance/drain?service=db&slot=db-1';
  const link = secretOf(await core.run('dashboard', 'link', '--for=Anna'));
  t.is(await one.status(link), 401, 'a link is no session');
  const { session: reader } = await two.signIn({ link });
  t.regex((await one.signIn({ link })).message, /this link was used/);
  t.regex((await one.signIn({ link: reader })).message, /this link was used/, 'a session cannot renew itself');
  t.deepEqual([await one.status(reader), await one.status(reader, drain, 'POST')], [200, 403]);
  t.is(await one.status(reader, keyPath('/rollcall-join/authority')), 403);
  for (const headers of [{ [sessionHeader]: reader }, { authorization: reader }])
    t.is((await one.send('POST', '/v3/kv/range', headers, { key: 'YQ==' })).status, 401, 'it counts only below /ui');
  t.is((await one.send('GET', '/ui/data/events', { [sessionHeader]: reader, origin: 'https://a.test' })).status, 403);

  const { session: writer } = await one.signIn({
    link: secretOf(await core.run('dashboard', 'link', '--write', '--for=Ben')),
  });
  await core.hasJournal();
  t.is(await two.status(writer, drain, 'POST'), 200);
  await eventually('the history', async () => /Ben at 127/.test(await core.run('service', 'history', 'db')));
  t.regex(await core.run('dashboard', 'sessions'), /Anna +link +read +127.0.0.1.*\n.*Ben +link +write/);
  await core.run('dashboard', 'revoke', 'Ben');
  t.deepEqual([await two.status(writer, drain, 'POST'), await two.status(reader)], [401, 200]);

  await core.run('user', 'add', 'cleo:secret');
  t.regex((await one.signIn({ name: 'cleo', password: 'wrong' })).message, /authentication failed/);
  const { session } = await one.signIn({ name: 'cleo', password: 'secret' });
  t.is(await two.status(session), 403);
  await core.run('user', 'grant-role', 'cleo', 'rollcall-reader');
  await eventually('the role counts', async () => (await two.status(session)) === 200);
  t.is(await two.status(session, keyPath('app/secret')), 403);
  t.is(await one.status(session, drain, 'POST'), 403);
  await core.run('user', 'grant-role', 'cleo', 'root');
  t.is(await one.status(session, drain, 'POST'), 200, 'new rights need no new session');
  await core.run('user', 'delete', 'cleo');
  await core.run('user', 'add', 'cleo:secret');
  t.is(await one.status(session), 401);

  await core.run('auth', 'passwords', 'off');
  await t.throwsAsync(core.run('dashboard', 'link'), { message: /auth passwords on/ });
  await core.run('auth', 'passwords', 'on');
  await other.process.end('SIGTERM');
  await core.process.end('SIGTERM');
  const publicCa = await certificates(t);
  const [{ cert, key }, [port]] = [await publicCa.issue('dashboard'), await freePorts(1)];
  core.spawn(
    ...[`--listen-dashboard-urls=https://127.0.0.1:${port}`, '--dashboard-session-ttl=1s'],
    ...[`--dashboard-cert-file=${cert}`, `--dashboard-key-file=${key}`],
  );
  const trusting = browserOf(core, `127.0.0.1:${port}`, readFileSync(publicCa.cert, 'utf8'));
  await eventually('a session needs no majority', async () => (await trusting.status(reader).catch(() => 0)) === 200);
  await eventually('nor does the client port', async () => (await one.status(reader).catch(() => 0)) === 200);
  t.is((await trusting.send('POST', '/v3/auth/authenticate', {}, {})).status, 404);
  await other.start();
  const last = await trusting.signIn({ link: secretOf(await core.run('dashboard', 'link', '--url=https://a.test')) });
  t.truthy(last.session);
  await eventually('it expires', async () => (await trusting.status(last.session)) === 401);
  t.is(await trusting.status(reader, '/ui/session', 'DELETE'), 200);
  t.is(await trusting.status(reader), 401);
});

test.serial('a full cluster lets a user in to delete keys, until it has space again', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1, '--quota-backend-bytes=1MiB');
  const { send, signIn, status } = browserOf(core);
  await core.run('user', 'add', 'cleo:secret');
  await core.run('user', 'grant-role', 'cleo', 'root');
  // Below 90 % of the quota, the alarm would end by itself.
  await core.run('put', 'big', 'x'.repeat(970_000));
  await t.throwsAsync(core.run('put', 'more', 'x'.repeat(700_000)), { message: /space exceeded/ });
  const { session: ofLink } = await signIn({ link: secretOf(await core.run('dashboard', 'link', '--for=Anna')) });
  t.is(await status(ofLink), 200);

  // The alarm of an operator closes the reserve too.
  const [ca, cert, key] = ['ca', 'root-cert', 'root-key'].map((name) => core.file(`tls/${name}.pem`));
  await fetchText({
    url: new URL(`https://${core.endpoint}/v3/maintenance/alarm`),
    ...{ method: 'POST', body: '{"action":"ACTIVATE","alarm":"NOSPACE"}', tls: pemTls({ ca, cert, key }) },
    ...{ timeoutMs: 60_000, bytesMax: 1 << 22 },
  });
  const { session } = await signIn({ name: 'cleo', password: 'secret' });
  const headers = { [sessionHeader]: session, origin: 'http://proxy.test', 'x-rollcall-page': '1' };
  const { revision } = JSON.parse((await send('GET', keyPath('big'), headers)).text).current;
  const deletion = `${keyPath('big').replace('?', '/delete?')}&revision=${revision}`;
  t.is((await send('POST', deletion, { ...headers, 'sec-fetch-site': 'cross-site' })).status, 403);
  t.is((await send('POST', deletion, headers)).text, '"unrecorded"');
  await core.run('alarm', 'disarm');
  await eventually('it ends', async () => (await status(session)) === 401);
  t.is(await status(ofLink), 200);
});

/** Like nginx with its defaults: it serves the core node below a path, and replaces `Host`. */
async function reverseProxy(t, core: Machine): Promise<string> {
  const server = createServer((incoming, outgoing) => {
    const options = { method: incoming.method, headers: { ...incoming.headers, host: core.endpoint } };
    const url = `https://${core.endpoint}${incoming.url.replace('/rollcall', '')}`;
    const passed = request(url, { ...options, ca: core.file('tls/ca.pem') }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
    );
    incoming.pipe(passed.on('error', () => outgoing.destroy()));
    outgoing.on('close', () => passed.destroy());
  });
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}/rollcall`;
}

withTools('chromium').serial('a link, a reverse proxy, another datacenter and ACLs, in a browser', async (t) => {
  t.timeout(240_000);
  const [[core], [far]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  for (const service of ['web', 'payroll'])
    await core.run('put', `/rollcall/services/${service}/a~1~x`, '127.0.0.1:80');
  for (const service of ['web', 'mail', 'news'])
    await far.run('put', `/rollcall/services/${service}/a~1~x`, '127.0.0.2:80');
  await core.run('datacenter', 'add', 'dc2', await far.token('--reader'));
  const link = (await core.run('dashboard', 'link', '--for=<b>Anna', `--url=${await reverseProxy(t, core)}`)).trim();
  const { page, complaints } = await openPage(t, link);
  const says = (at, hasText: string) => at.getByRole('heading', { level: 1 }).filter({ hasText }).waitFor();
  await says(page, '2 services available');
  t.false(page.url().includes(secretOf(link)));
  await page.getByText('<b>Anna (reader)').waitFor();
  await page.getByRole('link', { name: 'dc2' }).press('Enter');
  await says(page, '3 services available');
  await page.getByRole('link', { name: 'mail' }).click();
  await page.getByRole('complementary').getByText('127.0.0.2:80').waitFor();
  t.is(await page.getByRole('link', { name: 'Keys' }).count(), 0);
  t.deepEqual([await axeViolations(page), complaints], [[], []]);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await says(page, 'Sign in');
  t.is(await core.run('dashboard', 'sessions', '-w', 'json'), '[]\n');
  await page.goto(link);
  await page.getByRole('alert').filter({ hasText: 'this link was used' }).waitFor();

  await core.run('put', '/rollcall-kv/data/pw', 'hidden value');
  await core.run('user', 'add', 'cleo:secret');
  await core.run('user', 'grant-role', 'cleo', 'rollcall-reader');
  await page.goto(`${link.split('#')[0]}#/sign-in/${secretOf(await core.run('dashboard', 'link', '--write'))}`);
  await says(page, '2 services available');
  await page.getByRole('link', { name: 'Keys' }).click();
  await page.getByRole('link', { name: 'pw' }).click();
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByRole('textbox').pressSequentially('typed ');
  await core.run('dashboard', 'revoke', '--all');
  await page.getByLabel('User').fill('cleo');
  await page.getByLabel('Password').fill('secret');
  await page.getByLabel('Password').press('Enter');
  await page.locator('.account').getByText('cleo').waitFor();
  await page.goto(`${link.split('#')[0]}#/keys/${Buffer.from('/rollcall-kv/data/pw').toString('base64url')}`);
  await page.getByText('This key cannot be read: permission denied').waitFor();
  t.is(await page.getByText('hidden value').count(), 0, 'the draft of the person before');

  const rows = [...holderRows('team', 'read service web', 'read node *'), modeRow('enforce')];
  for (const row of rows) await core.run('put', ...row);
  const host = await (await hostNode(t, 'host-4')).start(await core.token());
  const { page: team } = await openPage(t, `http://${host.endpoint}/ui/`);
  await team.getByLabel('Token').fill('team');
  await team.getByLabel('Token').press('Enter');
  await says(team, '1 service available');
  for (const path of [
    'events',
    'map',
    `past?at=${Date.now()}`,
    'service/payroll',
    'drain?service=payroll&slot=a~1~x',
  ]) {
    const response = await fetch(`http://${host.endpoint}/ui/data/${path}`, { headers: { 'x-consul-token': 'team' } });
    t.notRegex(await response.text(), /payroll/, path);
  }
  await team.getByRole('link', { name: 'dc2' }).click();
  await team.waitForURL(/dc2/);
  await says(team, '1 service available');
  await core.run('put', ...policyRow('team', 'read service web', 'read service mail', 'read node *'));
  await says(team, '2 services available');
  await far.process.end('SIGKILL');
  await says(team, 'has been unavailable');
  await team.getByRole('link', { name: 'mail' }).waitFor();
});
