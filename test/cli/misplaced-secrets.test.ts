// No error repeats a secret that was given in place of the name of its file.

import { writeFileSync } from 'node:fs';
import test from 'ava';
import { loadRole, roles, roleTable } from '../../bin/roles.ts';
import { loadVerbs } from '../../cli/verbs.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { execute, rollcallBin } from '../harness/rollcall.ts';

const verbs = await loadVerbs();

const secrets = [
  'Tr0ub4dorXcorrectHorse',
  'q8Zr/4Lw+T0mXc7Vb2NfYg==',
  '/8Zr4Lw/T0mXc7Vb2NfYg',
  'correct.horse',
  'hunter2',
];

test('no setting for the file of a secret keeps a value that is no path here', async (t) => {
  const tables = await Promise.all(Object.keys(roles).map(async (name) => roleTable(await loadRole(name))));
  const isForSecret = ([name, { placeholder }]) =>
    placeholder === 'FILE' && /key|password|secret|token|jwt|join\b/.test(name) && name !== 'own-host-token';
  const settings = [...tables, ...verbs.map(({ options }) => options)].flatMap(Object.entries).filter(isForSecret);
  t.true(settings.length > 30);
  for (const [name, option] of settings) {
    const load = (value) =>
      Object.values(loadOptions({ [name]: option }, { argv: [`--${name}=${value}`], env: {}, prefixes: [] }).values)[0];
    for (const secret of secrets) t.false(load(secret).includes(secret), `--${name} ${secret}`);
    for (const path of ['/etc/absent/secret', 'absent.pem']) t.is(load(path), path);
  }
});

test('commands and roles name the setting, but not the secret', async (t) => {
  const [plain, withSlash] = secrets;
  writeFileSync('host.yaml', `user: me\npassword-file: ${plain}\n`);
  for (const args of [
    ['--user=me', '--password-file', withSlash, 'get', 'a'],
    ['host', '--config-file=host.yaml'],
    ['server', `--auth-token=jwt,sign-method=HS256,priv-key=${plain}`],
  ]) {
    const { code, stdout, stderr } = await execute(rollcallBin, args);
    t.not(code, 0);
    t.regex(stderr, /(?:password-file|auth-token).*not shown/);
    t.false(secrets.some((secret) => (stdout + stderr).includes(secret)));
  }
});
