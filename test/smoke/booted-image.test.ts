// Machines that start from the disk of a joined host, with and without `node reset`, on booted Debians.

import { testUnless } from '../harness/tools.ts';
import { bootLan, missingLan } from './booted-lan.ts';

const test = testUnless(missingLan);

test('a clone leaves its original alone, and the copies of a prepared image join as themselves', async (t) => {
  t.timeout(1_200_000);
  const { boot, core, gold, on, shows } = await bootLan(t);
  await on(gold, "printf 'service: web\\nport: 80\\nchecks: []\\n' > /etc/rollcall/services/web.yaml");
  await shows('service resolve web', /10.0.9.12:80/);
  t.regex((await core.run('rollcall node reset')).stderr, /belongs to a core node/);

  const clone = await boot(gold.root, 'gold', 3);
  await shows('doctor', /2 agents use the node name gold.*\n.*"rollcall node reset"/);
  await shows('node list', /^gold +10.0.9.12 +up/m);
  t.regex(await on(clone, 'rollcall node reset'), /^Deleted .*agent\/tls/);
  t.is((await clone.run('systemctl is-active rollcall-host')).stdout, 'inactive\n');

  await boot(clone.root, 'web-4', 4);
  await boot(clone.root, 'web-5', 5);
  await shows('status', /Hosts: 3 up, 0 failed\n\nServices: 1 ok/);
  await shows('service resolve web', /^(10.0.9.1[245]:80\n){3}$/);
  t.notRegex(await on(core, 'rollcall service history'), /expired|renamed|taken-over/);

  await on(clone, 'echo ROLLCALL_HOST_NODE=gold >> /etc/rollcall/rollcall-host.env');
  t.regex(await on(clone, 'rollcall node reset'), /no identity.*ROLLCALL_HOST_NODE is set/s);
});
