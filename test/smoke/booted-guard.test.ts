// The unit rollcall-guard on a booted Debian with PostgreSQL and a firewall. The core node, a calling
// host and a stranger are its neighbors, each in a network namespace.

import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bootMachine, missingMachine, packagedNode } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { GuardedWorld } from '../intentions/guarded-world.ts';
import { buildPackages, missingBuilder } from './build-packages.ts';

const test = testUnless(missingBuilder ?? (await missingMachine()) ?? missingIsolation('ss', 'curl', 'pgbench'));
const [address, alice, bob] = ['10.0.9.2', 1001, 1002];
const as = (user: number): string => `setpriv --reuid ${user} env HOME=/`;
const targets = ['service', 'virtual'].map((kind) => `-h db.${kind}.rollcall.internal -p 7001 -U postgres postgres`);
const hasTable = 'nft list table inet rollcall_guard';

const files = {
  'etc/resolv.conf': 'nameserver 127.0.0.1\n',
  'etc/nftables.conf': `flush ruleset
    table inet wall { chain input { type filter hook input priority 0; policy drop;
      ct state established,related accept; iif lo accept; tcp dport { 7001, 7002 } accept; }; }\n`,
  'etc/rollcall/services/db.yaml':
    'service: db\nports: [{ name: sql, port: 7001, default: true }, { name: slow, port: 7002 }]\nchecks: []\n',
  // Unlike PostgreSQL, this server does not wait for the network, and it still listens late in a shutdown.
  'etc/systemd/system/slow.service': `[Service]
    ExecStart=${packagedNode} -e "net.createServer((socket) => socket.destroy()).listen(7002)"
    ExecStop=sleep 8
    [Install]
    WantedBy=multi-user.target\n`,
};

const knocking = `setInterval(() => [7001, 7002].forEach((port) => {
    const socket = net.connect(port, '${address}', () => console.log('entered ' + port)).on('error', () => {});
    setTimeout(() => socket.destroy(), 500);
  }), 20);
  console.log('ready')`;

