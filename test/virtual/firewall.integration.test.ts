// Both tables beside a firewall that is saved and reloaded, with the nft in PATH.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scriptOf } from '../../network/intentions/guard/nft-table.ts';
import { rulesetOf } from '../../network/intentions/guard/ruleset.ts';
import { emptyPlan } from '../../network/intentions/plan.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { dial, range, rollcall, VirtualWorld } from './virtual-world.ts';

const test = testUnless(missingIsolation('setpriv')).serial;
const setup = [...rollcall, 'virtual', 'setup'];
const maintain = [...rollcall, 'virtual', 'maintain'];
const listing = 'nft --terse list ruleset';

test('a firewall that is saved with both tables and their elements loads again unchanged', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const neighbor = await machine.attach('br-1', '10.1.0');
  const file = join(temporaryDirectory(t), 'rules.nft');
  const flags = [`--range=${range}`, '--interface=br-*', '--host-user=1234'];
  t.like(await machine.run([...setup, ...flags]), { code: 0, stderr: '' });
  // As udev does, which takes the carrier away.
  await machine.shell('ip link set rollcall-v down; ip link set rollcall-v address 02:00:00:00:00:01');
  await machine.run([...setup, ...flags]);
  const doors = [true, false].map((isEnforced, id) => ({
    id,
    isEnforced,
    isRemote: false,
    ports: [7000 + id, 20 + id, 61_000 + id],
    places: ['10.2.0.2', 'fd00::2'].map((address) => ({ address, port: 80 + id })),
    sources: ['10.3.0.1', '10.4.0.0/16', 'fd00::3'],
    kept: ['10.5.0.1', 'fd00::5'],
    users: [1000],
  }));
  const probers = ['10.5.0.1', '10.6.0.1', 'fd00::5'];
  writeFileSync(file, scriptOf(rulesetOf({ ...emptyPlan, doors, probers, stamped: [range], tcpOnly: [61_000] })));
  await machine.shell(`nft -f ${file}`);
  const proxy = "net.createServer((it) => it.end('hi')).listen(19860, '198.18.255.255', () => console.log('ready'))";
  await machine.start([process.execPath, '-e', proxy]).waitFor('ready');
  for (const client of [machine, neighbor]) t.is(await dial(client, '198.18.0.7'), 'hi');
  await dial(neighbor, '10.1.0.1', 7000, 100);
  await machine.run(['setpriv', '--reuid=65534', 'bash', '-c', ': < /dev/tcp/10.1.0.1/7000']);

  const before = await machine.shell(listing);
  t.regex(await machine.shell(`nft list ruleset | tee ${file}`), /expires \w+ : 198.18.0.7/);
  await machine.shell(`nft flush ruleset; nft -f ${file}`);
  t.is(await machine.shell(listing), before);
  t.is(await dial(machine, '198.18.0.7'), 'hi');
  t.notRegex(before, /update @\w+ \{[^}]* : [^}]* \. /, 'nft before 1.0.6 cannot print a joined value');
  t.notRegex(before, /chain memory /, 'that is a keyword up to nft 1.0.2');
});

