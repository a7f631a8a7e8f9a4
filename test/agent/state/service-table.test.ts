import test from 'ava';
import { type ProbeResult, probeResult } from '../../../agent/checks/probe.ts';
import { ProbeGate } from '../../../agent/checks/probe-gate.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { ServiceTable, type ServiceTableOptions } from '../../../agent/state/service-table.ts';
import { noRegistrationStore } from '../../../agent/store/registration-store.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { protocolOf } from '../../../registry/records/instances/named-ports.ts';
import { portViews } from '../../../registry/records/instances/port-views.ts';
import { parseInstance } from '../../../registry/records/layouts/key-layout.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const ok = probeResult('passing', '200 OK');

function local(options: Partial<ServiceTableOptions> = {}) {
  const clock = new SimulatedClock();
  const probed: string[] = [];
  let answer: ProbeResult = ok;
  let changes = 0;
  let address: string | undefined = '10.0.0.9';
  const services = new ServiceTable({
    store: noRegistrationStore(),
    ...{ clock, random: seededRandom(1), log: silentLogger, gate: new ProbeGate({ clock }), node: 'host-a' },
    ...options,
    hostAddress: () => address,
    onChange: () => changes++,
    probeFor: (target) => async () => {
      probed.push(target.kind === 'tcp' ? `${target.host}:${target.port}` : 'url' in target ? target.url : target.kind);
      return answer;
    },
  });
  return {
    ...{ clock, services, probed },
    changes: () => changes,
    moveTo: (next: string | undefined) => (address = next),
    answer: (next: ProbeResult) => (answer = next),
    define: (yaml: string) => {
      const parsed = parseDefinitions('x.yaml', yaml, { node: 'host-a' });
      if (parsed.problems.length > 0) throw new Error(JSON.stringify(parsed.problems));
      services.submitAll(
        'file',
        parsed.services.map((definition) => ({ source: 'x.yaml', definition })),
      );
    },
    statuses: () => services.list().map(({ definition, status }) => `${definition.id} ${status}`),
  };
}

const web = (rest: string): string => `service: web\nid: web-1\nport: 80\n${rest}`;
const checked = web('checks: [{ http: /a, interval: 5s }, { tcp: ":80", interval: 5s }]\n');

test('a service without checks is passing, one with checks is as good as the worst', async (t) => {
  const { clock, services, define, statuses, answer } = local();
  define('services: [{ service: a, id: a, port: 1, checks: [] }, { service: b, id: b, port: 1, checks: [{ http: / }, { ttl: 60s }] }]');
  t.deepEqual(statuses(), ['a passing', 'b critical']);
  await clock.runFor(250);
  t.deepEqual(statuses(), ['a passing', 'b critical'], 'nothing has been said to the TTL check');
  services.get('b')!.checks[1]!.report!('warning', 'busy');
  t.deepEqual(statuses(), ['a passing', 'b warning']);
  answer(probeResult('critical', 'refused'));
  await clock.runFor(10_000);
  t.deepEqual(statuses(), ['a passing', 'b critical']);
});

test('records carry status and check output under the key of the instance', async (t) => {
  const { clock, services, define } = local();
  const since = clock.wallMs();
  define(checked.replaceAll('5s', '5s, status: passing'));
  await clock.runFor(250);
  const [[key, record]] = [...services.records()] as unknown as [[string, { value: string }]];
  t.regex(key, /^\/rollcall\/services\/web\/host-a~web-1~[0-9a-z]{8}$/);
  t.deepEqual(JSON.parse(record.value), {
    id: key.split('/').at(-1),
    ...{ service: 'web', localId: 'web-1', address: '10.0.0.9', port: 80, protocol: 'tcp', tags: [], meta: {} },
    ...{ weight: 1, priority: 1, status: 'passing', since, node: 'host-a' },
    checks: [
      { id: 'http', name: 'HTTP check', type: 'http', status: 'passing', since, interval: '5s', output: '200 OK' },
      { id: 'tcp', name: 'TCP check', type: 'tcp', status: 'passing', since, interval: '5s', output: '200 OK' },
    ],
    onHostAddress: true,
    httpPorts: [80],
    holdChecks: [{ kind: 'http', port: 80, fall: 1, method: 'GET', path: '/a', headers: { host: '10.0.0.9' } }],
  });
});

