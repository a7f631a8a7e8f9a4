// The Debian package on a booted Debian, from `apt install` to `apt purge`, as an operator uses it.

import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { bootMachine, missingMachine, packagedNode } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { buildPackages, missingBuilder } from './build-packages.ts';
import { tryVirtualAddresses } from './virtual-on-debian.ts';

const roles = ['server', 'agent', 'dns', 'proxy'].map((role) => `rollcall-${role}`).join(' ');
const allActive = 'active\nactive\nactive\nactive\n';

testUnless(missingBuilder ?? (await missingMachine()))('the package works on a booted Debian', async (t) => {
  t.timeout(1_200_000);
  const out = temporaryDirectory(t);
  await buildPackages(out, '--only=deb');
  const machine = await bootMachine(t);
  const { root, run } = machine;
  const first = join(out, readdirSync(out).find((name) => name.endsWith('.deb'))!);
  copyFileSync(first, join(root, 'srv/first.deb'));
  // The next release also has a new comment in every settings file.
  const repack = `dpkg-deb -R "$0" "$1/next" && sed -i 's/^Version: .*/Version: 9.0/' "$1/next/DEBIAN/control" &&
    for file in $(find "$1/next" -name '*.env'); do echo '# new in 9.0' >> "$file"; done &&
    dpkg-deb -Zgzip -z1 -b "$1/next" "$2"`;
  t.is((await execute('sh', ['-c', repack, first, out, join(root, 'srv/next.deb')], { timeoutMs: 120_000 })).code, 0);
  const succeed = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await run(command);
    t.is(code, 0, `${command}:\n${stdout}${stderr}`);
    return stdout;
  };

  await succeed('groupadd --system rollcall && apt-get install -y /srv/first.deb');
  t.is((await run(`systemctl is-active ${roles}`)).stdout, 'inactive\n'.repeat(4));
  t.is(await succeed('stat -c "%a %G" /etc/rollcall/rollcall.env'), '640 rollcall\n');
  t.not((await run('systemctl start rollcall-server')).code, 0);
  t.regex(await succeed('journalctl -u rollcall-server'), /ROLLCALL_SINGLE=yes/);

  await succeed('echo ROLLCALL_SINGLE=yes >> /etc/rollcall/rollcall.env');
  await succeed(`systemctl reset-failed && systemctl enable --now ${roles}`);
  await succeed('printf "service: web\\nport: 80\\naddress: 10.0.0.9\\n" > /etc/rollcall/services/web.yaml');
  const isAnswered = async (): Promise<boolean> =>
    (await run('dig +short @127.0.0.1 -p 8600 web.service.rollcall.internal')).stdout === '10.0.0.9\n';
  await eventually('the service in DNS', isAnswered);
  await succeed('rollcall put a b');
  await succeed('systemctl is-active rollcall-backup.timer');

  copyFileSync(join(import.meta.dirname, 'restarts-under-load.ts'), join(root, 'srv/restarts.mts'));
  const restarts = 'rollcall-dns=10 rollcall-agent=3 rollcall-proxy=3';
  const { asked, failed } = JSON.parse(await succeed(`${packagedNode} /srv/restarts.mts ${restarts}`));
  t.log(asked);
  t.deepEqual(failed, [], 'no client notices a restart');
  // The port of a stopped service must not accept connections that nobody serves.
  await succeed('systemctl stop rollcall-dns');
  t.regex((await run('dig +tcp +tries=1 @127.0.0.1 -p 8600 web.service.rollcall.internal')).stdout, /refused/);
  await succeed('systemctl start rollcall-dns');

  await succeed('systemctl kill --signal=KILL rollcall-server');
  await eventually('the server after a crash', async () => (await run('rollcall get a')).stdout === 'a\nb\n');
  await succeed('cd /etc/rollcall && chmod 600 rollcall.env && chmod 644 rollcall-host.env && rm rollcall-proxy.env');
  // A client that keeps a lease alive must not hold up the restart.
  await succeed('systemd-run --unit=holder rollcall lock held sleep 600');
  const upgrade = JSON.parse(await succeed(`${packagedNode} /srv/restarts.mts /srv/next.deb=1`));
  t.log(upgrade.asked);
  // With a single core node, the cluster is away for a moment, which a proxy can only report.
  const noticed = upgrade.failed.filter((failure: string) => failure !== 'proxy: status 503');
  t.deepEqual(noticed, [], 'no client notices an upgrade');
  t.is((await run(`systemctl is-active ${roles}`)).stdout, allActive);
  t.is((await run('systemctl is-active rollcall-host')).stdout, 'inactive\n', 'an upgrade switches nothing');
  t.is(
    await succeed('cd /etc/rollcall && stat -c "%a %n" *.env && grep -l "new in 9.0" *.env'),
    '640 rollcall-agent.env\n640 rollcall-dns.env\n640 rollcall-host.env\n640 rollcall-server.env\n600 rollcall.env\n' +
      'rollcall-agent.env\nrollcall-dns.env\nrollcall-host.env\nrollcall-server.env\n',
    'settings that were changed stay, and no other user can read them',
  );
  t.is(await succeed('rollcall get a'), 'a\nb\n');
  await eventually('the service in DNS after the upgrade', isAnswered);

  // Without the cluster, new processes answer from the copy of the registry that the last ones
  // saved.
  await succeed('echo ROLLCALL_PROXY_ROUTE=8088=api > /etc/rollcall/rollcall-proxy.env');
  const api = 'http.createServer((_, response) => response.end()).listen(8089, "127.0.0.1")';
  await succeed(`systemd-run --unit=api ${packagedNode} -e '${api}'`);
  await succeed('printf "service: api\\nport: 8089\\naddress: 127.0.0.1\\n" > /etc/rollcall/services/api.yaml');
  await succeed('systemctl restart rollcall-proxy');
  const ask = `fetch("http://127.0.0.1:8088/").then(({ status }) => console.log(status))`;
  const askRoute = async (): Promise<string> => (await run(`${packagedNode} -e '${ask}'`)).stdout;
  await eventually('the route', async () => (await askRoute()) === '200\n');
  await succeed('systemctl stop rollcall-server && systemctl restart rollcall-dns rollcall-proxy');
  t.is(await askRoute(), '200\n');
  await succeed('systemctl kill --signal=KILL rollcall-dns rollcall-proxy');
  t.is(await askRoute(), '200\n');
  t.true(await isAnswered());

  // The host takes over. An agent that deregistered would have deleted the key.
  await succeed('systemctl start rollcall-server');
  const created = async (): Promise<string> =>
    (await run('rollcall get --prefix /rollcall/services/web/ -w fields | grep CreateRevision')).stdout;
  await succeed('systemctl restart rollcall-agent');
  await eventually('the registration', async () => (await created()) !== '');
  const before = await created();
  await succeed('systemctl start rollcall-host');
  t.is((await run(`systemctl is-active ${roles}`)).stdout, `active\n${'inactive\n'.repeat(3)}`);
  const ofHost = JSON.parse(await succeed(`${packagedNode} /srv/restarts.mts rollcall-host=3`));
  t.deepEqual(ofHost.failed, [], 'no client notices a restart of the host');
  t.is(await created(), before);
  await tryVirtualAddresses(t, machine);
  await succeed('systemctl stop rollcall-host');
  t.is(await created(), '');

  // A host that uses the Unix socket of the core node.
  const socket = 'unix:///run/rollcall/server/etcd.sock';
  await succeed(`echo ROLLCALL_LISTEN_CLIENT_URLS=http://127.0.0.1:2379,${socket} >> /etc/rollcall/rollcall.env`);
  await succeed('echo ROLLCALL_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379 >> /etc/rollcall/rollcall.env');
  await succeed('systemctl daemon-reload && systemctl restart rollcall-server');
  await succeed('apt-get install -y --reinstall /srv/next.deb && systemctl start rollcall-backup');
  const asHost = 'setpriv --reuid rollcall --regid rollcall --init-groups';
  t.is(await succeed(`${asHost} rollcall --endpoints ${socket} get a`), 'a\nb\n');
  for (const path of ['/var/lib/rollcall/server', '/var/lib/rollcall-backups']) {
    t.regex((await run(`${asHost} ls ${path}`)).stderr, /Permission denied/);
    t.regex((await run(`${asHost} mv ${path} ${path}.moved`)).stderr, /Permission denied/);
  }

  await succeed('apt-get remove -y rollcall');
  await succeed(
    'test -e /var/lib/rollcall/server && test -e /etc/rollcall/rollcall.env && ! test -e /usr/lib/rollcall',
  );
  await succeed('! ip link show rollcall-v');
  await succeed('apt-get purge -y rollcall');
  await succeed('! test -e /var/lib/rollcall && ! test -e /etc/rollcall && ! id rollcall');
  t.is(await succeed('stat -c %U /var/lib/rollcall-backups/*'), 'rollcall-server\n');
});
