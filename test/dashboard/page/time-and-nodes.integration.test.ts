// The way through the page: back in time and forward again, from a node to its services, and the
// first thing that a user must see when a member of the cluster dies.

import test from 'ava';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

test.after.always(closeBrowser);

async function put(endpoint: string, key: string, value: object): Promise<void> {
  const body = {
    key: Buffer.from(`/rollcall/services/${key}`).toString('base64'),
    value: Buffer.from(JSON.stringify(value)).toString('base64'),
  };
  const response = await fetch(`${endpoint}/v3/kv/put`, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
}

withTools('chromium').serial(
  'a user goes back in time, from a node to a service, and sees a dead member',
  async (t) => {
    const cluster = await TestCluster.start(t, 3);
    const [first, , third] = cluster.members;
    const endpoint = first!.endpoint;
    // Its keeper writes the journal.
    const [port] = (await freePorts(1)) as [number];
    const endpoints = cluster.members.map((member) => member.endpoint).join(',');
    const flags = ['--endpoints', endpoints, '--http-addr', `127.0.0.1:${port}`, '--advertise', '127.0.0.1'];
    await startRollcall(t, ['agent', ...flags, '--node', 'host-0']);
    const instance = { address: '10.0.0.1', port: 80, node: 'host-1' };
    await put(endpoint, 'web/web-1', instance);
    await eventually('the beginning of the journal', async () => {
      const key = Buffer.from('/rollcall/journal/').toString('base64');
      const end = Buffer.from('/rollcall/journal0').toString('base64');
      const body = JSON.stringify({ key, range_end: end, count_only: true });
      const answer = await fetch(`${endpoint}/v3/kv/range`, { method: 'POST', body });
      return ((await answer.json()) as { readonly count?: string }).count;
    });
    const { page, complaints } = await openPage(t, `${endpoint}/ui/`);
    const headline = page.getByRole('heading', { level: 1 });
    const shows = (text: string | RegExp): Promise<void> => headline.filter({ hasText: text }).waitFor();
    await shows(/^1 service available\.$/);
    await put(endpoint, 'web/web-2', { ...instance, node: 'host-2' });

    // The slider begins with the journal, and its end means now.
    const facts = page.locator('.facts');
    const slider = page.getByRole('slider', { name: 'Time' });
    const refusal = page.getByText(/the journal does not reach back/);
    const answer = new Promise<() => Promise<void>>((resolve) => {
      void page.route('**/ui/data/past?*', (route) => resolve(() => route.continue()), { times: 1 });
    });
    await eventually('some seconds of history', async () => {
      return Number(await slider.getAttribute('max')) - Number(await slider.getAttribute('min')) >= 4_000;
    });
    await slider.press('Home');
    await page.getByText(/^Reading .+…$/).waitFor();
    await (await answer)();
    await shows(/^At (\w+ )?\d\d:\d\d: /);
    t.is(await page.getByText(/^Reading .+…$/).count(), 0);
    t.is(await refusal.count(), 0);

    // A time that is typed may lie before the journal.
    const hourAgo = "new Date(Date.now() - 3_600_000).toTimeString().slice(0, 'hh:mm'.length)";
    await page.getByLabel('Go to').fill(await page.evaluate<string>(hourAgo));
    await refusal.waitFor();
    await slider.press('End');
    await refusal.waitFor({ state: 'detached' });
    await page.getByText('now', { exact: true }).waitFor();

    // Somebody who looks for what is not registered is led to the events.
    await page.getByRole('searchbox', { name: 'Filter services' }).fill('web-2 registered');
    await page.getByRole('link', { name: 'Look for it in the events' }).click();
    await page.getByRole('listitem').filter({ hasText: 'web-2' }).getByRole('button').click();
    await shows(/^At (\w+ )?\d\d:\d\d: /);
    await facts.filter({ hasText: /as of (\w+ )?\d\d:\d\d/ }).waitFor();
    await page.getByRole('row').filter({ hasText: /^web/ }).waitFor();
    const backToNow = async (): Promise<void> => {
      await page.getByRole('button', { name: 'Back to now' }).click();
      await facts.filter({ hasText: 'live' }).waitFor();
    };
    await backToNow();

    // A minute that somebody has heard of: what happened until then.
    await page.getByRole('link', { name: 'Events' }).click();
    const time = await page.evaluate<string>("new Date().toTimeString().slice(0, 'hh:mm'.length)");
    await page.getByLabel('Go to').fill(time);
    await shows(`At ${time}: `);
    await page.getByRole('listitem').filter({ hasText: 'web-2' }).waitFor();
    await backToNow();

    await page.getByRole('link', { name: 'Nodes' }).click();
    await page
      .getByRole('row')
      .filter({ hasText: 'host-2' })
      .click({ position: { x: 150, y: 20 } });
    const details = page.getByRole('complementary');
    await details.filter({ hasText: 'web-2' }).waitFor();
    t.is(await details.getByRole('listitem').count(), 1);
    await page.getByRole('link', { name: 'web on host-1: passing' }).click();
    await details.filter({ hasText: `rollcall explain web --endpoints ${endpoint}` }).waitFor();

    await third!.process!.end('SIGKILL');
    await shows(new RegExp(`${third!.name}: core member unreachable since .* can lose no other member`));
    // The browser reports the time before the journal as a missing resource.
    t.deepEqual(
      complaints.filter((text) => !/status of 404/.test(text)),
      [],
    );
  },
);
