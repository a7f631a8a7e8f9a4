import test from 'ava';
import { type RunFlags, runDefinition } from '../../../agent/exec/run-definition.ts';
import { UsageError } from '../../../common/runtime/role.ts';

const defaults = { node: 'host-a', mark: 'k3x9a2' };
const flags: RunFlags = {
  ...{ service: 'web', port: 8080, id: '', tag: [], meta: [], check: '', interval: 5000, timeout: undefined },
  ...{ rise: 1, fall: 1 },
};

test('by default, the port is checked', (t) => {
  const { checks, ...definition } = runDefinition(flags, defaults);
  t.like(definition, { service: 'web', id: 'host-a-web-8080', address: '' });
  t.like(checks[0]!.target, { kind: 'tcp', host: '', port: 8080 });
  t.deepEqual(runDefinition({ ...flags, check: 'none' }, defaults).checks, []);
  t.deepEqual(runDefinition({ ...flags, port: 0 }, defaults).checks, []);
});

test('without a port the id is one of its own, as several such processes may run on one host', (t) => {
  t.like(runDefinition({ ...flags, port: undefined }, defaults), { id: 'host-a-web-k3x9a2', port: 0 });
  t.like(runDefinition({ ...flags, port: undefined, id: 'w' }, defaults), { id: 'w', port: 0 });
});

const targets: readonly (readonly [check: string, target: object])[] = [
  ['http:/healthz', { kind: 'http', url: '/healthz' }],
  ['http://127.0.0.1:9090/up', { kind: 'http', url: 'http://127.0.0.1:9090/up' }],
  ['https://web.example/up', { kind: 'http', url: 'https://web.example/up' }],
  ['tcp', { kind: 'tcp', host: '', port: 8080 }],
  ['tcp::9090', { kind: 'tcp', host: '', port: 9090 }],
  ['tcp:127.0.0.1:9090', { kind: 'tcp', host: '127.0.0.1', port: 9090 }],
  ['tcp:[::1]:9090', { kind: 'tcp', host: '::1', port: 9090 }],
  ['grpc', { kind: 'grpc', host: '', port: 8080, service: '' }],
];

for (const [check, target] of targets) {
  test(`--check ${check} is understood`, (t) => {
    const definition = runDefinition({ ...flags, check, interval: 1500, timeout: 250, rise: 2, fall: 3 }, defaults);
    t.like(definition.checks[0]!.target, target);
    t.deepEqual(definition.checks[0]!.schedule, {
      ...{ intervalMs: 1500, timeoutMs: 250, rise: 2, fall: 3, initialStatus: 'critical' },
    });
  });
}

test('a gRPC check says the protocol, unless a flag does', (t) => {
  const protocolWith = (protocol) => runDefinition({ ...flags, check: 'grpc', protocol }, defaults).protocol;
  t.deepEqual([protocolWith(''), protocolWith('tcp')], ['grpc', 'tcp']);
});

const refused: readonly (readonly [change: Partial<RunFlags>, message: string])[] = [
  [{ service: '' }, '--service: is required'],
  [{ port: undefined, check: 'tcp' }, '--check: tcp needs --port, or write tcp:HOST:PORT'],
  [
    { port: undefined, check: 'http:/up' },
    '--check: "/up" uses the port of the service, which has none: add a port, or use a URL',
  ],
  [{ tag: ['a\nb'] }, '--tag: expected a tag (text on one line), got "a..."'],
  [{ meta: ['=x'] }, '--meta: expected name=value, got "=x"'],
  [{ check: 'http' }, '--check: expected http:/PATH, an http URL, tcp, tcp:HOST:PORT, grpc or none, got "http"'],
  [{ check: 'tcp', timeout: 1 }, '--timeout: expected a duration of at least 10ms, got "1ms"'],
];

for (const [change, message] of refused) {
  test(`refused: ${JSON.stringify(change)}: ${message}`, (t) => {
    t.throws(() => runDefinition({ ...flags, ...change }, defaults), { instanceOf: UsageError, message });
  });
}

test('--protocol names a protocol, and a UDP port gets no TCP check', (t) => {
  const named = (protocol: string) => runDefinition({ ...flags, protocol }, defaults);
  t.like(named(''), { protocol: 'tcp', namesTcp: undefined });
  t.like(named('TCP'), { protocol: 'tcp', namesTcp: true });
  t.like(named('http'), { protocol: 'http', namesTcp: undefined });
  t.deepEqual(named('udp').checks, []);
  t.throws(() => named('http/2'), { instanceOf: UsageError, message: /^--protocol: expected a protocol such as/ });
});
