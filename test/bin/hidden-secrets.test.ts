import test from 'ava';
import { withoutSecrets } from '../../bin/hidden-secrets.ts';

test('passwords are masked in the command line, whatever form they have', (t) => {
  const shown = (line: string): string | undefined => withoutSecrets(line.split(' '))?.join(' ');
  t.is(shown('get a --user root:x'), 'get a --user root:***');
  t.is(shown('--user=root:x:y get a'), '--user=root:*** get a');
  t.is(shown('get --password x'), 'get --password ***');
  t.is(shown('get --password=x=y'), 'get --password=***');
  t.is(shown('user add alice:x'), 'user add alice:***');
  t.is(shown('user add alice --new-user-password x'), 'user add alice --new-user-password ***');
  t.is(
    shown('make-mirror --dest-user a:x --dest-password x b:2379'),
    'make-mirror --dest-user a:*** --dest-password *** b:2379',
  );
  t.is(shown('agent --http-token x'), 'agent --http-token ***');
  t.is(shown('agent --webhook=http://a:x@b/,http://c/?t=x'), 'agent --webhook=http://***@b/,http://c/?t=***');
  t.is(shown('agent --http-token-file x'), undefined);
  t.is(shown('agent --password-file x --endpoints a:2379'), undefined);
});
