// The machine that founds a cluster: its host joins with --init alone, and it founds no second cluster.

import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { joinTokenRecords } from '../../../registry/records/access/join-records.ts';
import { coreNode, hostNode } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

test("a founder's host joins with a token for one machine, and a founder without data needs a backup", async (t) => {
  const [token, marker, backup, ca] = ['host.token', 'joined', 'backup.db', 'ca'].map((name) =>
    join(memoryDirectory(t), name),
  );
  const [core, host, other] = await Promise.all([coreNode(t, 'core-1'), hostNode(t, 'core-1'), hostNode(t, 'other')]);
  const init = ['--init', `--own-host-token=${token}`];
  const coreFlags = [...init, `--joined-file=${marker}`];

  host.spawn(...init);
  await host.logs(/waiting for the core node/);
  await core.start(...coreFlags);
  await host.process.waitFor('ready');
  await host.register('web');
  await core.hasInstances('web/core-1');
  t.regex(await other.refusal(`--join-file=${token}`), /is used up/);

  await Promise.all([host.process.end('SIGTERM'), core.process.end('SIGTERM')]);
  writeFileSync(marker!, '');
  await core.start(...coreFlags);
  t.false(existsSync(token!));
  await host.start(...init);

  await core.run('snapshot', 'save', backup!);
  await core.process.end('SIGTERM');
  cpSync(join(core.directory, 'tls'), ca!, { recursive: true });
  rmSync(core.directory, { recursive: true });
  t.regex(await core.refusal(...coreFlags), /has belonged to a cluster.*ROLLCALL_JOIN.*ROLLCALL_FROM_BACKUP/);

  const restore = [...coreFlags, `--from-backup=${backup}`, `--init-dir=${ca}`];
  await core.start(...restore);
  t.false(existsSync(token!));

  await core.process.end('SIGTERM');
  for (const path of [core.directory, marker!]) rmSync(path, { recursive: true });
  await core.start(...restore);
  await other.start(...init);
});

test("the token for a founder's host stays deleted after a restart", async (t) => {
  const token = join(memoryDirectory(t), 'host.token');
  const flags = ['--init', `--own-host-token=${token}`];
  const core = await (await coreNode(t, 'core-1')).start(...flags);
  await core.process.end('SIGTERM');
  rmSync(token);
  await core.start(...flags);
  t.true(existsSync(token));

  await core.run('del', '--prefix', joinTokenRecords.prefix);
  await core.process.end('SIGTERM');
  await core.start(...flags);
  t.is(await core.run('get', '--prefix', joinTokenRecords.prefix), '');
  t.false(existsSync(token));
});
