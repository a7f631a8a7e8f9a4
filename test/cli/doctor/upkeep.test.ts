// Certificates, backups and releases: what members and hosts tell, and what commands make of it.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import type { Finding } from '../../../cli/doctor/finding.ts';
import { backupFindings, oldProcessFindings, releaseFindings } from '../../../cli/doctor/upkeep-findings.ts';
import { listedReleases } from '../../../cli/releases.ts';
import type { Session } from '../../../cli/session.ts';
import { productVersion } from '../../../common/version.ts';
import { issueCertificate } from '../../../common/x509/issue-certificate.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort, freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { runToEnd } from '../verb-run.ts';

const dayMs = 86_400_000;
const lines = (findings: readonly Finding[]): string =>
  findings.map(({ state, text }) => `${state}: ${text}`).join('\n');

test('the newest backup of all members counts, and an etcd has no finding', (t) => {
  const member = (name: string, day: number) => ({
    member: name,
    text: `rollcall_last_backup_timestamp_seconds ${day * 86_400}\n`,
  });
  const silent = { member: 'c', text: '' };
  t.regex(lines(backupFindings([member('a', 1), member('b', 9), silent], 10 * dayMs)), /^ok: member b sent/);
  t.regex(lines(backupFindings([member('a', 0), member('b', 7), silent], 10 * dayMs)), /^warning: member b .*of c$/);
  t.is(
    lines(backupFindings([member('a', 0)], dayMs)),
    'warning: no backup of this cluster is known: no member has sent one',
  );
  t.deepEqual(backupFindings([silent], dayMs), []);
});

test('mixed releases get a warning', (t) => {
  const mixed = (member: string, host: string): string =>
    lines(
      releaseFindings([
        { kind: 'member', name: 'a', release: member },
        { kind: 'host', name: 'b', release: host },
      ]),
    );
  t.is(mixed('0.3.0', '0.3.1'), 'warning: 2 are in use: 0.3.0 on member a; 0.3.1 on host b');
  t.is(mixed('0.3.0', 'unknown'), 'warning: 2 are in use: 0.3.0 on member a; unknown on host b');
});

test('a member that hangs, or has no usable URL, has no release in a list', async (t) => {
  const port = await freePort();
  const hanging = createServer((socket) => socket.on('error', () => {}).resume()).listen(port, '127.0.0.1');
  t.teardown(() => void hanging.close());
  const global = { cacert: '', cert: '', key: '' } as Session['global'];
  const urls = [`http://127.0.0.1:${port}`, 'ftp://127.0.0.1:1', undefined];
  t.deepEqual(await listedReleases(global, urls), [undefined, undefined, undefined]);
});

test('doctor, metrics and lists show the certificates, the last backup and the releases', async (t) => {
  const directory = memoryDirectory(t);
  const path = (name: string): string => join(directory, name);
  const nowMs = Math.floor(Date.now() / 1000) * 1000;
  const life = (daysLeft: number) => ({ fromMs: nowMs - 300 * dayMs, toMs: nowMs + daysLeft * dayMs });
  const ca = issueCertificate({ commonName: 'CA', names: [], usages: [], ...life(10) });
  const issuer = { certificate: new X509Certificate(ca.certificate), key: createPrivateKey(ca.key) };
  const write = (name: string, daysLeft: number): void => {
    const request = { commonName: name, names: ['127.0.0.1'], usages: ['server', 'client'] as const };
    const { certificate, key } = issueCertificate({ ...request, ...life(daysLeft) }, issuer);
    writeFileSync(path(`${name}.pem`), certificate + key);
  };
  writeFileSync(path('ca.pem'), ca.certificate);
  write('peer', 5);
  write('host', 100);
  const [client, peer, http] = (await freePorts(3)) as [number, number, number];
  const peerUrl = `https://127.0.0.1:${peer}`;
  const args = [
    ...serverArgs(path('data'), { client, peer }).map((arg) => arg.replace(`http://127.0.0.1:${peer}`, peerUrl)),
    ...['--peer-cert-file', path('peer.pem'), '--peer-key-file', path('peer.pem')],
    ...['--peer-trusted-ca-file', path('ca.pem')],
  ];
  const endpoints = ['--endpoints', `http://127.0.0.1:${client}`];
  const place = [`--http-addr=127.0.0.1:${http}`, '--node=host-a', '--advertise=127.0.0.1'];
  const identity = ['--cert', path('host.pem'), '--key', path('host.pem')];
  const server = await startRollcall(t, args);
  await startRollcall(t, ['agent', ...endpoints, ...place, ...identity]);
  const output = async (...words: string[]): Promise<string> => (await runToEnd([...endpoints, ...words])).stdout;
  const doctor = async (subject: string): Promise<string> =>
    lines((JSON.parse(await output('doctor', '-w', 'json')) as Finding[]).filter((it) => it.subject === subject));
  const metrics = async (port: number): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const hostEnd = (daysLeft: number): string =>
    `expiry_timestamp_seconds{file="${path('host.pem')}",option="--cert"} ${life(daysLeft).toMs / 1000}\n`;

  t.regex(
    await doctor('certificates'),
    /^warning: the certificate \S+peer.pem of member default expires .*\nwarning: the CA \S+ca.pem of member default expires .*$/,
  );
  const ofHost = await metrics(http);
  t.true(ofHost.includes(hostEnd(100)) && ofHost.includes(`rollcall_build_info{version="${productVersion}"} 1`));
  write('host', 200);

  await eventually('the host is listed', async () => (await output('node', 'list')).includes('host-a'));
  t.regex(await output('node', 'list'), new RegExp(`RELEASE\nhost-a .* ${productVersion}\n$`));
  t.like(JSON.parse(await output('node', 'list', '-w', 'json')), [{ release: productVersion }]);
  t.like(JSON.parse(await output('member', 'list', '--releases', '-w', 'json')), {
    members: [{ release: productVersion }],
  });
  t.like(JSON.parse(await output('endpoint', 'status', '-w', 'json')), [{ Release: productVersion }]);
  for (const [list, flags] of [
    [['member', 'list'], ['--releases']],
    [['endpoint', 'status'], []],
  ] as const) {
    t.regex(await output(...list, ...flags, '-w', 'table'), new RegExp(`RELEASE \\|\n.*\n.* ${productVersion} \\|\n`));
    t.regex(await output(...list), /, false\n$/);
  }
  t.true((await output('member', 'list', '--releases')).endsWith(`, false, ${productVersion}\n`));
  t.is(await doctor('releases'), `ok: only one is in use: ${productVersion}`);

  t.is(await doctor('backups'), 'warning: no backup of this cluster is known: no member has sent one');
  await output('snapshot', 'save', path('backup.db'));
  await server.end('SIGKILL');
  await startRollcall(t, args);
  t.regex(await doctor('backups'), /^ok: member default sent the last one at /);
  t.true(Date.parse(readFileSync(path('data/member/last-backup'), 'utf8').trim()) >= nowMs);
  await eventually('the metric follows the new certificate', async () => (await metrics(http)).includes(hostEnd(200)));
});

test('hosts and readers that are older than 0.7.0 are a problem', (t) => {
  const hosts = Object.entries({ a: '0.6.0', b: '0.7.0', c: 'unknown', d: '0.10.0', e: '1.0.0' });
  const readers = [{ name: 'host on a' }, { name: 'dns on f' }, { name: 'dns on g', knowsAliases: true }];
  const found = oldProcessFindings(
    hosts.map(([name, release]) => ({ kind: 'host', name, release })),
    readers,
  );
  t.regex(lines(found), /^problem: these are older than 0\.7\.0.*: a, c, dns on f$/);
});