test('the guard keeps its callers connected and a stranger out, through an upgrade and reboots', async (t) => {
  t.timeout(1_200_000);
  const [out, world] = [temporaryDirectory(t), await GuardedWorld.create(t)];
  await buildPackages(out, '--only=deb');
  await world.machine.shell('ip link add data up type bridge; ip address add 10.0.9.1/24 dev data');
  // The network works from the first moment of a boot to the last, which is the hardest case.
  const { reboot, root, run } = await bootMachine(t, (pid) =>
    world.machine.shell(`ip link add v${pid} up master data type veth peer name eth0 address 02:00:00:00:00:09 netns ${pid}
      nsenter --net --target=${pid} sh -ec 'ip address add ${address}/24 dev eth0; ip link set eth0 up
        ip route add default via 10.0.9.1'`),
  );
  t.teardown(async () => {
    if (!t.passed) t.log((await run('journalctl -n 80 -u "rollcall-*" -u nftables')).stdout);
  });
  const succeed = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await run(command);
    t.is(code, 0, `${command}:\n${stdout}${stderr}`);
    return stdout;
  };
  copyFileSync(join(out, readdirSync(out).find((name) => name.endsWith('.deb'))!), join(root, 'srv/rollcall.deb'));
  const install = 'apt-get install -y --reinstall /srv/rollcall.deb';
  await succeed(`${install} && ! systemctl is-enabled rollcall-guard && ! systemctl is-active rollcall-guard`);
  for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text);
  await succeed(`useradd --uid ${alice} alice && cd /etc/postgresql/*/main && echo 'host all all all trust' > pg_hba.conf &&
    printf "port = 7001\\nfsync = off\\nssl = off\\nlisten_addresses = '*'\\n" >> postgresql.conf && systemctl restart postgresql`);
  await succeed(`printf 'ROLLCALL_%s\\n' JOIN=${(await world.run('join-token create')).trim()} HOST_NODE=data \
    HOST_CALLERS=billing=alice HOST_DNS_LISTEN=127.0.0.1:53 VIRTUAL_RANGE=198.18.0.0/16 >> /etc/rollcall/rollcall.env`);
  await succeed('systemctl enable --now nftables slow rollcall-guard rollcall-virtual rollcall-host');
  t.is(await succeed('stat -c "%U %a" /run/rollcall-guard/guard.sock'), 'rollcall 600\n');
  t.regex(await succeed('cat /proc/$(systemctl show -P MainPID rollcall-guard)/status'), /CapBnd:\s0+1000\n/);
  const app = await world.join('app', { flags: [`--callers=billing=${alice}`], isVirtual: true });
  await app.sees('db', 1);
  for (const words of ['allow billing db', 'mode db enforce']) await world.run(`intention ${words} --timeout=60s`);

  const runs = [run, (command: string) => app.machine.run(['sh', '-c', command])];
  const admitsOnlyAlice = async (when: string): Promise<void> => {
    for (const [at, on] of runs.entries()) {
      for (const target of targets) {
        const works = async (user: number) => (await on(`${as(user)} pgbench -n -t 1 ${target}`)).code === 0;
        await eventually(`pgbench ${target} on machine ${at} ${when}`, () => works(alice));
        t.false(await works(bob), `${target} on machine ${at} ${when}`);
      }
    }
  };
  await succeed('pgbench -iq -h 127.0.0.1 -p 7001 -U postgres postgres');
  await admitsOnlyAlice('at first');

  const loads = targets.map((target) => `exec ${as(alice)} pgbench -n -c 2 -R 30 -T 600 ${target}`);
  const local = loads.map((load) => run(`echo $$ >> /run/pgbench.pid; ${load}`));
  const remote = loads.map((load) => app.machine.start(['sh', '-c', load]));
  const clients = `psql -Atc "select count(*) from pg_stat_activity where application_name = 'pgbench'" ${targets[0]}`;
  await eventually('the clients of pgbench', async () => (await run(clients)).stdout === '8\n');
  const invocation = 'systemctl show -P InvocationID rollcall-guard';
  for (const command of [
    `before=$(${invocation}) && ${install} && [ $before != $(${invocation}) ]`,
    `systemctl stop rollcall-guard && ${hasTable} && test -e /run/rollcall-guard/plan.json && systemctl start rollcall-guard`,
    `systemctl kill --signal=KILL rollcall-guard && ${hasTable}`,
    'systemctl restart rollcall-host',
    'systemctl restart rollcall-guard',
    'systemctl reload nftables',
    'systemctl restart nftables',
  ]) {
    await succeed(command);
    await eventually(
      'the guard',
      async () => (await run(`systemctl is-active rollcall-guard && ${hasTable}`)).code === 0,
    );
    await admitsOnlyAlice(`after ${command}`);
  }
  // SIGALRM ends pgbench as its time limit would.
  await run('kill -ALRM $(cat /run/pgbench.pid)');
  const ended = remote.map(async (each) => ({ ...(await each.end('SIGALRM')), ...each }));
  for (const { code, stderr, stdout } of await Promise.all([...local, ...ended])) {
    t.is(code, 0, stderr);
    t.regex(stdout, /failed transactions: 0 /);
  }

  const stranger = (await world.machine.attach('outside', '10.0.8')).start([process.execPath, '-e', knocking]);
  await stranger.waitFor('ready');
  for (const when of ['after a reboot', 'after a reboot without the core']) {
    if (when.endsWith('core')) await world.core.end('SIGKILL');
    let isBack = false;
    const retry = async (target: string): Promise<boolean> =>
      (await runs[1]!(`${as(alice)} timeout 5 pgbench -n -R 30 -T 1 ${target}`)).code === 0 && isBack;
    await Promise.all([
      reboot().then(() => (isBack = true)),
      ...targets.map((target) => eventually(`pgbench ${target} ${when}`, () => retry(target), 120_000)),
    ]);
    await admitsOnlyAlice(when);
    t.is(stranger.stdout, 'ready\n', when);
    t.notRegex(await succeed('journalctl -b'), /ordering cycle/);
  }

  // The sandbox lets the guard close a connection, even an idle one.
  await world.startCore();
  const idle = run(`${as(alice)} PGAPPNAME=pgbench psql -c 'select pg_sleep(120)' ${targets[0]}`);
  await eventually('the idle client', async () => (await run(clients)).stdout === '1\n');
  await world.run('intention revoke billing db --timeout=60s');
  t.regex((await idle).stderr, /connection to server was lost/);

  await succeed(`apt-get remove -y rollcall && ! ${hasTable} && ! test -e /var/lib/rollcall-guard`);
  for (const port of [7001, 7002]) await stranger.waitFor(`entered ${port}`);
});