test('since changes with the status, and with nothing else', async (t) => {
  const { clock, services, define, answer } = local();
  const since = (): readonly number[] => {
    const [record] = [...services.records().values()];
    const instance = JSON.parse(record!.value) as { since: number; checks: { since: number }[] };
    return [instance.since, ...instance.checks.map((check) => check.since)].map((ms) => ms - startMs);
  };
  const startMs = clock.wallMs();
  define(web('checks: [{ http: /a, interval: 5s, status: passing }, { ttl: 1h, status: passing }]\n'));
  await clock.runFor(20_000);
  t.deepEqual(since(), [0, 0, 0]);
  answer(probeResult('critical', 'refused'));
  services.get('web-1')!.checks[1]!.report!('critical', 'stuck');
  await clock.runFor(6_000);
  const [instance, http, ttl] = since();
  t.deepEqual([instance, ttl], [20_000, 20_000]);
  t.true(http! > 20_000, 'the second check does not change the status of the instance');
  answer(probeResult('critical', 'no route'));
  define(web('tags: [v2]\nchecks: [{ http: /b, interval: 5s }, { ttl: 2h }]\n'));
  await clock.runFor(60_000);
  t.deepEqual(since(), [instance, http, ttl], 'other output and an edited definition');
  services.submitAll('file', []);
});

test('since survives a restart of the agent', async (t) => {
  const first = local();
  first.define(web(''));
  const { services } = first.services.memories();
  const second = local({ recallService: () => services[0] });
  await second.clock.runFor(9_000);
  second.define(web(''));
  t.is(second.services.get('web-1')?.since, first.clock.wallMs());
});

test('the essence changes with a status and with the first output, not with later wording', async (t) => {
  const { clock, services, define, answer } = local();
  define(checked);
  const essence = (): string => [...services.records().values()][0]!.essence;
  const before = essence();
  answer(probeResult('critical', 'refused'));
  await clock.runFor(250);
  const first = essence();
  t.not(first, before);
  answer(probeResult('critical', 'no route'));
  await clock.runFor(1_000);
  t.is(essence(), first);
  t.true([...services.records().values()][0]!.value.includes('no route'));
});

test('replacing a list with an equal one restarts no check', async (t) => {
  const { clock, define, probed } = local();
  define(checked);
  await clock.runFor(4_000);
  const count = probed.length;
  define(checked);
  define(web(`tags: [v2]\n${checked.slice(web('').length)}`));
  await clock.runFor(300);
  t.is(probed.length, count, 'also with other tags');
});

test('an edited check goes on from the state it had', async (t) => {
  const { clock, define, statuses, probed } = local();
  define(checked);
  await clock.runFor(250);
  t.deepEqual(statuses(), ['web-1 passing']);
  define(checked.replace('/a', '/b'));
  t.deepEqual(statuses(), ['web-1 passing']);
  probed.length = 0;
  await clock.runFor(20_000);
  t.true(probed.includes('http://10.0.0.9/b'));
  t.false(probed.includes('http://10.0.0.9/a'), 'the old one is stopped');
});

test('the cause of a failure is published at once when the check has got another target', async (t) => {
  const { answer, clock, define, services } = local();
  const essences: string[] = [];
  const note = () => essences.push([...services.records().values()][0]!.essence);
  answer(probeResult('critical', 'refused'));
  define(checked);
  await clock.runFor(250);
  note();
  define(checked.replace('/a', '/b'));
  note();
  await clock.runFor(1_000);
  note();
  t.deepEqual([essences[0] === essences[1], essences[1] === essences[2]], [false, false]);
});

test('checks of removed services stop', async (t) => {
  const { clock, services, define, probed, changes } = local();
  define(checked);
  await clock.runFor(250);
  services.submitAll('file', []);
  const [count, changed] = [probed.length, changes()];
  await clock.runFor(60_000);
  t.is(probed.length, count);
  t.is(changes(), changed);
  t.is(services.records().size, 0);
  t.is(clock.pendingTimers, 0);
});

test('services without an address of their own, and their checks, follow the host; the others stay', async (t) => {
  const { clock, services, define, moveTo, probed, statuses } = local();
  const text = `services: [{ service: a, id: a, port: 1, checks: [{ http: /up }, { tcp: ":2" }] }, { service: b, id: b, port: 1, address: 10.1.1.1, checks: [{ http: /up }] }]`;
  const addresses = (): readonly string[] =>
    [...services.records().values()].map(({ value }) => (JSON.parse(value) as { address: string }).address);
  moveTo(undefined);
  define(text);
  await clock.runFor(250);
  t.deepEqual(addresses(), ['10.1.1.1'], 'nothing is published under a guess');
  t.deepEqual(probed, ['http://10.1.1.1:1/up'], 'and nothing probed');
  t.deepEqual(statuses(), ['a critical', 'b passing']);
  moveTo('10.0.0.5');
  define(text);
  await clock.runFor(250);
  t.deepEqual(addresses(), ['10.0.0.5', '10.1.1.1']);
  t.deepEqual(statuses(), ['a passing', 'b passing']);
  probed.length = 0;
  moveTo('2001:db8::5');
  define(text);
  t.deepEqual(addresses(), ['2001:db8::5', '10.1.1.1']);
  t.deepEqual(statuses(), ['a passing', 'b passing'], 'a move is no reason to leave the answers');
  await clock.runFor(2000);
  t.deepEqual([...probed].sort(), ['2001:db8::5:2', 'http://[2001:db8::5]:1/up']);
});

