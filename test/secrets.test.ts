// No tracked file looks like a secret. The archives in upgrade/fixtures have the keys of clusters
// that exist only in their tests; no command reads an archive by itself.

import { spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { formatToken } from '../access/trust/join-token.ts';
import { newSecret } from '../common/runtime/random.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { root } from './docs/project-files.ts';

const names = {
  'a directory in which commands keep secrets': /^(.*\/)?(certs|credentials|secrets|rollcall-data)\//,
  'the name of a key, a password or a token': /(\.(key|password|token|p12|pfx)|key\.pem|(^|\/)id_(rsa|ecdsa|ed25519))$/,
  'the name of the settings that a machine gets when it joins': /(^|\/)(admin|client|)\.env$/,
};

const contents = {
  'a private key': /-----BEGIN [A-Z ]*PRIVATE KEY-----(\s|\\n)+[A-Za-z0-9+/]{40}/,
  'only one long word': /^\s*[\w+/=.~-]{16,}\s*$/,
  'a join token': /\brollcall\d+\.[\w-]+\.\w+\.[\w-]{16,}\.[\w-]{16,}\./,
  'a random value for a password, a secret or a token':
    /(password|secret(id)?|token)['"]?\s*[:=]\s*['"]?(?=[a-f-]*\d)(?=[\d-]*[a-f])[\da-f-]{32,}\b/i,
  'a token of GitHub, npm or AWS': /\b((gh[pousr]|npm)_[A-Za-z0-9]{36}|AKIA[A-Z0-9]{16})\b/,
};

function signsOf(path: string, text: string): string[] {
  const matching = (patterns: Record<string, RegExp>, subject: string): string[] =>
    Object.keys(patterns).filter((sign) => patterns[sign]!.test(subject));
  return [...matching(names, path), ...matching(contents, text)].map((sign) => `${path} has ${sign}`);
}

const tracked = spawnSync('git', ['-C', root, 'ls-files', '-z'], { encoding: 'utf8' }).stdout?.match(/[^\0]+/g);

(tracked ? test : test.skip)(`no tracked file looks like a secret${tracked ? '' : ' (no git repository)'}`, (t) => {
  const present = tracked!.filter((path) => existsSync(join(root, path)));
  t.deepEqual(
    present.flatMap((path) => signsOf(path, readFileSync(join(root, path), 'latin1'))),
    [],
  );
});

test('what our commands write is recognized under any name', (t) => {
  const secret = newSecret(systemRandom);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const token = formatToken({
    kind: 'host',
    cluster: 'ab12',
    authority: secret + secret,
    secret,
    endpoints: ['a:2379'],
  });
  const texts = [`${secret}\n`, `ROLLCALL_PASSWORD=${secret}\n`, `{"SecretID": "${randomUUID()}"}`, `--join ${token}`];
  for (const text of [...texts, pem, JSON.stringify({ pem })]) t.not(signsOf('notes.txt', text).length, 0, text);
  for (const path of ['credentials/root', 'a/ca-key.pem', 'admin.env', '.env']) t.is(signsOf(path, '').length, 1, path);
  t.deepEqual(signsOf('common/tls/credentials.ts', 'const password = readPassword(path);\n'), []);
});
