// The Ansible role on five booted Debians, over SSH: it installs, upgrades and repairs a fleet.
// It begins with the package of the last release, and uses the commands of docs/guides/ansible.md.

import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { isShownAs } from '../docs/console-session.ts';
import { blocksByHeading } from '../docs/guide-blocks.ts';
import { read, root } from '../docs/project-files.ts';
import {
  type BootedMachine,
  bootDebian,
  installDebian,
  missingMachine,
  packagedNode,
} from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { debIn, olderPackage } from '../machines/image.ts';
import { buildPackages, missingBuilder } from './build-packages.ts';

const test = testUnless(missingBuilder ?? (await missingMachine()) ?? missingIsolation('ansible-playbook', 'ssh'));
const [copyInventory, playbook, ...checks] = [...blocksByHeading(read('docs/guides/ansible.md')).values()].flat(2);
const names = ['core-1', 'core-2', 'core-3', 'web-4', 'web-5'];
const addressOf = (name: string): string => `10.0.9.1${name.at(-1)}`;
const listOf = (some: readonly string[]) => ({
  hosts: Object.fromEntries(some.map((name) => [name, { ansible_host: addressOf(name) }])),
});
const servers = `http.createServer((_, it) => it.end()).listen(7001); net.createServer((it) => it.on("error", () => {}).pipe(it)).listen(7002)`;

/** The package, and the variables beyond those of the guide. */
type Run = { deb: string } & Record<string, unknown>;

