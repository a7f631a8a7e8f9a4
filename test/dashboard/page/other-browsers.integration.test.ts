// The main paths of the dashboard in the engines of Safari and Firefox. Everything else is tested
// in Chromium only.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { type BrowserKind, browserTools, keys, startBrowser } from '../../harness/webdriver.ts';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

for (const kind of Object.keys(browserTools) as BrowserKind[]) {
  withTools(...browserTools[kind]).serial(
    `${kind} shows a service, its details, the past, and a lost connection`,
    async (t) => {
      const [client, peer, http] = (await freePorts(3)) as [number, number, number];
      await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
      const flags = ['--endpoints', `127.0.0.1:${client}`, '--http-addr', `127.0.0.1:${http}`];
      const agent = await startRollcall(t, ['agent', ...flags, '--advertise', '127.0.0.1', '--node', 'host-1']);
      for (const Name of ['cart', 'db', 'web']) {
        const body = JSON.stringify({ Name, ID: `${Name}-1`, Port: client });
        await fetch(`http://127.0.0.1:${http}/v1/agent/service/register`, { method: 'PUT', body });
      }
      const page = await startBrowser(t, kind);
      const shows = (text: string): Promise<void> =>
        page.until(`return document.body.innerText.includes(${JSON.stringify(text)})`);
      await page.open(`http://127.0.0.1:${http}/ui/`);
      await shows('3 services available.');
      // An event, without which there is no past.
      await fetch(`http://127.0.0.1:${http}/v1/agent/service/deregister/db-1`, { method: 'PUT' });
      await shows('2 services available.');

      await page.press('/we');
      await shows('1 of 2');
      await page.press(keys.down);
      await page.press(keys.enter);
      await shows('rollcall explain web');
      await page.run(`${axe}; window.axe = axe; axe.run().then(({ violations }) => { window.found = violations })`);
      await page.until('return window.found !== undefined');
      t.deepEqual(await page.run('return found.map(({ id, nodes }) => id + ": " + nodes[0].html)'), []);
      await page.press(keys.escape);
      await page.until('return location.hash === "#/services?filter=we"');

      await page.until('return document.querySelector("[aria-label=Time]") !== null');
      await page.run('document.querySelector("[aria-label=Time]").focus()');
      await page.press(keys.left);
      await shows('Back to now');
      await page.run('[...document.querySelectorAll("button")].find((it) => it.innerText === "Back to now").click()');

      agent.kill('SIGSTOP');
      await shows('No connection to agent host-1');
      agent.kill('SIGCONT');
      await shows('2 services available.');
    },
  );
}
