// Which variables the values of `--uses` get.

import test from 'ava';
import { readUsedNames, withoutHttpProxy } from '../../../agent/exec/used-names.ts';
import { withoutValues } from '../../../common/config/rejected-values.ts';

test('the variables of a used service begin with its name, unless the user gives another', (t) => {
  const names = ['prices', 'primary.db', 'orders-api.service.dc2.consul', 'Cache=redis:6380'];
  t.deepEqual(
    readUsedNames(names).map(({ prefix }) => prefix),
    ['PRICES', 'PRIMARY_DB', 'ORDERS_API', 'Cache'],
  );
});

test('a use that cannot have variables of its own is refused', (t) => {
  t.throws(() => readUsedNames(['a-b', 'a_b']), { message: /two services would set A_B_URL/ });
  for (const text of ['3d', '=db', 'A B=db', 'DB=', 'http://db', 'geo.query.consul'])
    t.throws(() => readUsedNames([text]), { message: /^--uses: / }, text);
});

test('loopback is added to no_proxy only if the command has a proxy', (t) => {
  t.deepEqual(withoutHttpProxy({ no_proxy: 'a' }, '127.0.0.1'), {});
  t.deepEqual(withoutHttpProxy({ HTTP_PROXY: 'http://p', NO_PROXY: 'a' }, '127.0.0.1'), {
    no_proxy: 'a,127.0.0.1',
    NO_PROXY: 'a,127.0.0.1',
  });
});

test('an error masks what the user has typed, but not its own advice', (t) => {
  const message = '"operator:pay-*": name one service, or write "operator" for all';
  t.is(withoutValues(message, ['operator:pay-*']), '"oper...": name one service, or write "operator" for all');
});
