// The part of booted-debian.test.ts that uses virtual addresses: the unit, a reload of the firewall, and
// pgbench during an upgrade. `rollcall-host` runs, and /srv/next.deb is installed.

import type { ExecutionContext } from 'ava';
import type { BootedMachine } from '../harness/booted-machine.ts';
import { eventually } from '../harness/eventually.ts';

export async function tryVirtualAddresses(t: ExecutionContext, { run }: BootedMachine): Promise<void> {
  const succeed = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await run(command);
    t.is(code, 0, `${command}:\n${stdout}${stderr}`);
    return stdout;
  };
  await succeed(`cd /etc/postgresql/*/main && echo 'host all all 127.0.0.1/32 trust' > pg_hba.conf &&
    printf 'port = 7001\\nfsync = off\\n' >> postgresql.conf && systemctl restart postgresql`);
  await succeed('printf "service: db\\nport: 7001\\naddress: 127.0.0.1\\n" > /etc/rollcall/services/db.yaml');
  await succeed('echo ROLLCALL_VIRTUAL_RANGE=198.18.0.0/16 >> /etc/rollcall/rollcall.env');
  await succeed(
    'systemctl start nftables && systemctl enable --now rollcall-virtual && systemctl restart rollcall-host',
  );
  const address = await eventually('the address', async () => {
    const { stdout } = await run('dig +short @127.0.0.1 -p 8600 db.virtual.rollcall.internal');
    return /^198\.18\.\S+/.exec(stdout)?.[0];
  });
  const target = `-h ${address} -U postgres postgres`;
  await succeed(`pgbench -iq ${target}`);

  // SIGALRM ends pgbench as its time limit would.
  const load = run(`echo $$ > /run/pgbench.pid; exec pgbench -c 8 -R 200 -T 600 ${target}`);
  const clients = `psql -Atc "select count(*) from pg_stat_activity where application_name = 'pgbench'" ${target}`;
  const isConnected = (what: string) => eventually(what, async () => (await run(clients)).stdout === '8\n');
  await isConnected('the clients of pgbench');
  for (const command of [
    'apt-get install -y --reinstall /srv/next.deb',
    'systemctl reload nftables',
    'systemctl restart nftables',
    'systemctl reload rollcall-virtual',
    'systemctl restart rollcall-virtual',
    'systemctl restart rollcall-host',
  ]) {
    await succeed(command);
    await isConnected(`a new connection after ${command}`);
  }
  await succeed('kill -ALRM $(cat /run/pgbench.pid)');
  const { code, stderr, stdout } = await load;
  t.is(code, 0, stderr);
  t.regex(stdout, /failed transactions: 0 /);

  await succeed('systemctl stop rollcall-virtual && ! ip link show rollcall-v && ! nft list table ip rollcall');
  await succeed('systemctl start rollcall-virtual');
  await eventually('the address after a new set-up', async () => (await run(clients)).code === 0);
}
