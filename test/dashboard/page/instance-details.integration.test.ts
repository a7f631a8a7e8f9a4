// What the page of an agent shows of single instances, and of Consul's keys.

import test from 'ava';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

test.after.always(closeBrowser);

withTools('chromium')('an instance shows what is known of it, and offers only what can be done', async (t) => {
  t.timeout(120_000);
  const [client, peer, port] = (await freePorts(3)) as [number, number, number];
  const [server, agent] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${port}`];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const flags = [`--endpoints=${server}`, `--http-addr=127.0.0.1:${port}`, '--node=host-a', '--skydns-prefix=/sky/'];
  await startRollcall(t, ['agent', ...flags]);
  const send = async (method: string, url: string, body: unknown): Promise<void> =>
    t.true((await fetch(url, { method, body: JSON.stringify(body) })).ok, url);
  const Check = { TTL: '1h', Status: 'passing', Notes: 'see the runbook' };
  for (const Port of [81, 82]) {
    const service = { Name: 'web', ID: `web-${Port}`, Port, Tags: ['v2'], Weights: { Passing: 10 }, Check };
    await send('PUT', `${agent}/v1/agent/service/register`, service);
  }
  await send('PUT', `${agent}/v1/agent/check/update/service:web-81`, { Status: 'critical', Output: 'one\n  two' });
  await send('PUT', `${agent}/v1/kv/color`, 'blue');
  await send('POST', `${server}/v3/kv/put`, { key: btoa('/sky/old/1'), value: btoa('{"host":"127.0.0.9","port":80}') });
  const { page, complaints } = await openPage(t, `${agent}/ui/#/nodes`);
  const instance = (text: string) => page.locator('.instances > li').filter({ hasText: text });
  const expand = async (text: string): Promise<void> => {
    if ((await instance(text).locator('> details').getAttribute('open')) === null)
      await instance(text).locator('> details > summary').click();
  };

  await page.getByRole('link', { name: 'web on host-a: 1/2 critical' }).click();
  await expand('web-81');
  await instance('web-81').getByText('see the runbook').waitFor();
  t.is(await instance('web-81').locator('.checks pre').textContent(), 'one\n  two');
  await instance('web-81').getByRole('button', { name: 'Drain…' }).waitFor();
  await instance('web-82').getByText('127.0.0.1:82 · v2 · weight 10').waitFor();

  const rules = btoa('{"split":[{"tag":"v2","percent":0}]}');
  await send('POST', `${server}/v3/kv/put`, { key: btoa('/rollcall/routing/rules/web'), value: rules });
  await page.reload();
  await page.locator('.rules').getByText('v2=0').waitFor();
  await instance('web-82').locator('summary').getByText('hidden by the split').waitFor();

  await page.goto(`${agent}/ui/#/services/old`);
  await expand('127.0.0.9');
  await page.getByText('another system (skydns)').waitFor();
  t.is(await page.locator('.actions').count(), 0);

  await page.goto(`${agent}/ui/#/keys`);
  await page.getByRole('link', { name: 'color' }).click();
  await page.getByText('"blue"').waitFor();
  const sessions = await fetch(`${agent}/ui/data/keys?prefix=${btoa('/rollcall-kv/sessions')}`);
  t.is(sessions.status, 403);
  t.deepEqual(complaints, []);
});
