// `--calls-via` against real guards, before a VPN has been up and before the guard has been upgraded.
// vpn.integration.test.ts has the VPN itself.

import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { missingRelease, refusedRelease, releaseBin } from '../harness/releases.ts';
import { testUnless } from '../harness/tools.ts';
import { GuardedWorld } from './guarded-world.ts';
import { echo, surprises } from './programs.ts';

const missing = missingIsolation('ss', 'curl');

testUnless(missing)(
  'the mode log names who bypasses the interface, and a host that never had it is closed',
  async (t) => {
    const world = await GuardedWorld.create(t);
    const data = await world.join('data', { flags: ['--calls-via=wg0'] });
    const fresh = await world.join('fresh', { flags: ['--calls-via=wg0', '--advertise=10.8.0.0/24'] });
    const stranger = await world.machine.attach('outside', '10.0.9');
    await Promise.all([data, fresh].flatMap((it) => [echo(it.machine, [5432]), it.register('db', 5432)]));
    await world.run('intention allow 10.0.0.0/8 db --timeout=60s');
    await world.shows('intention show db', /data +running +wg0/);
    await world.shows('doctor', /data: --calls-via: wg0 has no address/);
    const calls = (passes: boolean) => [data, fresh].map(({ address: host }) => ({ host, port: 5432, passes }));
    t.deepEqual(await surprises(stranger, calls(true)), []);
    await world.shows('intention show db', /would be refused:\n {2}10\.0\.9\.2, not through wg0/);
    t.regex(
      (await world.attempt('intention mode db enforce --timeout=60s')).stderr,
      /would cut 10\.0\.9\.2, not through/,
    );

    await world.run('intention mode db enforce --force --timeout=60s');
    await eventually('both refusals', async () => (await surprises(stranger, calls(false))).length === 0);
    t.deepEqual(await surprises(stranger, calls(false)), []);
    await fresh.machine.shell('ip link set eth0 down; ip link set eth0 name wg0 up; ip route add default via 10.0.2.1');
    await fresh.machine.shell('ip address add 10.8.0.2/24 dev wg0');
    await world.shows('intention show db', /10\.8\.0\.2:5432 +fresh +running +wg0/);
    t.deepEqual(await surprises(stranger, [{ host: fresh.address, port: 5432, passes: true }]), []);
  },
);

testUnless(missing)(
  'an instance with an address of its own is closed while the VPN is down, and named if that is outside',
  async (t) => {
    const world = await GuardedWorld.create(t);
    const data = await world.join('data', { flags: ['--calls-via=wg0', '--advertise=wg0'] });
    const stranger = await world.machine.attach('outside', '10.0.9');
    await echo(data.machine, [5432]);
    await data.register('db', 5432, { Address: '10.8.0.2' });
    await world.run('intention allow 10.0.0.0/8 db --timeout=60s');
    await world.attempt('intention mode db enforce --force --timeout=60s');
    await eventually(
      'the refusal',
      async () => (await surprises(stranger, [{ host: data.address, port: 5432, passes: false }])).length === 0,
    );

    await data.machine.shell(
      'ip link add wg0 type veth peer name other; ip address add 10.8.0.2/24 dev wg0; ip link set other up; ip link set wg0 up',
    );
    await world.shows('intention show db', /10\.8\.0\.2:5432 +data +running +wg0/);
    t.notRegex(await world.run('intention show db'), /problems/);
    await data.register('db', 5432, { Address: data.address });
    for (const command of ['intention show db', 'doctor'])
      await world.shows(command, /data: db is registered at .* only through wg0/);
    await data.machine.shell('ip link delete wg0');
    await world.shows('intention show db', /data: --calls-via: wg0 has no address/);
  },
);

testUnless(missing ?? missingRelease(refusedRelease))(
  'a guard of 0.6.0 does not pass for one that applies it',
  async (t) => {
    const world = await GuardedWorld.create(t);
    const data = await world.join('data', { flags: ['--calls-via=eth0'], hasGuard: false });
    await world.shows('doctor', /data: no guard runs, so --calls-via refuses nobody/);
    const old = data.machine.start([process.execPath, releaseBin(refusedRelease), ...data.guardCommand.slice(-3)]);
    await Promise.all([old.waitFor('ready'), data.register('db', 5432)]);
    await world.attempt('intention allow 10.0.0.0/8 db --timeout=5s');
    await world.shows('doctor', /data: .*cannot run beside/);
    t.notRegex(await world.run('intention show db'), /eth0/);
    t.is((await world.attempt('intention mode db enforce --timeout=60s')).code, 1);
    await old.end('SIGTERM');
    await data.startGuard();
    await world.shows('intention show db', /data +running +eth0/);
    t.regex(await data.machine.shell('nft list ruleset'), /iifname != .*"eth0"/);
  },
);
