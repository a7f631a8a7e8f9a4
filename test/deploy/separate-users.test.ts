// The program that gives a core node of 0.3.0 its own user, in a root directory without systemd.
// test/smoke/booted-debian.test.ts runs it on a core node that is running.

import { chmodSync, chownSync, cpSync, existsSync, mkdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { separateUsersModule } from '../../deploy/package/program.ts';
import { execute, type Scope } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { missingRpm, RpmRoot } from './rpm-root.ts';

const test = testUnless(missingRpm);
const names: Readonly<Record<number, string>> = { 0: 'root', 700: 'host', 701: 'server', 702: 'ssl-cert' };
const dropIn = (unit: string): string => `etc/systemd/system/rollcall-${unit}.service.d/00-shared-user.conf`;

class OldMachine extends RpmRoot {
  static async create(t: Scope, settings: string): Promise<OldMachine> {
    const machine = new OldMachine(t);
    chmodSync(machine.path, 0o755);
    await machine.addPrograms('node', 'id', 'getent', 'usermod');
    machine.write('separate-users.mjs', (await separateUsersModule()).toString());
    cpSync(join(import.meta.dirname, '../../deploy/systemd'), machine.at('usr/lib/systemd/system'), {
      recursive: true,
    });
    machine.write('dev/null', '');
    machine.write('etc/passwd', 'root:x:0:0::/:\nrollcall:x:700:700::/:\nrollcall-server:x:701:701::/:\n');
    machine.write('etc/group', 'root:x:0:\nrollcall:x:700:\nrollcall-server:x:701:\nssl-cert:x:702:rollcall\n');
    machine.write('etc/rollcall/rollcall.env', settings);
    for (const path of ['var/lib/rollcall', 'srv']) mkdirSync(machine.at(path), { recursive: true });
    return machine;
  }

  /** Creates files, and the directories that they lack, which only the user rollcall may read. */
  give(...paths: readonly string[]): void {
    for (const path of paths) {
      const created = [path];
      while (!existsSync(this.at(dirname(created[0]!)))) created.unshift(dirname(created[0]!));
      this.write(path, '', 0o600);
      for (const each of created) chownSync(this.at(each), 700, 700);
      for (const each of created.slice(0, -1)) chmodSync(this.at(each), 0o700);
    }
  }

  /** Returns what the program has printed. */
  async separate(): Promise<string> {
    const command = ['-i', 'PATH=/bin:/usr/sbin:/usr/bin', 'chroot', this.path, '/bin/node', '/separate-users.mjs'];
    const { code, stderr } = await execute('env', command);
    if (code !== 0) throw new Error(stderr);
    return stderr;
  }

  owner(path: string): string {
    const { uid, gid, mode } = statSync(this.at(path));
    return `${names[uid]}:${names[gid]} ${(mode & 0o777).toString(8)}`;
  }
}

test('the server gets its data, its backups and what a restore has left, and the host keeps its own', async (t) => {
  const machine = await OldMachine.create(t, 'ROLLCALL_INIT=true\n');
  const ofServer = [
    'var/lib/rollcall/server/tls/ca-key.pem',
    'var/lib/rollcall/server.old/tls/ca-key.pem',
    'var/lib/rollcall/broken/member/format',
    'var/lib/rollcall-backups/rollcall-1.db',
    'etc/rollcall/ca/ca-key.pem',
  ];
  machine.give(...ofServer, 'var/lib/rollcall/agent/tls/key.pem');
  chownSync(machine.at('var/lib/rollcall'), 700, 700);
  symlinkSync('/etc/passwd', machine.at('etc/rollcall/ca/link'));

  t.regex(await machine.separate(), /server\.old now belongs to rollcall-server/);

  for (const path of ofServer) t.is(machine.owner(path), 'server:server 600', path);
  t.is(machine.owner('var/lib/rollcall'), 'root:host 755');
  t.is(machine.owner('var/lib/rollcall/agent/tls/key.pem'), 'host:host 600');
  t.is(machine.owner('etc/passwd'), 'root:root 644');
  t.is(await machine.separate(), '', 'a second run changes nothing');
});

test('other directories are found in settings, drop-ins and configuration files', async (t) => {
  const machine = await OldMachine.create(t, 'ROLLCALL_DATA_DIR="/srv/core/my data"\n');
  const command = 'ExecStart=\nExecStart=/usr/bin/rollcall server \\\n  --config-file /etc/rollcall/server.yaml';
  machine.write('etc/systemd/system/rollcall-server.service.d/override.conf', `[Service]\n${command}\n`);
  machine.write('etc/rollcall/server.yaml', 'wal-dir: /srv/wal\naudit-log: /srv/logs/audit.log\n');
  machine.write(
    'etc/rollcall/rollcall-backup.env',
    'BACKUP_DIR=/srv/backups\nROLLCALL_PASSWORD_FILE=/etc/rollcall/pw\n',
  );
  const ofServer = [
    'srv/core/my data/member/format',
    'srv/wal/1.log',
    'srv/logs/audit.log.1',
    'srv/backups/rollcall-1.db',
    'etc/rollcall/pw',
  ];
  machine.give(...ofServer, 'srv/backups/other');

  await machine.separate();

  for (const path of ofServer) t.is(machine.owner(path), 'server:server 600', path);
  t.is(machine.owner('srv/core'), 'root:host 750');
  t.is(machine.owner('srv/backups/other'), 'host:host 600');
  t.false(existsSync(machine.at(dropIn('server'))));
});

test('a key that the host uses too stays readable for both, and is reported', async (t) => {
  const socket = 'unix:///run/rollcall/server/etcd.sock';
  const machine = await OldMachine.create(
    t,
    `ROLLCALL_KEY_FILE=/etc/rollcall/tls/key.pem\nROLLCALL_KEY=/etc/rollcall/tls/key.pem
    ROLLCALL_PEER_KEY_FILE=/etc/rollcall/tls/peer.pem\nROLLCALL_CLIENT_KEY_FILE=/etc/private.pem
    ROLLCALL_LISTEN_CLIENT_URLS=${socket}\nROLLCALL_ADVERTISE_CLIENT_URLS=${socket}\nROLLCALL_ENDPOINTS=${socket}\n`,
  );
  machine.give('var/lib/rollcall/server/member/format', 'etc/rollcall/tls/key.pem', 'etc/rollcall/tls/peer.pem');
  machine.give('run/rollcall/server/etcd.sock');
  machine.write('etc/private.pem', '', 0o640);
  chownSync(machine.at('etc/private.pem'), 0, 702);

  t.regex(await machine.separate(), /the host can read \/etc\/rollcall\/tls\/key\.pem/);

  t.is(machine.owner('etc/rollcall/tls'), 'root:host 750');
  t.is(machine.owner('etc/rollcall/tls/key.pem'), 'root:host 640');
  t.is(machine.owner('etc/rollcall/tls/peer.pem'), 'server:server 600');
  t.regex(machine.read('etc/group'), /^ssl-cert:x:702:rollcall,rollcall-server$/m);
});

test('a machine that is only a host stays as it is', async (t) => {
  const machine = await OldMachine.create(t, 'ROLLCALL_KEY=/etc/rollcall/tls/key.pem\n');
  machine.give('etc/rollcall/tls/key.pem');

  t.is(await machine.separate(), '');

  t.is(machine.owner('etc/rollcall/tls/key.pem'), 'host:host 600');
});

test('a core node that would lose a file keeps the old user, until the cause is gone', async (t) => {
  const machine = await OldMachine.create(t, 'ROLLCALL_KEY_FILE=/var/lib/rollcall/agent/key.pem\n');
  machine.give('var/lib/rollcall/server/member/format', 'var/lib/rollcall/agent/key.pem');

  t.regex(await machine.separate(), /keeps the host's user rollcall, because .* \/var\/lib\/rollcall\/agent\/key\.pem/);

  t.is(machine.owner('var/lib/rollcall/server/member/format'), 'host:host 600');
  for (const unit of ['server', 'backup']) t.regex(machine.read(dropIn(unit)), /^User=rollcall$/m);
  t.regex(machine.read(dropIn('host')), /^InaccessiblePaths=/m);

  machine.write('etc/rollcall/rollcall.env', '');
  for (const unit of ['server', 'backup']) rmSync(machine.at(dropIn(unit)));
  await machine.separate();
  t.is(machine.owner('var/lib/rollcall/server/member/format'), 'server:server 600');
});

test('the backup keeps the old user if a unit file of the operator gives it to the core node', async (t) => {
  const machine = await OldMachine.create(t, '');
  machine.write('etc/systemd/system/rollcall-server.service', '[Service]\nUser=rollcall\n');
  machine.give('var/lib/rollcall/server/admin.env');

  t.regex(await machine.separate(), /sets User=rollcall for rollcall-server/);

  t.is(machine.owner('var/lib/rollcall/server/admin.env'), 'host:host 600');
  t.regex(machine.read(dropIn('backup')), /^User=rollcall$/m);
});
