// Which keys become which variables.

import test from 'ava';
import { keyVariables } from '../../../agent/exec/key-variables.ts';

const of = (values: Record<string, string | Buffer>) =>
  keyVariables(
    'shop/',
    Object.entries(values).map(([name, value]) => ({ key: `shop/${name}`, value: Buffer.from(value) })),
  );

test('names keep their case, and values stay as they are', (t) => {
  const variables = of({
    '': '',
    DB_URL: 'a=$(b)\n',
    'cache/': '',
    'cache/max-age': '',
    ['__proto__']: 'x',
  });
  t.deepEqual(
    [...variables],
    [
      ['DB_URL', 'a=$(b)\n'],
      ['cache_max_age', ''],
      ['__proto__', 'x'],
    ],
  );
});

test('no spelling of a key sets a variable that loads code or redirects traffic', (t) => {
  const names =
    'PATH LD_PRELOAD LD/PRELOAD LD-AUDIT NODE.OPTIONS PYTHONPATH BASH_ENV https_proxy _JAVA_OPTIONS npm_config_x';
  for (const name of [...names.split(' '), 'PATH=x', 'BASH_FUNC_ls%%', '1st']) {
    t.notRegex(t.throws(() => of({ DB_URL: '', [name]: 'secret' }), undefined, name).message, /secret|DB_URL/);
  }
  t.is(of({ DATA_PATH: '', NODE_ENV: '', GIT_SHA: '', ENVIRONMENT: '' }).size, 4);
  t.is(of({ ENV: 'production', PYTHONUNBUFFERED: '1', LD_SDK_KEY: 'sdk-1' }).size, 3);
  t.throws(() => of({ ENV: '/tmp/code.sh' }), { message: /may not set ENV/ });
});

test('a value that no variable can have is an error, and so are two keys for one variable', (t) => {
  t.throws(() => of({ a: 'x\0', b: Buffer.of(255), c: 'x'.repeat(128 * 1024) }), {
    message: /^shop\/a: .* not text; shop\/b: .* not text; shop\/c: .* too long/,
  });
  t.throws(() => of({ 'a-b': '1', a_b: '2' }), { message: /^shop\/a_b: another key sets a_b too/ });
});
