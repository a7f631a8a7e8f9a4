// A lost cluster comes back with one line, and a CA that cannot work changes nothing.

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { hasLimits } from '../../../access/trust/authority.ts';
import { always } from '../../../common/x509/issue-certificate.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { coreNode, foundCluster, hostNode } from '../../harness/joined-cluster.ts';
import { withLimits } from '../../harness/limited-authority.ts';
import { execute, memoryDirectory } from '../../harness/rollcall.ts';
import { withOpenssl } from '../../harness/tools.ts';

test.serial('--from-backup restores and founds, also with a CA that is newer than the backup', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const [early, off] = await Promise.all(['early', 'off'].map(async (name) => (await hostNode(t, name)).start(token)));
  const [saved, other] = [memoryDirectory(t), memoryDirectory(t)];
  await core.run('put', 'kept', 'yes');
  await off!.process.end('SIGINT');
  await core.run('snapshot', 'save', `${saved}/backup.db`);
  const late = await (await hostNode(t, 'late')).start(token);
  await core.run('cert', 'rotate');
  for (const name of ['ca.pem', 'ca-key.pem']) cpSync(`${core.directory}/tls/${name}`, `${saved}/${name}`);
  await core.process.end('SIGKILL');
  for (const name of readdirSync(core.directory)) rmSync(`${core.directory}/${name}`, { recursive: true });

  const line = ['--init', `--from-backup=${saved}/backup.db`, `--init-dir=${saved}`];
  await runToEnd(['join-token', 'prepare', `--dir=${other}`, core.endpoint]);
  writeFileSync(`${other}/backup.db`, 'no snapshot');
  t.regex(await core.refusal(line[1]!), /--from-backup: needs --init/);
  t.regex(await core.refusal('--init', line[1]!), /lacks its key/);
  t.regex(await core.refusal('--init', line[1]!, `--init-dir=${other}`), /has another CA than this one/);
  t.regex(await core.refusal('--init', `--from-backup=${other}/backup.db`, line[2]!), /--from-backup .*backup.db: /);
  t.deepEqual(readdirSync(core.directory), []);

  await core.start(...line);
  await off!.start();
  for (const host of [early!, late, off!]) await host.register('web');
  await core.hasInstances('web/early', 'web/late', 'web/off');
  await core.run('put', 'later', 'too');
  await core.run('snapshot', 'save', `${other}/backup.db`);
  rmSync(`${saved}/backup.db`);
  await core.process.end('SIGTERM');
  await core.start(...line);
  t.is(await core.run('get', 'kept', 'm', '--print-value-only'), 'yes\ntoo\n');
  t.regex(await core.run('auth', 'passwords'), /^on/);

  // It has lost only its data, and still has the CA.
  await core.process.end('SIGKILL');
  rmSync(`${core.directory}/member`, { recursive: true });
  await core.start('--init', `--from-backup=${other}/backup.db`);
  await early!.register('db');
  await core.hasInstances('db/early', 'web/early', 'web/late', 'web/off');
});

withOpenssl('a CA that cannot work is refused with the reason, before anything is written', async (t) => {
  t.timeout(180_000);
  const [core, directory] = [await coreNode(t, 'core-1'), memoryDirectory(t)];
  const make = (key: string, ...extensions: string[]) =>
    execute('openssl', [
      ...[
        'req',
        '-x509',
        '-newkey',
        ...key.split(' '),
        '-nodes',
        '-subj',
        '/CN=own',
        '-keyout',
        `${directory}/ca-key.pem`,
        '-out',
        `${directory}/ca.pem`,
      ],
      ...extensions.flatMap((extension) => ['-addext', extension]),
    ]);
  const usual = 'ec -pkeyopt ec_paramgen_curve:P-256';
  const refusal = () => core.refusal('--init', `--init-dir=${directory}`);
  for (const [reason, key, ...extensions] of [
    [/has name constraints/, usual, 'nameConstraints=critical,permitted;DNS:example.com'],
    [/must sign for servers and for clients/, usual, 'extendedKeyUsage=serverAuth'],
    [/critical extension/, usual, '1.2.3.4=critical,ASN1:NULL'],
    [/authorityKeyIdentifier/, usual, 'subjectKeyIdentifier=0102030405'],
    [/keyCertSign/, usual, 'keyUsage=digitalSignature'],
    [/of the type ed25519/, 'ed25519'],
    [/RSA key of 1024 bits/, 'rsa:1024'],
    [/on the curve secp256k1/, 'ec -pkeyopt ec_paramgen_curve:secp256k1'],
  ]) {
    await make(key, ...extensions);
    t.regex(await refusal(), reason);
  }
  await make(usual);
  const [certificate, key] = ['ca.pem', 'ca-key.pem'].map((name) => readFileSync(`${directory}/${name}`, 'utf8'));
  const limit = (limits) => writeFileSync(`${directory}/ca.pem`, withLimits(certificate!, key!, limits));
  limit({ fromMs: 0, toMs: 1_000 });
  t.regex(await refusal(), /ca.pem has expired/);
  limit({ ...always, fromMs: Date.now() + 86_400_000 });
  t.regex(await refusal(), /ca.pem is not valid yet/);
  t.deepEqual(readdirSync(core.directory), []);

  limit({ fromMs: 0, toMs: Date.now() + 86_400_000, pathLength: 0 });
  await core.start('--init', `--init-dir=${directory}`);
  t.is(hasLimits({ certificate: core.file('tls/ca.pem') }), false);
});
