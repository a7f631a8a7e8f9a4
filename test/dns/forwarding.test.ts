import test from 'ava';
import { loadOptions } from '../../common/config/load-options.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { options, print } from '../../dns/main.ts';

function printed(...argv: readonly string[]): readonly string[] {
  const { values } = loadOptions(options, { argv: ['--print-forwarding', ...argv], env: {}, prefixes: ['X_'] });
  return print(values)!
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line));
}

test('systemd-resolved gets every address and the domain', (t) => {
  t.deepEqual(printed('systemd-resolved', '--domain', 'Example.TEST.', '--listen', '127.0.0.1:53,[::1]:5353'), [
    '[Resolve]',
    'DNS=127.0.0.1:53 [::1]:5353',
    'Domains=~example.test',
  ]);
});

test('every domain is forwarded', (t) => {
  const domains = ['--domain', 'rollcall.internal', '--domain', 'consul'];
  t.deepEqual(printed('systemd-resolved', ...domains).slice(-2), ['Domains=~rollcall.internal ~consul', 'DNSSEC=no']);
  t.is(printed('resolv.conf', ...domains, '--listen', ':53').at(-1), 'search service.rollcall.internal service.consul');
});

test('resolv.conf needs port 53', (t) => {
  t.throws(() => printed('resolv.conf'), { instanceOf: UsageError, message: /add --listen 127\.0\.0\.1:53$/ });
  t.deepEqual(printed('resolv.conf', '--listen', ':53', '--recursor', '10.0.0.2'), [
    'nameserver 127.0.0.1',
    'search service.rollcall.internal',
  ]);
});

test('CoreDNS, which may run in a pod, gets addresses on the network, other resolvers local ones', (t) => {
  const listen = ['--listen', '127.0.0.1:8600,10.0.0.4:8600'];
  t.true(printed('coredns', ...listen).includes('    forward . 10.0.0.4:8600'));
  t.true(printed('dnsmasq', ...listen).includes('server=/rollcall.internal/127.0.0.1#8600'));
  t.throws(() => printed('dnsmasq', '--listen', ':0'), { instanceOf: UsageError });
});

test('CoreDNS is told to cache nothing, so that each answer has a new order', (t) => {
  t.notRegex(printed('coredns', '--listen', '10.0.0.4:8600').join('\n'), /cache/);
});

test('the link for systemd-resolved gets our domains, and is no route for other names', (t) => {
  const lines = printed('systemd-resolved-link', '--domain', 'rollcall.internal,consul');
  const settings = lines.flatMap((line) => /^ExecStart=resolvectl (.*)/.exec(line)?.[1] ?? []);
  t.is(settings[0], 'default-route rollcall no', 'before the link has a server');
  t.deepEqual(settings.slice(-2), ['domain rollcall ~rollcall.internal ~consul', 'dns rollcall 127.0.0.1:8600']);
});
