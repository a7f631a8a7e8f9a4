// How settings files are read, without a cluster.

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test from 'ava';
import { readSettingsFiles } from '../../cli/apply/settings-files.ts';
import { readSettings } from '../../cli/apply/settings-reader.ts';
import { findingText } from '../../common/files/file-finding.ts';
import { rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';

async function read(content: string | Buffer) {
  const { findings, services } = readSettings(await readSettingsFiles(['-'], Readable.from([Buffer.from(content)])));
  const wanted = Object.fromEntries([...services].map(([name, { places: _, ...sections }]) => [name, sections]));
  return { wanted, problems: findings.map(findingText).join('\n').replaceAll('standard input', '') };
}

const plain = `services:
  web:
    rules: {idle-timeout: 5m, tag-header: off, max-connections: 10}
    split: {'2': 5, '1.10': 0.5}
    policy: {prefer-zone: true, failover: [dc2]}
    intention: {mode: log, allow: [billing]}
`;

test('files from Windows, JSON and other ways to write YAML mean the same', async (t) => {
  const expected = await read(plain);
  t.like(expected, { problems: '', wanted: { web: { split: [{ tag: '1.10' }, { tag: '2' }] } } });
  const crlf = `\ufeff${plain.replaceAll('\n', '\r\n')}`;
  const json = `{\n\t"$schema": "x",\n\t"services": {"web": {"rules": {"idle-timeout": "300s", "tag-header": false, "max-connections": "10"},
\t"split": {"2": "5%", "1.10": 0.5}, "policy": {"prefer-zone": true, "failover": "DC2"}, "intention": {"mode": "log", "allow": "Billing"}}}}`;
  const anchors = `%YAML 1.1\n---\nx-common: &common {idle-timeout: 5m, tag-header: "off"}
services:\n  Web:\n    rules:\n      <<: *common\n      max-connections: 10 # each proxy\n    split:\n      2: 5%\n      1.10: 0.5\n...
---\nservices:\n  web:\n    policy:\n      prefer-zone: yes\n      failover:\n      - dc2\n    intention: {mode: "log", allow: [billing, billing]}\n---\n`;
  for (const variant of [crlf, Buffer.from(crlf, 'utf16le'), json, anchors]) t.deepEqual(await read(variant), expected);
});

test('each mistake is reported with its line and cause', async (t) => {
  for (const [sections, problem] of [
    ['rule: {}', ':3: services.web.rule: unknown field; did you mean rules?'],
    [
      'rules:\n      idle_timeout: 1s',
      ':4: services.web.rules.idle_timeout: unknown field; did you mean idle-timeout?',
    ],
    ['rules: {idle-timeout: 5}', ':3: services.web.rules.idle-timeout: "5" is not valid: expected a duration'],
    ['rules: {balance: }', ':3: services.web.rules.balance: has no value'],
    ['rules: [balance]', ':3: services.web.rules: expected "name: value" pairs'],
    ['split:', ':3: services.web.split: has no value; write {} if it is meant to be empty'],
    ['split: {a: 60, b: 50}', ':3: services.web.split: the shares add up to 110'],
    ['split: {a: 1, a: 2}', ':3: a: is there twice'],
    ['split: {a: -1}', ':3: services.web.split.a: "-1" is not valid'],
    [
      'policy: {prefer-zone: maybe}',
      ':3: services.web.policy.prefer-zone: "maybe" is not valid: expected true or false',
    ],
    ['policy: {min-instances: 2}', 'min-instances has no effect without'],
    ['intention: {mode: deny}', ':3: services.web.intention.mode: "deny" is not valid: expected log or enforce'],
    [
      'intention:\n      allow:\n      - a\n      - 0.0.0.0/0',
      ':6: services.web.intention.allow: 0.0.0.0/0 covers everything',
    ],
    ['intention:\n      allow:', ':4: services.web.intention.allow: has no value'],
    ['split: {}\n  WEB:\n    split: {}', ':5: services.WEB.split: is also in :3'],
    ['split: {}\n  "*":\n    intention: {}', ':5: services.*.intention: intentions have no wildcards'],
    ['split: {}\n  $NAME: {}', ':4: services.$NAME: expected the name of one service'],
    ['rules\u200b: {}', 'has an invisible character (U+200B)'],
    ['rules: {\n', 'is not valid YAML'],
  ])
    t.true((await read(`services:\n  web:\n    ${sections}`)).problems.includes(problem!), sections);
});

test('a file may have 10,000 services, and no more', async (t) => {
  const file = (length: number) => `services:\n${Array.from({ length }, (_, n) => `  s${n}: {}\n`).join('')}`;
  t.is(Object.keys((await read(file(10_000))).wanted).length, 10_000);
  t.regex((await read(file(10_001))).problems, /more than 10000 keys/);
});

test('the limits hold for all files together', async (t) => {
  const directory = temporaryDirectory(t);
  const keys = Array.from({ length: 500 }, (_, n) => `k${n}: 1`).join();
  for (const name of ['a', 'b', 'c'])
    writeFileSync(
      join(directory, `${name}.yaml`),
      `x-a: &a {${keys}}\nx-b: [${'{<<: *a},'.repeat(600)}]\nservices: {${name}: {}}`,
    );
  const { findings } = readSettings(await readSettingsFiles([directory], Readable.from([])));
  t.regex(
    findings.map(findingText).join('\n'),
    /^\S+b.yaml:2: has more than 1000000 .*the files before it count too\S*$/,
  );
  t.regex((await read(`x-a: [${'[[[[[[[[[[]]]]]]]]]],'.repeat(15_000)}]\n`.repeat(2))).problems, /too many names/);
});

test('a file that is too large is refused with a small heap, and the message has its line', (t) => {
  const lists = Array.from({ length: 20 }, (_, n) => `x-${n}: [${'[],'.repeat(19_000)}]\n`).join('');
  const args = ['--max-old-space-size=64', rollcallBin, 'apply', '--dry-run', '-f', '-'];
  const input = `x-text: |\n  two\n  lines\n${lists}`;
  const { status, stderr } = spawnSync(process.execPath, args, { input, encoding: 'utf8' });
  t.regex(stderr, /^standard input:17: has too many names, values and brackets$/m);
  t.is(status, 1);
});

test('validate tells settings from definitions, and points the settings of a role to their flags', (t) => {
  const directory = temporaryDirectory(t);
  const validate = (name: string, content: string) => {
    writeFileSync(join(directory, name), content);
    return spawnSync(process.execPath, [rollcallBin, 'validate', name], { cwd: directory, encoding: 'utf8' });
  };
  t.like(validate('a.yaml', plain), { status: 0, stdout: 'valid; services: 1, errors: 0, warnings: 0\n' });
  t.regex(validate('b.yaml', plain.replace('5m', '5')).stdout, /^b.yaml:3: services.web.rules.idle-timeout: /);
  t.like(validate('c.yaml', 'services:\n- service: web\n  port: 80\n'), { status: 0 });
  t.regex(validate('host.yaml', 'node: a\n').stderr, /--role host --config-file host.yaml/);
  t.regex(validate('host.env', 'ROLLCALL_HOST_NODE=a\n').stderr, /--role host --env-file host.env/);
});
