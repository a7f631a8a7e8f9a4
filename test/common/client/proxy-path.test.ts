import test from 'ava';
import { extendProxyClients, extendProxyPath, isProxyLoop } from '../../../common/wire/api/proxy-path.ts';

test('each proxy adds its name', (t) => {
  t.is(extendProxyPath(undefined, 'a:1/x'), 'a:1/x');
  t.is(extendProxyPath('a:1/x', 'b:2/y'), 'a:1/x,b:2/y');
});

test('a call that returns to a proxy is refused, and the error names the proxies of the loop', (t) => {
  const error = t.throws(() => extendProxyPath('a:1/x,b:2/y,c:3/z', 'b:2/y'));
  t.true(isProxyLoop(error));
  t.regex(error.message, /in a loop: b:2 -> c:3 -> b:2;/);
});

test('proxies at one address on different hosts are different proxies', (t) => {
  t.is(extendProxyPath(':23790/x', ':23790/y'), ':23790/x,:23790/y');
});

test('a call passes eight proxies and no more', (t) => {
  const path = (count: number): string => Array.from({ length: count }, (_, i) => `p${i}:1/x`).join();
  t.is(extendProxyPath(path(7), 'me:1/x'), `${path(7)},me:1/x`);
  const error = t.throws(() => extendProxyPath(path(8), 'me:1/x'));
  t.true(isProxyLoop(error));
  t.regex(error.message, /more than 8 proxies: p0:1 -> .* -> me:1$/);
});

test('each proxy adds the address of its own client last, whatever that client has claimed', (t) => {
  t.is(extendProxyClients(undefined, '10.0.0.9:1'), '10.0.0.9:1');
  t.is(extendProxyClients('10.0.0.9:1', '10.0.0.1:2'), '10.0.0.9:1,10.0.0.1:2');
  const flooded = extendProxyClients(`${'x'.repeat(100_000)},`.repeat(20), '10.0.0.9:1');
  t.true(flooded.length < 600);
  t.true(flooded.endsWith(',10.0.0.9:1'));
});