test('one command installs a fleet, upgrades it under load, and replaces a core node', async (t) => {
  t.timeout(3_000_000);
  const [out, operator] = [temporaryDirectory(t), await IsolatedMachine.create(t)];
  const packages = join(out, 'dist/packages');
  await buildPackages(packages, '--only=deb');
  const [newer, older] = [debIn(packages), await olderPackage()];
  copyFileSync(older, join(packages, basename(older)));
  symlinkSync(join(root, 'deploy'), join(out, 'deploy'));
  const image = await installDebian(t, 'fleet');
  const prepare = `cd ${out}; ssh-keygen -qN '' -t ed25519 -f key; install -D key.pub ${image}/root/.ssh/authorized_keys
    ln -sf /run/systemd/resolve/stub-resolv.conf ${image}/etc/resolv.conf
    for name in ${names.join(' ')}; do cp -a ${image} $name; echo $name > $name/etc/hostname; done`;
  t.like(await execute('sh', ['-ec', prepare], { timeoutMs: 300_000 }), { code: 0, stderr: '' });
  await operator.shell('ip link add lan up type bridge; ip address add 10.0.9.1/24 dev lan');
  const machines: Record<string, BootedMachine> = {};
  for (const name of names) {
    machines[name] = await bootDebian(t, join(out, name), (pid) =>
      operator.shell(`ip link add v${pid} up master lan type veth peer name eth0 address 02:00:00:00:00:0${name.at(-1)} netns ${pid}
        nsenter --net --target=${pid} sh -ec 'ip address add ${addressOf(name)}/24 dev eth0; ip link set eth0 up
          ip route add default via 10.0.9.1'`),
    );
  }
  const on = async (name: string, command: string): Promise<string> => {
    const { code, stdout, stderr } = await machines[name]!.run(command);
    t.is(code, 0, `${name}: ${command}:\n${stdout}${stderr}`);
    return stdout;
  };
  const vars = {
    ansible_user: 'root',
    ansible_ssh_private_key_file: join(out, 'key'),
    ansible_ssh_common_args: `-o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=${out}/known`,
  };
  t.like(await execute('sh', ['-c', `cd ${out}; ${copyInventory!.text}`]), { code: 0 });
  const inventory = parse(readFileSync(join(out, 'inventory.yml'), 'utf8'));
  Object.assign(inventory.rollcall.vars, vars);
  Object.assign(inventory.rollcall.children.rollcall_core, listOf(names.slice(0, 3)));
  Object.assign(inventory.rollcall.children.rollcall_hosts, listOf(names.slice(3)));
  writeFileSync(join(out, 'inventory.yml'), stringify(inventory));
  const play = async ({ deb, ...variables }: Run, ...flags: string[]) => {
    const command = playbook!.text.replace('VERSION', basename(deb).split('_')[1]!);
    const args = ['-vvv', '--diff', '-e', JSON.stringify(variables), ...flags];
    const log = join(out, 'ansible.log');
    const argv = [...operator.prefix, 'sh', '-c', `cd ${out}; ${command} "$@" > "$0" 2>&1`, log, ...args];
    const env = { HOME: out, ANSIBLE_PIPELINING: 'true', LC_ALL: 'C.UTF-8' };
    const { code } = await execute(argv[0]!, argv.slice(1), { env, timeoutMs: 900_000 });
    const output = readFileSync(log, 'utf8');
    t.false(output.includes('rollcall1.'), 'no token appears in the output');
    const changed = [...output.matchAll(/^(\S+) +: ok=\d+ +changed=[1-9]/gm)].map(([, name]) => name);
    return { code, changed, end: output.slice(-5000) };
  };
  const succeed = async (variables: Run, changed: readonly string[], ...flags: string[]): Promise<void> => {
    const result = await play(variables, ...flags);
    t.like(result, { code: 0, changed }, result.end);
    t.log(`${JSON.stringify(variables)} ${flags.join(' ')} changed: ${changed}`);
  };
  const voters = async (): Promise<number> =>
    (await on('core-2', 'rollcall member list')).match(/started.*false$/gm)?.length ?? 0;

  await succeed({ deb: older }, names);
  await succeed({ deb: older }, []);
  t.is(await voters(), 3);
  await on('core-1', '! test -e /run/rollcall/server/host.token');
  for (const name of names) await on(name, '! grep -r "^ROLLCALL_.*\\(JOIN\\|INIT\\)=" /etc/rollcall');
  for (const name of ['core-3', 'web-4']) {
    await on(
      name,
      `systemd-run --unit=web ${packagedNode} -e '${servers}' && cd /etc/rollcall/services &&
      printf 'service: web\\nport: 7001\\nchecks: []\\n' > web.yaml && printf 'service: echo\\nport: 7002\\nchecks: []\\n' > echo.yaml`,
    );
  }
  await on('core-1', 'rollcall put kept yes');
  const loads = [];
  for (const name of ['core-1', 'web-5']) {
    await on(name, 'rollcall service wait web && rollcall service wait echo');
    copyFileSync(join(import.meta.dirname, 'fleet-requests.ts'), join(machines[name]!.root, 'srv/requests.mts'));
    await on(name, `systemd-run --unit=load -p StandardOutput=file:/srv/load.json ${packagedNode} /srv/requests.mts`);
    loads.push(() => on(name, 'systemctl stop load && cat /srv/load.json'));
  }

  await succeed({ deb: newer }, names);
  const settings = { ROLLCALL_HOST_CALLERS: 'report', ROLLCALL_HOST_NODE_META: 'rack=a "b" $c' };
  const wanted = { deb: newer, rollcall_guard: true, rollcall_settings: settings };
  await succeed(wanted, names);
  await succeed(wanted, []);
  await succeed(wanted, [], '--check');
  for (const stop of loads) {
    const { asked, failed } = JSON.parse(await stop());
    t.log(asked);
    t.deepEqual(failed, []);
  }
  t.true((await on('core-1', 'rollcall get --prefix /rollcall/nodes/web-5')).includes(JSON.stringify('a "b" $c')));
  for (const { output, text } of checks) {
    const printed = await on('core-1', text);
    t.true(output === '' || isShownAs(printed, output), printed);
  }

  const hostSettings = '/etc/rollcall/rollcall-host.env';
  for (const line of ['ROLLCALL_HOST_DATA_DIR=/srv/host', 'ROLLCALL_VIRTUAL_RANGE=198.19.0.0/16']) {
    await on('web-4', `echo ${line} >> ${hostSettings}`);
    t.like(await play(wanted, '--limit=web-4'), { code: 2, changed: [] });
    await on('web-4', `sed -i '$d' ${hostSettings}`);
  }

  // The first core node is reinstalled. While it is away, no other may restart.
  await on('core-1', 'apt-get purge -y rollcall');
  const pid = 'systemctl show --property=MainPID rollcall-server';
  const before = await on('core-2', pid);
  const changed = { ...wanted, rollcall_settings: { ...settings, ROLLCALL_LOG_LEVEL: 'info' } };
  t.not((await play(changed, '--limit=core-2')).code, 0);
  t.is(await on('core-2', pid), before);
  // Without a majority, it must not found a second cluster.
  await on('core-3', 'systemctl stop rollcall-server');
  t.regex((await play(changed, '--limit=core-1')).end, /No core node works/);
  await on('core-3', 'systemctl start rollcall-server');
  await succeed(changed, names);
  t.not(await on('core-2', pid), before);
  t.is(await voters(), 3);
  t.is(await on('core-1', 'rollcall get kept --print-value-only'), 'yes\n');

  await machines['web-5']!.reboot();
  const ask = `${packagedNode} -e 'fetch("http://web.virtual.rollcall.internal/").then((it) => console.log(it.status))'`;
  await eventually('the name after a reboot', async () => (await machines['web-5']!.run(ask)).stdout === '200\n');
});
