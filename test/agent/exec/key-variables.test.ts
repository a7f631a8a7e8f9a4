// Which keys become which variables.

import test from 'ava';
import { keyVariables } from '../../../agent/exec/key-variables.ts';

const of = (values: Record<string, string | Buffer>) =>
  keyVariables(
    'shop/',
    Object.entries(values).map(([name, value]) => ({ key: `shop/${name}`, value: Buffer.from(value) })),
  );

test('names keep their case, and values stay as they are', (t) => {
  const { skipped, variables } = of({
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
  t.deepEqual(skipped, []);
});

test('no spelling of a key sets a variable that loads code or redirects traffic', (t) => {
  const names =
    'PATH LD_PRELOAD LD/PRELOAD LD-AUDIT NODE.OPTIONS PYTHONPATH BASH_ENV https_proxy _JAVA_OPTIONS npm_config_x';
  for (const name of [...names.split(' '), 'PATH=x', 'BASH_FUNC_ls%%', '1st']) {
    const { skipped, variables } = of({ [name]: 'secret' });
    t.deepEqual([variables.size, skipped.length], [0, 1], name);
    t.notRegex(skipped[0]!, /secret/);
  }
  t.is(of({ DATA_PATH: '', NODE_ENV: '', GIT_SHA: '', ENVIRONMENT: '' }).variables.size, 4);
});

test('a value that no variable can have is left out, and two keys for one variable are an error', (t) => {
  t.is(of({ a: 'x\0', b: Buffer.of(255), c: 'x'.repeat(128 * 1024) }).skipped.length, 3);
  t.throws(() => of({ 'a-b': '1', a_b: '2' }), { message: 'shop/a_b and another key would both set a_b' });
});
