import test from 'ava';
import { callToken } from '../../../../common/client/auth/call-token.ts';

test('a token is found in either field, with or without Bearer, and once if it was sent twice', (t) => {
  const found = (...fields: [string, string][]): string | undefined => callToken(new Map(fields));
  t.is(found(['token', 'abc']), 'abc');
  t.is(found(['token', 'abc,abc']), 'abc');
  t.is(found(['authorization', 'Bearer abc']), 'abc');
  t.is(found(['authorization', 'other'], ['token', 'abc']), 'abc');
  t.is(found(['hasleader', 'true']), undefined);
});
