// The key editor in real Chromium, on one core node and one host, and the rights of its routes.

import { readFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import type { Locator, Page } from 'playwright-core';
import type { KeyLevel } from '../../../dashboard/keys/folder-messages.ts';
import { keyId, keyName } from '../../../dashboard/page/model/key-ids.ts';
import type { KeyEdit, ShownKey } from '../../../registry/kv/key-messages.ts';
import { holderRows, modeRow, putRows } from '../../access/acl/records.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { axeViolations, closeBrowser, openPage } from '../../harness/browser.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, type Scope, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

const withChromium = withTools('chromium').serial;
const teardowns: Parameters<Scope['teardown']>[0][] = [];
const file: Scope = { teardown: (end) => void teardowns.push(end) };
let [core, host] = ['', ''];

async function startHost(scope: Scope, ...flags: string[]): Promise<string> {
  const [port] = await freePorts(1);
  const own = [`--endpoints=${core}`, `--http-addr=127.0.0.1:${port}`, `--node=host-${port}`, '--advertise=127.0.0.1'];
  await startRollcall(scope, ['agent', ...own, ...flags]);
  return `http://127.0.0.1:${port}`;
}

test.before(async (t) => {
  t.timeout(120_000);
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRollcall(file, [...serverArgs(memoryDirectory(file), { client, peer }), '--bcrypt-cost=4']);
  core = `http://127.0.0.1:${client}`;
  host = await startHost(file);
});

test.after.always(async () => {
  await closeBrowser();
  for (const end of teardowns.reverse()) await end();
});

async function putKv(name: string, body: string | Uint8Array<ArrayBuffer>): Promise<void> {
  const response = await fetch(`${host}/v1/kv/${name}`, { method: 'PUT', body });
  if ((await response.text()).trim() !== 'true') throw new Error(`${name} was not written`);
}

async function getKv(name: string): Promise<Buffer> {
  return Buffer.from(await (await fetch(`${host}/v1/kv/${name}?raw`)).arrayBuffer());
}

const button = (page: Page, name: string | RegExp): Locator => page.getByRole('button', { name, exact: true });
const openKey = (t: ExecutionContext, url: string, name: string) =>
  openPage(t, `${url}/ui/#/keys/${keyId(name, true)}`);

/** Begins a draft, and types at its beginning or its end. */
async function type(page: Page, where: 'Home' | 'End', text: string): Promise<void> {
  await button(page, 'Edit').click();
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.press(`Control+${where}`);
  await page.keyboard.type(text);
}

async function save(page: Page, verb = 'Save'): Promise<void> {
  await button(page, verb).click();
  await page.getByText(/^(Saved|Deleted|The value is back)\.$/).waitFor();
}

withChromium('a key is created, checked, deleted and put back by keyboard at the width of a phone', async (t) => {
  t.timeout(120_000);
  const { page, complaints } = await openPage(t, `${host}/ui/#/keys`, { viewport: { width: 390, height: 800 } });
  const hasEditor = (): Promise<unknown> =>
    page.evaluate("performance.getEntriesByType('resource').some(({ name }) => name.endsWith('key-editor.js'))");
  const press = async (target: Locator): Promise<void> => {
    await target.waitFor();
    for (let tabs = 0; (await target.and(page.locator(':focus')).count()) === 0; tabs++) {
      if (tabs === 30) throw new Error(`Tab does not reach ${target}`);
      await page.keyboard.press('Tab');
    }
    await page.keyboard.press('Enter');
  };
  await press(page.getByRole('link', { name: 'New key' }));
  await page.locator('input:focus').waitFor();
  t.false(await hasEditor());
  await page.keyboard.type('app/<b>db 1%\n');
  await page.locator('.cm-focused').waitFor();
  const value = '{"jk/": 12345678901234567890,\n  "<img src=x>": 1,\n}';
  await page.keyboard.type(value);
  t.deepEqual(await axeViolations(page), []);
  await press(button(page, 'Review…'));
  await page.getByText('This is not valid JSON: line 3, column 1').waitFor();
  await press(button(page, 'Save anyway'));
  await page.getByRole('link', { name: '<b>db 1%' }).waitFor();
  t.is(String(await getKv('app/%3Cb%3Edb%201%25')), value);
  await press(button(page, 'Delete…'));
  await press(button(page, 'Delete'));
  await press(button(page, /^Put back revision/));
  await press(button(page, 'Put back'));
  await page.getByText(/^put back by somebody at 127/).waitFor();
  t.is(String(await getKv('app/%3Cb%3Edb%201%25')), value);
  t.deepEqual(await axeViolations(page), []);
  t.is(await page.evaluate('document.documentElement.scrollWidth'), 390);
  t.deepEqual(complaints, []);
});

withChromium('two browsers edit one key at once, and nothing is lost', async (t) => {
  t.timeout(120_000);
  await putKv('shared?flags=42', 'a\nb\nc');
  const [{ page: one }, { page: two, complaints }] = [
    await openKey(t, host, 'shared'),
    await openKey(t, core, 'shared'),
  ];
  await two.emulateMedia({ colorScheme: 'dark' });
  await type(one, 'Home', 'one ');
  await type(two, 'End', ' two');
  // The second browser learns of the other change only when it saves.
  await two.route('**/key/revision?*', () => {});
  for (const page of [one, two]) await button(page, 'Review…').click();
  const index = (await fetch(`${host}/v1/kv/shared`)).headers.get('x-consul-index');
  const waiting = fetch(`${host}/v1/kv/shared?raw&index=${index}`);
  await save(one);
  t.is(await (await waiting).text(), 'one a\nb\nc');
  await button(two, 'Save').click();
  await two.locator('.conflict').getByText('+ one a').waitFor();
  t.is(String(await getKv('shared')), 'one a\nb\nc');
  t.deepEqual(await axeViolations(two), []);
  await button(two, 'Merge both…').click();
  await save(two);
  t.like(await (await fetch(`${host}/v1/kv/shared`)).json(), [{ Flags: 42, Value: btoa('one a\nb\nc two') }]);
  await one.getByText('one a\nb\nc two').waitFor();

  await type(one, 'End', '!');
  await putKv('shared', 'replaced');
  await button(one, 'Keep only mine…').click();
  await one.getByText('− replaced').waitFor();
  await save(one);
  t.is(String(await getKv('shared')), 'one a\nb\nc two!');
  t.deepEqual(complaints, []);
});

withChromium('what is not typed stays as it was, and a binary value keeps its bytes', async (t) => {
  t.timeout(120_000);
  const { page, complaints } = await openPage(t, `${host}/ui/`);
  const cases = [
    ['\ufeffa\r\n\tb \r\n', 'x\r\n'],
    ['a\r\nb\nc\rd\u2028\u00a0e\r', 'x\n'],
    ['é line\n'.repeat(20_000), 'x\n'],
  ] as const;
  for (const [index, [before, added]] of cases.entries()) {
    await putKv(`exact/${index}`, before);
    await page.goto(`${host}/ui/#/keys/${keyId(`exact/${index}`, true)}`);
    await page.getByRole('heading', { name: `exact/${index}` }).waitFor();
    await type(page, 'End', 'x\n');
    await page.keyboard.press('Control+Enter');
    await save(page);
    t.true((await getKv(`exact/${index}`)).equals(Buffer.from(before + added)), `case ${index}`);
  }
  const bytes = Buffer.from(Array.from({ length: 3_000 }, (_, index) => index % 256));
  await putKv('caf%E9', bytes);
  await page.getByRole('link', { name: 'Close' }).click();
  await page.reload();
  await page.getByRole('link', { name: 'caf\\xe9' }).click();
  const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
  t.deepEqual(readFileSync(await download.path()), bytes);
  t.is(await button(page, 'Edit').count(), 0);
  await page.locator('[type=file]').setInputFiles({ name: 'a', mimeType: 'text/plain', buffer: Buffer.of(0xff, 0x0d) });
  await save(page);
  t.deepEqual(await getKv('caf%E9'), Buffer.of(0xff, 0x0d));
  await button(page, /^Put back revision/).click();
  await save(page, 'Put back');
  t.deepEqual(await getKv('caf%E9'), bytes);
  t.deepEqual(complaints, []);
});

withChromium('a draft outlives its view, a reload and a refusal, and a lost response writes once', async (t) => {
  t.timeout(120_000);
  await putKv('kept', 'a');
  const { page } = await openKey(t, host, 'kept');
  await type(page, 'End', 'b');
  await page.getByRole('link', { name: 'Close' }).click();
  page.on('dialog', (dialog) => void dialog.accept());
  await Promise.all([page.waitForEvent('dialog'), page.reload()]);
  await page.getByRole('link', { name: 'Not saved: kept' }).click();
  await button(page, 'Review…').click();
  await page.route('**/key/save?*', (route) => route.fulfill({ status: 403, body: 'ACL not found' }), { times: 1 });
  await button(page, 'Save').click();
  await page.getByText('ACL not found. Your change is kept').waitFor();
  await page.route('**/key/save?*', (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await button(page, 'Save').click();
  await page.getByText('The key has your change.').waitFor();
  const shown = (await (await fetch(`${host}/ui/data/key?key=${keyId('kept', true)}`)).json()) as ShownKey;
  t.like(shown.current, { value: 'ab', version: 2 });
  t.is(await page.evaluate("sessionStorage.getItem('rollcall-drafts')"), null);
});

/** Resolves with the status and the text of the answer to saving a new key. */
async function create(url: string, id: string, token = '', body = 'x'): Promise<string> {
  const headers = token === '' ? {} : { authorization: `Bearer ${token}` };
  const response = await fetch(`${url}/ui/data/key/save?key=${id}&revision=0`, { method: 'POST', headers, body });
  return `${response.status} ${await response.text()}`;
}

test.serial('a host changes only entries, and none if it forwards them; bad requests change nothing', async (t) => {
  t.timeout(120_000);
  t.regex(await create(host, keyId('plain', false)), /^403 .*a host shows only/);
  for (const url of [host, core]) {
    t.regex(await create(url, keyId('/rollcall/services/a/b', false)), /^403 .*read-only/);
    t.regex(await create(url, keyId('big', true), '', 'x'.repeat(512 * 1024 + 1)), /^400 .*(too large|at most)/);
    for (const id of ['', 'a.b']) t.regex(await create(url, id), /^400 .*base64url/);
    const blind = await fetch(`${url}/ui/data/key/delete?key=${keyId('a', true)}`, { method: 'POST' });
    t.regex(await blind.text(), /revision: expected/);
  }
  const forwarder = await startHost(t, `--consul-forward=${host}`);
  t.regex(await create(forwarder, keyId('forwarded', true)), /^400 .*forwards keys to Consul/);
  t.is((await fetch(`${host}/v1/kv/forwarded`)).status, 404);
});

test.serial('under ACLs, a host shows the keys and changes that the token may read', async (t) => {
  t.timeout(120_000);
  for (const name of ['t/db/password', 't/web/a', 't/web/own/a']) await create(core, keyId(name, true));
  await putRows(core, [modeRow('enforce'), ...holderRows('web', 'read key t/web/*', 'write key t/web/own/*')]);
  const ask = (path: string) => fetch(`${host}/ui/data/${path}`, { headers: { authorization: 'Bearer web' } });
  const json = async <T>(path: string): Promise<T> => (await (await ask(path)).json()) as T;
  const hidden = keyId('t/db/password', true);
  await eventually('the ACLs are enforced', async () => (await ask(`key?key=${hidden}`)).status === 403);
  for (const path of ['key/revision?', 'key/value?at=1000000&']) t.is((await ask(`${path}key=${hidden}`)).status, 403);
  const names = async (folder: string): Promise<string[]> =>
    (await json<KeyLevel>(`keys?prefix=${keyId(folder, true)}`)).entries.map(({ name }) => name);
  t.deepEqual([await names(''), await names('t/'), await names('t/db/')], [['t/'], ['web/'], []]);
  t.deepEqual(
    (await json<KeyEdit[]>('keys/edits')).map(({ key }) => keyName(key)),
    ['t/web/own/a', 't/web/a'],
  );
  t.false((await json<ShownKey>(`key?key=${keyId('t/web/a', true)}`)).mayWrite);
  t.true((await json<ShownKey>(`key?key=${keyId('t/web/own/a', true)}`)).mayWrite);
  t.regex(await create(host, keyId('t/web/b', true), 'web'), /^403 .*'key:write' on "t\/web\/b"/);
  t.is(await create(host, keyId('t/web/own/b', true), 'web'), '200 "done"');
  await putRows(core, [modeRow('off')]);
});

test.serial("with users, etcd's permissions decide, also about a host without --kv", async (t) => {
  t.timeout(120_000);
  const commands = [
    ...[
      'user add root:root',
      'user grant-role root root',
      'user add app:app',
      'role add app',
      'user grant-role app app',
    ],
    ...['/rollcall/', '/app/'].map((prefix) => `role grant-permission app readwrite ${prefix} --prefix`),
    'auth enable',
  ];
  for (const command of commands)
    t.like(await runToEnd([`--endpoints=${core}`, ...command.split(' ')]), { exitCode: 0 });
  const login = await fetch(`${core}/v3/auth/authenticate`, {
    method: 'POST',
    body: '{"name":"app","password":"app"}',
  });
  const { token } = (await login.json()) as { readonly token: string };
  t.is(await create(core, keyId('/app/a', false), token), '200 "done"');
  for (const id of [keyId('/other', false), keyId('a', true)]) t.regex(await create(core, id, token), /^403 /);
  const edits = await fetch(`${core}/ui/data/keys/edits`, { headers: { authorization: token } });
  t.like(await edits.json(), [{ key: keyId('/app/a', false), verb: 'created' }]);
  t.regex(await create(await startHost(t, '--user=app:app'), keyId('a', true)), /^403 .*auth setup --agent .* --kv/);
});
