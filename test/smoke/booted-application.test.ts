// The last section of the guide for applications on a booted Debian, with the package and a secured cluster.

import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sectionsOf } from '../docs/applications-guide.ts';
import { stepsOf } from '../docs/console-session.ts';
import { bootMachine, missingMachine, packagedNode } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { GuardedWorld } from '../intentions/guarded-world.ts';
import { rollcall } from '../virtual/virtual-world.ts';
import { buildPackages, missingBuilder } from './build-packages.ts';

const test = testUnless(missingBuilder ?? (await missingMachine()) ?? missingIsolation('curl'));

test('the shop runs under systemd, and its unit keeps the drain', async (t) => {
  t.timeout(900_000);
  const [out, world] = [temporaryDirectory(t), await GuardedWorld.create(t)];
  await buildPackages(out, '--only=deb');
  await world.machine.shell('ip link add data up type bridge; ip address add 10.0.9.1/24 dev data');
  let inNetwork = '';
  const { root, run } = await bootMachine(t, (pid) => {
    inNetwork = `nsenter --net --target=${pid}`;
    return world.machine.shell(`ip link add v${pid} up master data type veth peer name eth0 netns ${pid}
      ${inNetwork} sh -ec 'ip address add 10.0.9.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.9.1'`);
  });
  t.teardown(async () => t.passed || t.log((await run('journalctl -n 60 -u shop -u rollcall-host')).stdout));
  const succeed = async (command) => t.like(await run(command), { code: 0 }, command);
  copyFileSync(
    join(
      out,
      readdirSync(out).find((name) => name.endsWith('.deb')),
    ),
    join(root, 'srv/rollcall.deb'),
  );
  writeFileSync(join(root, 'usr/local/bin/node'), `#!/bin/sh\nexec ${packagedNode} "$@"\n`, { mode: 0o755 });
  await succeed('apt-get install -y /srv/rollcall.deb');
  await succeed(`echo ROLLCALL_JOIN=${(await world.run('join-token create')).trim()} >> /etc/rollcall/rollcall.env`);
  await succeed('systemctl enable --now rollcall-host');
  const other = await world.join('other', { hasGuard: false });
  const prices = join(root, 'usr/share/doc/rollcall/docs/examples/shop/prices.js');
  const served = other.machine.start([
    ...rollcall,
    'run',
    '--service=prices',
    '--port=9000',
    '--check=http:/',
    '--',
    process.execPath,
    prices,
  ]);
  t.teardown(() => served.end('SIGTERM'));

  for (const { command, output } of stepsOf(sectionsOf('4.', 'Check'))) {
    // The machine has no curl of its own.
    if (output !== '')
      await eventually(output, async () => (await world.machine.shell(`${inNetwork} ${command}`)).trim() === output);
    else await succeed(`cd /usr/share/doc/rollcall/docs/examples/shop; ${command}`);
  }

  await world.run('service wait shop');
  await succeed('systemctl stop --no-block shop');
  await world.shows('service show shop', /draining/);
  t.is(await other.machine.shell('curl -s http://10.0.9.2:9001/'), 'sold one item for 4.20\n');
});