test('virtual maintain replaces a missing or stale table, and follows a set-up and an undo', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const saved = join(temporaryDirectory(t), 'saved.nft');
  const becomes = (what: string, rules: string) =>
    eventually(what, async () => (await machine.run(listing.split(' '))).stdout === rules);
  await machine.run([...setup, `--range=${range}`, '--interface=old0']);
  const earlier = await machine.shell(`${listing} | tee ${saved}`);
  await machine.run([...setup, `--range=${range}`]);
  const current = await machine.shell(listing);
  await machine.shell('nft flush ruleset');
  const running = machine.start(maintain);
  await running.waitFor('ready');
  t.is(await machine.shell(listing), current);
  await eventually('the monitor listens', async () =>
    /^\w+ +12 +\d+ +0*40 /m.test(await machine.shell('cat /proc/net/netlink')),
  );

  for (const reload of [
    'nft flush ruleset',
    `(echo flush ruleset; cat ${saved}) | nft -f -`,
    `nft -f ${saved}`,
    'nft flush table ip rollcall',
    // The change comes after more events than fit into a socket by default.
    "(echo 'table ip other { chain many {'; seq 5000 | sed 's/.*/tcp dport & accept/'; echo '}; }; flush table ip rollcall; delete table ip other') | nft -f -",
    "nft 'flush ruleset; add table ip rollcall; add chain ip rollcall programs'",
  ]) {
    await machine.shell(reload);
    await becomes(reload, current);
  }
  const bridge = 'ip -4 -oneline address show rollcall-v; ip route | cut -d" " -f1-7';
  const intact = await machine.shell(bridge);
  for (const loss of ['ip address flush rollcall-v', 'ip link set rollcall-v down']) {
    // The flush saves the wait for the next audit.
    await machine.shell(`${loss}; nft flush ruleset`);
    await eventually(loss, async () => (await machine.shell(bridge)) === intact);
    await becomes(loss, current);
  }
  await machine.run([...setup, `--range=${range}`, '--interface=old0']);
  await machine.shell('nft flush ruleset');
  await becomes('the rules of the new set-up', earlier);
  t.like(await machine.run([...setup, '--undo']), { code: 0 });
  await machine.shell(`nft -f ${saved}`);
  await becomes('no table', '');
  await running.end('SIGTERM');
  t.notRegex(running.output(), /warn|error/i);
});

test('virtual maintain refuses arguments and a missing privilege, and the set-up warns of Tailscale', async (t) => {
  const machine = await IsolatedMachine.create(t);
  for (const word of ['now', `--range=${range}`]) t.like(await machine.run([...maintain, word]), { code: 2 });
  t.regex((await machine.run(['setpriv', '--bounding-set=-net_admin', ...maintain])).stderr, /needs CAP_NET_ADMIN/);
  t.regex((await machine.run([...setup, '--range=100.80.0.0/16'])).stderr, /^Warning: .*Tailscale/);
});

testUnless(missingIsolation('conntrack')).serial(
  'waiting clients get their answers after a reload and a flush',
  async (t) => {
    const world = await VirtualWorld.create(t);
    const { machine } = world;
    const container = await machine.attach('docker0', '172.17.0');
    await world.setUp('--interface=docker0');
    await world.host.start();
    await world.register('news/a', { port: 7000 });
    const server = machine.start([
      process.execPath,
      '-e',
      `const all = []; let count = 0;
    net.createServer((it) => all.push(it) && it.on('error', () => {}).write('news 0')).listen(7000, () => console.log('ready'));
    process.on('SIGUSR2', () => { count++; for (const it of all) it.write('news ' + count) })`,
    ]);
    await server.waitFor('ready');
    const subscriber = `net.connect(9, '${await world.addressOf('news.virtual')}').pipe(process.stdout)`;
    const clients = [machine, container].map((place) => place.start([process.execPath, '-e', subscriber]));
    const allGet = (count) => Promise.all(clients.map((client) => client.waitFor(`news ${count}`)));
    await allGet(0);
    const firewall = 'add table ip own; add chain ip own own_out { type filter hook output priority 0; }';
    const reload = `nft 'flush ruleset; ${firewall}; add rule ip own own_out ct state new counter'`;

    await machine.shell(reload);
    await world.setUp('--interface=docker0');
    await machine.shell('conntrack -F');
    server.kill('SIGUSR2');
    await allGet(1);

    // This answer leaves while the rules are missing. A container would reset the proxy for it.
    await machine.shell(`${reload}; conntrack -F`);
    clients.pop();
    server.kill('SIGUSR2');
    await eventually('the untranslated packet', async () =>
      /dst=198.*UNREPLIED/.test(await machine.shell('conntrack -L')),
    );
    await machine.start(maintain).waitFor('ready');
    await t.notThrowsAsync(allGet(2));
  },
);
