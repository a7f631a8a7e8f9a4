// The life of the package on Debian 12, from a signed repository. The machine begins with a package file of 0.7.0.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { productVersion } from '../../common/version.ts';
import { olderPackage } from './image.ts';
import { curl, webUnit } from './promises.ts';
import { debian12 } from './recipes.ts';
import { fromRepository, stepsOn } from './site.ts';

const step = stepsOn(debian12, { hasOlder: true });
const installed = 'dpkg-query --show rollcall | cut -f2';
const callsWeb = `${curl} 127.0.0.1:8500/v1/health/service/web?passing | grep -o '"Port":8080'`;
let pool: string;

step('apt refuses a changed package, and the host of 0.7.0 goes on', async (t, site) => {
  const { guest } = site;
  await guest.shell('apt install -y ./older.deb');
  await site.join();
  await guest.shell(webUnit);
  pool = join(await site.serveRepository(dirname(await olderPackage())), 'apt/pool');
  const path = join(pool, readdirSync(pool).find((name) => name.includes(productVersion))!);
  const original = readFileSync(path);
  writeFileSync(path, Buffer.from(original).fill('x', original.length - 100));

  const { code, stderr } = await guest.run(fromRepository);

  writeFileSync(path, original);
  t.regex(stderr, /Hash Sum mismatch/);
  t.deepEqual([code, await guest.shell(installed)], [100, '0.7.0']);
  await guest.soon(callsWeb);
});

step('apt upgrades the running host, which keeps its service', async (t, site) => {
  await site.guest.shell('apt install rollcall');
  t.is(await site.guest.shell(installed), productVersion);
  await site.guest.soon(callsWeb);
  await site.admin('service wait web --timeout 50s');
  t.regex(await site.admin('version --cluster'), new RegExp(`^host\\s+machine-1\\s+${productVersion}`, 'm'));
});

step('apt goes back to the earlier release', async (t, { guest }) => {
  await guest.shell('apt install -y --allow-downgrades rollcall=0.7.0');
  t.is(await guest.shell(installed), '0.7.0');
  await guest.soon(callsWeb);
});

step('apt installs the newest release on a machine without Rollcall', async (t, { guest }) => {
  await guest.shell('apt purge -y rollcall; apt clean; apt install rollcall');
  t.true((await guest.shell('rollcall version')).startsWith(`rollcall version: ${productVersion}`));
});

step('a removal keeps the data, and a purge leaves no file and no process', async (t, { guest }) => {
  await guest.shell('touch /var/lib/rollcall/kept; apt remove -y rollcall; test -e /var/lib/rollcall/kept');
  await guest.shell(
    'apt purge -y rollcall; rm /etc/apt/sources.list.d/rollcall.sources /etc/apt/keyrings/rollcall.asc',
  );
  t.is(await guest.shell("find /etc /usr /var/lib /var/log -name '*rollcall*'; pgrep -a rollcall || true"), '');
});
