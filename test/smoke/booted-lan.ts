// A core node and a joined host called `gold`, each with the package on a booted Debian, in one network.

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { type BootedMachine, bootDebian, installDebian, missingMachine } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { debIn } from '../machines/image.ts';
import { buildPackages, missingBuilder } from './build-packages.ts';

export const missingLan = missingBuilder ?? (await missingMachine()) ?? missingIsolation();

export async function bootLan(t: ExecutionContext) {
  const [out, lan, debian] = [temporaryDirectory(t), await IsolatedMachine.create(t), await installDebian(t, 'fleet')];
  await buildPackages(join(out, 'packages'), '--only=deb');
  copyFileSync(debIn(join(out, 'packages')), join(debian, 'srv/rollcall.deb'));
  await lan.shell('ip link add lan up type bridge; ip address add 10.0.9.1/24 dev lan');
  /** Boots a copy of the disk `from` with this host name, at 10.0.9.1N. */
  const boot = async (from: string, name: string, n: number): Promise<BootedMachine> => {
    const root = join(out, `disk-${n}`);
    const copy = 'cp -a "$0" "$1"; echo "$2" > "$1/etc/hostname"';
    t.like(await execute('sh', ['-ec', copy, from, root, name], { timeoutMs: 300_000 }), { code: 0 });
    return bootDebian(t, root, (pid) =>
      lan.shell(`ip link add v${pid} up master lan type veth peer name eth0 address 02:00:00:00:00:0${n} netns ${pid}
        nsenter --net --target=${pid} sh -ec 'ip address add 10.0.9.1${n}/24 dev eth0; ip link set eth0 up
          ip route add default via 10.0.9.1'`),
    );
  };
  const on = async (machine: BootedMachine, command: string): Promise<string> => {
    const { code, stdout, stderr } = await machine.run(command);
    t.is(code, 0, `${command}:\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  const install = (setting: string, units: string): string =>
    `dpkg -i /srv/rollcall.deb && echo ${setting} >> /etc/rollcall/rollcall.env && systemctl enable --now ${units}`;
  const [core, gold] = [await boot(debian, 'core', 1), await boot(debian, 'gold', 2)];
  await on(core, install('ROLLCALL_INIT=true', 'rollcall-server'));
  const token = await eventually('a token', async () => (await core.run('rollcall join-token create')).stdout || false);
  await on(gold, install(`ROLLCALL_JOIN=${token.trim()}`, 'rollcall-host'));
  const shows = async (command: string, pattern: RegExp): Promise<void> => {
    let printed = '';
    const isShown = async () => {
      printed = (await core.run(`rollcall ${command}`)).stdout;
      return pattern.test(printed);
    };
    await eventually(() => `${pattern} in:\n${printed}`, isShown);
  };
  return { boot, on, shows, core, gold };
}