test('a port without checks needs a result, unless the last agent had the service in the answers', async (t) => {
  const fresh = local();
  fresh.define(web(''));
  t.deepEqual(fresh.statuses(), ['web-1 critical']);
  await fresh.clock.runFor(250);
  t.deepEqual([fresh.statuses(), fresh.probed], [['web-1 passing'], ['10.0.0.9:80']]);

  let isRecalled = true;
  const upgraded = local({
    recallService: (service) => (isRecalled ? { service, status: 'passing', since: 1 } : undefined),
  });
  upgraded.moveTo(undefined);
  upgraded.define(web(''));
  isRecalled = false;
  upgraded.moveTo('10.0.0.9');
  upgraded.services.hostMoved();
  t.deepEqual([upgraded.statuses(), upgraded.services.allChecksHaveRun()], [['web-1 passing'], false]);
  upgraded.answer(probeResult('critical', 'refused'));
  await upgraded.clock.runFor(250);
  t.deepEqual(upgraded.statuses(), ['web-1 critical']);
});

test('a check that may not run is critical at once, whatever its initial or saved status', (t) => {
  const saved = { status: 'passing', summary: '', output: '', streak: 0 } as const;
  const text = web('checks: [{ script: "true", status: passing, fall: 9, grace: 1h }]\n');
  const [script] = parseDefinitions('x.yaml', text, { node: 'a', scriptChecks: true }).services;
  const [unknown] = parseDefinitions('x.yaml', web('checks: [{ quic: ":80" }]\n'), { node: 'a' }, true).services;
  for (const definition of [script!, unknown!]) {
    for (const memory of [undefined, saved]) {
      const { services, statuses } = local({ runsScripts: false, recall: () => memory });
      services.submitAll('file', [{ source: 'x.yaml', definition }]);
      t.deepEqual(statuses(), ['web-1 critical']);
    }
  }
});

test('a port with a plain HTTP check has the protocol http, unless something names another', (t) => {
  const protocols = (rest: string, rule?: string): string => {
    const { define, services } = local();
    define(web(rest));
    const [[key, { value }]] = [...services.records()] as unknown as [[string, { value: string }]];
    const { instance } = parseInstance(key, value) as { instance: Instance };
    return [instance, ...portViews(instance).values()].map((view) => protocolOf(view, rule)).join(' ');
  };
  const ports =
    'ports: [{ name: a, port: 80, default: true }, { name: b, port: 81 }, { name: c, port: 81, protocol: udp }]';
  for (const [rest, url, expected, rule] of [
    ['', '/up', 'http'],
    ['', 'http://10.0.0.9/up', 'http'],
    ['', 'http://localhost:80/', 'http'],
    ['', 'http://host-a/', 'http'],
    ['address: 10.0.0.9', 'http://127.0.0.1/', 'http'],
    ['address: "fd00::1"', 'http://[fd00::1]/', 'http'],
    ['address: 10.0.0.7', 'http://127.0.0.1/', 'tcp'],
    ['', 'http://10.0.0.7/', 'tcp'],
    ['', 'http://10.0.0.9:81/', 'tcp'],
    ['', 'https://10.0.0.9:80/', 'tcp'],
    ['protocol: tcp', '/', 'tcp'],
    ['protocol: grpc', '/', 'grpc'],
    ['meta: { protocol: tcp }', '/', 'tcp'],
    ['', '/', 'tcp', 'tcp'],
    ['', '/', 'grpc', 'grpc'],
    [ports, '/', 'http http tcp udp'],
    [ports, 'http://10.0.0.9:81/', 'tcp tcp http udp'],
  ] as const) {
    t.is(protocols(`${rest}\nchecks: [{ http: "${url}" }]\n`, rule), expected, `${rest} ${url} ${rule}`);
  }
});
