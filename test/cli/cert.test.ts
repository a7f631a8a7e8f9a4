// `rollcall cert`: the files that it creates, and what it renews.

import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runVerb } from '../../cli/main.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { recordedEnvironment, runToEnd } from './verb-run.ts';

const read = (...path: string[]): X509Certificate => new X509Certificate(readFileSync(join(...path)));

test('one command creates all files, which only their owner can read; a second one adds to the same CA', async (t) => {
  const dir = join(temporaryDirectory(t), 'certs');
  const first = await runToEnd([
    'cert',
    'create',
    '--dir',
    dir,
    'a=10.0.0.1,a.example',
    'b=fd00::2',
    '--client',
    'me,you',
  ]);
  t.is(first.exitCode, 0, first.stderr);
  t.is((await runToEnd(['cert', 'create', '--dir', dir, 'c=10.0.0.3'])).exitCode, 0);
  const ca = read(dir, 'ca.pem');
  for (const name of ['a', 'b', 'c', 'me', 'you']) {
    for (const file of ['ca.pem', 'cert.pem', 'key.pem']) t.is(statSync(join(dir, name, file)).mode & 0o777, 0o600);
    t.true(read(dir, name, 'cert.pem').verify(ca.publicKey));
    t.is(read(dir, name, 'ca.pem').fingerprint256, ca.fingerprint256);
  }
  t.is(statSync(join(dir, 'ca-key.pem')).mode & 0o777, 0o600);
  for (const name of ['10.0.0.1', '127.0.0.1', '::1']) t.truthy(read(dir, 'a', 'cert.pem').checkIP(name), name);
  const again = await runToEnd(['cert', 'create', '--dir', dir, 'a=10.0.0.1']);
  t.not(again.exitCode, 0);
  t.regex(again.stderr, /a exists; renew it with: rollcall cert renew; .* add --replace/);
  const replaced = await runToEnd(['cert', 'create', '--dir', dir, '--replace', 'a=10.0.0.7']);
  t.true(replaced.stdout.includes(`scp ${dir}/NAME/* HOST:/etc/rollcall/tls/\n`));
  const moved = read(dir, 'a', 'cert.pem');
  t.deepEqual([moved.checkIP('10.0.0.7'), moved.checkIP('10.0.0.1')], ['10.0.0.7', undefined]);
  t.true(moved.verify(ca.publicKey));
  t.regex((await runToEnd(['cert', 'create', '--dir', dir, '--replace', 'a=x', 'a=y'])).stderr, /"a" is named twice/);
  t.regex((await runToEnd(['cert', 'renew', '--dir', dir, '--all'])).stdout, /scp \S+\/NAME\/\* HOST:/);
});

test('renewal keeps names, usages and life; the CA keeps its key, so old certificates stay valid', async (t) => {
  const dir = join(temporaryDirectory(t), 'certs');
  await runToEnd(['cert', 'create', '--dir', dir, '--days', '90', '--ca-days', '365', 'a=10.0.0.1', '--client', 'me']);
  const [member, client, ca] = [read(dir, 'a', 'cert.pem'), read(dir, 'me', 'cert.pem'), read(dir, 'ca.pem')];
  t.regex((await runToEnd(['cert', 'renew', '--dir', dir])).stdout, /a: not due.*\n.*me: not due/);
  t.is(read(dir, 'a', 'cert.pem').fingerprint256, member.fingerprint256);

  const renewIn = async (days: number): Promise<string> => {
    const { environment, written } = recordedEnvironment();
    const clock = { ...realClock, wallMs: () => Date.now() + days * 86_400_000 };
    t.is(await runVerb(['cert', 'renew', '--dir', dir], { ...environment, clock }), 0);
    return written();
  };
  t.regex(await renewIn(70), /^\S+a: renewed, valid until .*\n\S+me: renewed/);
  const renewed = read(dir, 'a', 'cert.pem');
  t.not(renewed.fingerprint256, member.fingerprint256);
  t.is(renewed.subjectAltName, member.subjectAltName);
  t.deepEqual(renewed.keyUsage, member.keyUsage);
  t.deepEqual(read(dir, 'me', 'cert.pem').keyUsage, client.keyUsage);
  t.is(Math.round((Date.parse(renewed.validTo) - Date.parse(renewed.validFrom)) / 86_400_000), 90);

  t.regex(await renewIn(300), /^renewed the CA: copy ca\.pem to every host/);
  const newCa = read(dir, 'ca.pem');
  t.true(Date.parse(newCa.validTo) > Date.parse(ca.validTo));
  t.true(renewed.verify(newCa.publicKey));
  t.is(read(dir, 'a', 'ca.pem').fingerprint256, newCa.fingerprint256);
});

test('names that cannot be in a certificate or a path are refused', async (t) => {
  const dir = join(temporaryDirectory(t), 'certs');
  for (const argument of ['a', 'a=', 'a=b c', '../a=10.0.0.1', 'a=10.0.0.1,', '=10.0.0.1', '..=10.0.0.1']) {
    const { exitCode, stderr } = await runToEnd(['cert', 'create', '--dir', dir, argument]);
    t.is(exitCode, 128, `${argument}: ${stderr}`);
  }
  t.is((await runToEnd(['cert', 'renew', '--dir', dir])).exitCode, 128);
});
