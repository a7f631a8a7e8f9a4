// node test/dashboard/page/run-screenshots.ts [--dir DIR] [--open]
//
// Photographs every view of the dashboard with made-up data, light and dark, wide and narrow. Three
// of the pictures are in the docs (dashboard/page/images). With --open, it only starts the clusters, for people
// who want to look around. `pngquant` makes the files small, if it is on PATH.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { developerOptions } from '../../harness/developer-options.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { enterOwnNetwork } from '../../harness/own-network.ts';
import { execute, startRollcall } from '../../harness/rollcall.ts';
import { writeDemoData } from './demo-data.ts';
import { largeSite, reportTraffic, shop, writeSite } from './used-site.ts';

const values = developerOptions('run-screenshots [--dir DIR] [--open]', {
  dir: { type: 'string', default: 'screenshots' },
  open: { type: 'boolean', default: false },
});
// With --open, the developer's browser must reach the clusters.
if (!values.open) await enterOwnNetwork();

const ends: (() => void | Promise<void>)[] = [];
const scope = { teardown: (end: () => void | Promise<void>) => void ends.unshift(end) };

const companyPlaces = {
  services: '#/services',
  service: '#/services/cart',
  nodes: '#/nodes',
  node: '#/nodes/host-4',
  events: '#/events',
  cluster: '#/cluster',
  keys: '#/keys',
} as const;

const shopPlaces = { map: '#/map', 'map-cart': '#/map/cart', canary: '#/services/cart' } as const;
const largePlaces = { 'large-map': '#/map', 'large-few': '#/map/svc-120', 'large-many': '#/map/svc-0' } as const;

/** The size of the pictures in the docs. */
const readme = { width: 1200, height: 732 };

async function startDemo(write: (client: Service) => Promise<void>): Promise<string> {
  const cluster = await TestCluster.start(scope, 3);
  await write(cluster.client());
  const [port] = (await freePorts(1)) as [number];
  const flags = ['--endpoints', cluster.endpoints.join(','), '--http-addr', `127.0.0.1:${port}`];
  await startRollcall(scope, ['agent', ...flags, '--advertise', '10.0.0.6', '--node', 'host-6']);
  return `http://127.0.0.1:${port}/ui/`;
}

async function photograph(url: string, places: Readonly<Record<string, string>>): Promise<void> {
  mkdirSync(values.dir, { recursive: true });
  for (const colorScheme of ['light', 'dark'] as const) {
    for (const viewport of [{ width: 1440, height: 900 }, { width: 390, height: 844 }, readme]) {
      const { page, complaints } = await openPage(scope, url, { colorScheme, viewport });
      await page
        .getByRole('heading', { level: 1 })
        .filter({ hasText: /failing|errors|none of/ })
        .waitFor();
      await page.getByText('live', { exact: true }).waitFor();
      for (const [name, hash] of Object.entries(places)) {
        await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
        await page.waitForLoadState('networkidle', { timeout: 1_000 }).catch(() => {});
        if (name === 'canary') await page.getByRole('table', { name: 'Traffic' }).waitFor();
        const path = join(values.dir, `${name}-${colorScheme}-${viewport.width}.png`);
        await page.screenshot({ path, animations: 'disabled' });
        await execute('pngquant', ['--force', '--strip', '--output', path, '64', path]);
      }
      if (complaints.length > 0) console.log(complaints);
      await page.close();
    }
  }
}

try {
  const nowMs = realClock.wallMs();
  const company = await startDemo((client) => writeDemoData(client, { nowMs }));
  const small = await startDemo(async (client) => {
    await writeSite(client, shop, nowMs);
    const timer = setInterval(() => void reportTraffic(client, shop), 2_000);
    scope.teardown(() => clearInterval(timer));
  });
  const large = await startDemo((client) => writeSite(client, largeSite({ services: 500, hosts: 400 }), nowMs));
  if (values.open) {
    console.log(`a company: ${company}\na shop: ${small}\n500 services: ${large}\nCtrl-C ends it`);
    await new Promise((resolve) => process.once('SIGINT', resolve));
  } else {
    await photograph(company, companyPlaces);
    await photograph(small, shopPlaces);
    await photograph(large, largePlaces);
  }
} finally {
  await closeBrowser();
  for (const end of ends) await end();
}
