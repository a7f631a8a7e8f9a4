// Runs the commands of a guide on one machine, and compares their output. The machine has a core node and the host
// `host-4`, with the directories of the package. It has no systemd, so a function stands in for systemctl.

import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { runSteps, stepsOf } from './console-session.ts';
import { read } from './project-files.ts';

const ready = (log: string) => `timeout 60 sh -c 'until grep -qs ready: ${log}; do sleep 0.2; done'`;
export const core = (name: string, address: string, directory: string) =>
  `rollcall server --init --name ${name} --address ${address} --data-dir ${directory} &> ${name}.log &\n${ready(`${name}.log`)}`;

const installed = `mkdir changes work && mount -t overlay overlay -o lowerdir=/etc,upperdir=changes,workdir=work /etc &&
  mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /run && mkdir -p /etc/rollcall/services &&
  echo nameserver 127.0.0.1 > /etc/resolv.conf && echo hosts: dns > /etc/nsswitch.conf &&
  for user in rollcall:x:990 billing:x:991; do echo $user:990::/:/bin/false >> /etc/passwd; done &&
  for address in 10.0.0.4 10.0.0.7 10.0.0.8 10.1.0.1; do ip address add $address/32 dev eth0; done &&
  export XDG_CONFIG_HOME=$PWD/.config ROLLCALL_DIAL_TIMEOUT=20s ROLLCALL_COMMAND_TIMEOUT=30s`;
export const hostSettings = '/etc/rollcall/rollcall-host.env';
/** As the units do, a stop sends SIGINT and a restart SIGTERM. A subshell keeps `$!` for the reader's own jobs. */
const systemctl = `systemctl() {
  local unit=\${*: -1} signal=TERM flags='host --data-dir /var/lib/rollcall/agent --config-dir /etc/rollcall/services'
  [ $unit != consul ] || { consul leave; return; }
  [ $unit != rollcall-guard ] || flags='guard --host-user=0'
  [ $1 != disable ] || signal=INT
  [ $1 = enable ] || { kill -$signal $(< $unit.pid) && tail --pid $(< $unit.pid) -s 0.1 -f /dev/null; } || return
  [ $1 != disable ] || return 0
  rm -f $unit.log
  (set -a; [ $unit != rollcall-host ] || . ${hostSettings}; rollcall $flags &> $unit.log & echo $! > $unit.pid)
  timeout 60 sh -c "until grep -qs ready: $unit.log; do sleep 0.2; done"
}`;
export const host = (...settings: string[]) =>
  ['JOIN=$(rollcall join-token create --kv)', 'NODE=host-4', 'ADVERTISE=10.0.0.4', ...settings]
    .map((setting) => `echo ROLLCALL_HOST_${setting} >> ${hostSettings}`)
    .concat('systemctl enable --now rollcall-host')
    .join('\n');
export const server = (port: number) =>
  `node -e 'http.createServer((_, res) => res.end("hello\\n")).listen(${port})' &`;
export const service = (name: string, port: number, tag = 'v2') =>
  `echo '{service: ${name}, id: ${name}-1, port: ${port}, tags: [${tag}], checks: []}' > /etc/rollcall/services/${name}.yaml
  rollcall service wait ${name}`;

/** Turns the `sh` blocks into `console` blocks. */
const withPrompts = (page: string) =>
  page.replace(/^```sh\n(.*?)\n```/gms, (_, lines) => `\`\`\`console\n${lines.replace(/^/gm, '$$ ')}\n\`\`\``);

interface Guide {
  readonly before: readonly string[];
  readonly adapt?: (page: string) => string;
  readonly programs?: readonly string[];
  /** Its `sh` blocks install packages, so only test/machines can run such commands. */
  readonly installs?: true;
}

export function guide(
  page: string,
  { adapt = (text) => text, before, installs, programs = [] }: Guide,
  after?: After,
): void {
  testUnless(missingIsolation('curl', 'dig', 'script', ...programs)).serial(
    `${page} prints what it shows`,
    async (t) => {
      t.timeout(240_000);
      const machine = await IsolatedMachine.create(t);
      const neighbor = await machine.attach('eth0', '10.0.0');
      const commands = [installed, systemctl, core('core-1', '10.0.0.1', '/var/lib/rollcall/server'), ...before];
      const text = read(`docs/${page}.md`);
      const steps = stepsOf(adapt(installs ? text : withPrompts(text)));
      t.not(steps.length, 0);
      await runSteps(t, [...commands.map((command) => ({ command, output: '' })), ...steps], {
        machine,
        env: { http_proxy: '', SUDO_USER: '' },
      });
      await after?.(t, { machine, neighbor });
    },
  );
}

type After = (t, machines: Record<'machine' | 'neighbor', IsolatedMachine>) => Promise<void>;
