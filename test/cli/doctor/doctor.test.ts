import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { endpointFindings, memberFindings, unlistedFindings } from '../../../cli/doctor/cluster-findings.ts';
import { etcdVersionFindings } from '../../../cli/doctor/etcd-findings.ts';
import type { Finding } from '../../../cli/doctor/finding.ts';
import { agentFindings, keeperFinding } from '../../../cli/doctor/registry-findings.ts';
import { resolverFindings } from '../../../cli/doctor/resolver-findings.ts';
import { shareFindings, spaceFindings } from '../../../cli/doctor/space-findings.ts';
import { isStoreFull } from '../../../common/client/cluster-facts.ts';
import { serverFacts } from '../../../common/client/server-facts.ts';
import { defaultClientTls } from '../../../common/tls/client-tls.ts';
import { serverProblem } from '../../../common/tls/tls-problem.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Member, ResponseHeader, StatusResponse } from '../../../common/wire/api/generated/messages.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { Etcd, etcdctl } from '../../harness/etcd.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { withEtcd } from '../../harness/tools.ts';
import { runToEnd } from '../verb-run.ts';

const dayMs = 86_400_000;
const nowMs = 100 * dayMs;
const texts = (findings: readonly Finding[]): string[] =>
  findings.filter(({ state }) => state !== 'ok').map(({ state, text }) => `${state}: ${text}`);

const permissionDenied = apiError('permissionDenied');

function status(clusterId: bigint, fields: Partial<StatusResponse> = {}): StatusResponse {
  return StatusResponse.create({ header: ResponseHeader.create({ clusterId }), leader: 1n, ...fields });
}

test('endpoints: other clusters, wrong clocks and certificates that end', (t) => {
  const asked = { endpoint: 'a:1', status: status(7n), facts: {}, askedMs: nowMs };
  t.deepEqual(texts(endpointFindings([asked, { ...asked, endpoint: 'b:1' }], nowMs)), []);
  const clock = { clockMs: nowMs + 60_000 };
  const cases = [
    [{ status: status(8n) }, 'problem: the endpoints belong to 2 clusters (a:1: 7; b:1: 8)'],
    [{ status: permissionDenied }, undefined],
    [{ status: new Error('connection refused') }, 'problem: b:1 does not answer: connection refused'],
    [{ facts: clock }, 'problem: the clock of b:1 is 1m ahead of this host'],
    [{ facts: { clockMs: nowMs - 1_500 } }, undefined],
    [{ facts: { certificateEndsMs: nowMs - 1 } }, /^problem: the certificate of b:1 has expired at 1970/],
    [{ facts: { certificateEndsMs: nowMs + dayMs } }, /^warning: the certificate of b:1 expires at 1970/],
  ] as const;
  for (const [difference, expected] of cases) {
    const [found, ...more] = texts(endpointFindings([asked, { ...asked, endpoint: 'b:1', ...difference }], nowMs));
    t.is(more.length, 0);
    if (expected instanceof RegExp) t.regex(found ?? '', expected);
    else t.is(found, expected);
  }
});

test('the keeper is named, and its clock is wrong if the journal is ahead', (t) => {
  const keeper = Buffer.from('{"name":"dns on host-a","since":1}');
  const text = (value: Buffer | undefined, endMs: number) => keeperFinding(value, endMs, nowMs)[0]!;
  t.like(text(keeper, nowMs), { state: 'ok', text: 'dns on host-a keeps the registry and writes the journal' });
  t.regex(text(keeper, nowMs + 3_600_000).text, /are up to 3600s ahead of this host: dns on host-a writes it/);
  t.like(text(undefined, nowMs), { state: 'warning', subject: 'keeper' });
  t.regex(text(undefined, nowMs).advice, /rollcall auth setup --keeper/);
});

test('what an agent says about its containers comes with what to do', (t) => {
  const advice = (problem: string) =>
    agentFindings([{ name: 'host-a', address: '10.0.0.5', meta: {}, problems: [problem] }])[0]?.advice;
  t.regex(advice('container engine: connect ENOENT /run/docker.sock')!, /^start the engine/);
  t.regex(advice('container web: SERVICE_CHECK_TTL: expected a duration')!, /labels or variables/);
  t.regex(advice('web.yaml:3: port: expected a number')!, /correct the file/);
});

test('quorum: silent members, no leader, no spare member, space', (t) => {
  const members = [1n, 2n, 3n].map((id) => Member.create({ id, name: `core-${id}`, clientUrls: ['http://x:1'] }));
  const asked = (...statuses: (StatusResponse | Error)[]) =>
    texts(
      memberFindings(
        members.map((member, index) => ({ member, status: statuses[index]! })),
        nowMs,
      ),
    );
  const fine = status(7n);
  const down = new Error('timeout');
  t.deepEqual(asked(fine, fine, fine), []);
  t.deepEqual(asked(fine, fine, down), [
    'problem: member core-3 (http://x:1) does not answer: timeout',
    'warning: core-1 leads, but the cluster cannot lose another member',
  ]);
  // etcd 3.6 shows the status to root only.
  t.deepEqual(asked(permissionDenied, permissionDenied, permissionDenied), []);
  t.is(
    asked(permissionDenied, permissionDenied, down).at(-1),
    'warning: 2 of 3 members answer, but the cluster cannot lose another member',
  );
  t.is(asked(status(7n, { leader: 0n }), down, down).at(-1), 'problem: no leader: 1 of 3 answer');
  const full = { member: Member.create({ name: 'core-1' }), status: status(7n, { dbSizeInUse: 90, dbSizeQuota: 100 }) };
  t.like(shareFindings([full], []), [{ state: 'warning', text: 'member core-1 uses 90% of its quota' }]);
});

test('a learner, and a member that may not be asked, are not down', (t) => {
  const members = [1n, 2n, 3n, 4n].map((id) =>
    Member.create({ id, name: `core-${id}`, clientUrls: ['http://x:1'], isLearner: id === 4n }),
  );
  const found = (...statuses) =>
    memberFindings(
      members.map((member, index) => ({ member, status: statuses[index] })),
      nowMs,
    ).map(({ state, text, advice }) => `${state}: ${text}: ${advice}`);
  const fine = status(7n);
  for (const learner of [fine, permissionDenied, apiError('notSupportedForLearner')]) {
    t.deepEqual(found(fine, fine, fine, learner), [
      'warning: member core-4 (http://x:1) is a learner, and does not vote: ' +
        'when it has caught up, promote it: "rollcall member promote 4"',
      'ok: core-1 leads; 1 of 3 members may fail: ',
    ]);
  }
  const down = new Error('timeout');
  t.regex(found(fine, fine, down, fine)[0], /core-3 .* see docs\/runbooks\/replace-core-node\.md/);
  t.regex(found(fine, down, down, fine)[0], /core-2 .* see docs\/runbooks\/lost-majority\.md/);
  const flags = { cacert: '--cacert', cert: '--cert', key: '--key' };
  const tlsErrors = [
    { code: 'CERT_HAS_EXPIRED', message: '' },
    { code: 'SELF_SIGNED_CERT_IN_CHAIN', message: '' },
    { code: 'ERR_TLS_CERT_ALTNAME_INVALID', message: '' },
    { code: 'ECONNRESET', message: '' },
    { message: 'tlsv13 alert certificate required' },
    { message: 'tlsv1 alert unknown ca' },
    { message: 'wrong version number' },
  ];
  for (const error of tlsErrors) {
    const text = found(fine, fine, new Error(serverProblem(error, flags)), fine).join('\n');
    t.regex(text, /^problem: member core-3 .* cannot be asked: .*the server runs: correct --cacert/);
    t.notRegex(text, /\bstart\b/);
  }
});

test('without the list of members, the advice fits the reason, and a missing leader is still a problem', (t) => {
  const found = (error, leader = 1n) =>
    unlistedFindings([{ endpoint: 'a:1', status: status(7n, { leader }), facts: {}, askedMs: nowMs }], error)
      .map(({ state, advice }) => `${state}: ${advice}`)
      .join('\n');
  t.regex(found(permissionDenied), /^warning: name a user[^\n]*$/);
  t.regex(found(apiError('userEmpty')), /^warning: name a user[^\n]*$/);
  t.is(found(apiError('authFailed')), 'warning: correct the user or the password');
  t.regex(found(apiError('notSupportedForLearner')), /^warning: this member is a learner/);
  t.is(found(new Error('timeout')), 'problem: start the members that are down');
  t.regex(found(permissionDenied, 0n), /^problem: start members until a majority runs/);
});

test('resolver: names that do not exist, or lead elsewhere', (t) => {
  const name = 'web.service.rollcall.internal';
  const expected = ['10.0.0.1', '10.0.0.2'];
  t.deepEqual(texts(resolverFindings({ name, expected, found: ['10.0.0.2'] })), []);
  t.deepEqual(texts(resolverFindings({ name, expected, found: [] })), [
    `warning: ${name} does not exist for programs on this host`,
  ]);
  t.is(texts(resolverFindings({ name, expected, found: ['192.0.2.1'] })).length, 1);
  t.is(texts(resolverFindings({ name, expected, found: new Error('timeout') })).length, 1);
});

test('a server that answers nonsense, or nothing, has no facts', async (t) => {
  const server = createServer((socket) => socket.end('nonsense')).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await nextEvent(server, 'listening');
  const { port } = server.address() as { port: number };
  t.deepEqual(await serverFacts(`127.0.0.1:${port}`, defaultClientTls), {});
});

withEtcd('doctor finds broken definition files on other hosts', async (t) => {
  const etcd = await Etcd.start(t);
  const directory = memoryDirectory(t);
  writeFileSync(join(directory, 'web.yaml'), 'service: web\nprot: 80\n');
  const address = ['--http-addr=127.0.0.1:0', '--advertise=127.0.0.1', '--node=host-a'];
  await startRollcall(t, ['agent', `--endpoints=${etcd.endpoint}`, `--config-dir=${directory}`, ...address]);
  const found = await eventually('the report of the agent', async () => {
    const { stdout } = await runToEnd(['--endpoints', etcd.endpoint, 'doctor']);
    return /PROBLEM {2}agents: (.*)/.exec(stdout)?.[1];
  });
  t.regex(found, /^host-a: web\.yaml:2: prot/);
});

withEtcd('doctor finds unreadable keys and ports on which nothing listens, and works without a cluster', async (t) => {
  const etcd = await Etcd.start(t);
  const [port] = await freePorts(1);
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-1', `127.0.0.1:${port}`);
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-2', 'nonsense');
  const { exitCode, stdout } = await runToEnd(['--endpoints', etcd.endpoint, 'doctor']);
  t.is(exitCode, 1);
  t.regex(stdout, /^ok {7}cluster id: /);
  t.regex(stdout, /\nok {7}clocks: this host and the cluster agree/);
  t.regex(stdout, /\nPROBLEM {2}registry: \/rollcall\/services\/web\/web-2 cannot be read/);
  t.regex(stdout, /\nPROBLEM {2}ports: web\/web-1 at 127\.0\.0\.1:\d+ is available, but refuses connections/);
  t.regex(stdout, /\n {9}what to do: /);
  await etcdctl(etcd.endpoint, 'del', '--prefix', '/rollcall/services/');
  t.is((await runToEnd(['--endpoints', etcd.endpoint, 'doctor'])).exitCode, 0, 'warnings alone');

  const away = await runToEnd(['--endpoints', `127.0.0.1:${port}`, '-w', 'json', '--command-timeout', '1s', 'doctor']);
  t.is(away.exitCode, 1);
  const findings = JSON.parse(away.stdout) as Finding[];
  t.deepEqual(
    findings.map(({ subject }) => subject),
    ['endpoints', 'registry'],
  );
});

test('versions of etcd with known bugs in permissions get a warning', (t) => {
  const states = (...versions: string[]) => etcdVersionFindings(versions).map(({ state }) => state);
  for (const version of ['3.3.27', '3.4.23', '3.4.44', '3.5.32', '3.6.0', '3.6.13', '3.7.0-rc.0', '3.7.0']) {
    t.deepEqual(states(version, version), ['warning'], version);
  }
  for (const version of ['3.5.33', '3.6.14', '3.7.1', '3.7.4', '3.8.0', '4.0.0']) t.deepEqual(states(version), ['ok']);
  t.deepEqual(states('unknown'), []);
});

async function etcdFindingsAt(endpoint: string): Promise<string[]> {
  const { stdout } = await runToEnd(['--endpoints', endpoint, '-w', 'json', 'doctor']);
  const findings = (JSON.parse(stdout) as Finding[]).filter(({ subject }) => subject === 'etcd');
  return findings.map(({ state, text }) => `${state}: ${text}`);
}

withEtcd('doctor judges the version of an etcd, and warns until it has compacted its history', async (t) => {
  const etcd = await Etcd.start(t);
  await etcdctl(etcd.endpoint, 'put', 'a', '1');
  const [version, history] = await etcdFindingsAt(etcd.endpoint);
  t.regex(version!, /version 3\.\d+\.\d+ has (no )?known bugs in permissions/);
  t.regex(history!, /^warning: it has never compacted its history/);
  await etcdctl(etcd.endpoint, 'compaction', '2');
  t.deepEqual(await etcdFindingsAt(etcd.endpoint), [version, 'ok: its history is compacted']);
});

test('doctor does not take a core node for the etcd whose version it reports', async (t) => {
  t.deepEqual(await etcdFindingsAt(await rollcallEndpoint(t)), []);
});

test('an alarm is found with any blanks, and named once', (t) => {
  const member = Member.create({ id: 1n, name: 'core-1', clientUrls: ['http://a:1'] });
  const forms = ['memberID:1 alarm:NOSPACE ', 'memberID:1 alarm:NOSPACE', 'memberID:1  alarm:NOSPACE'];
  for (const errors of [...forms.map((form) => [form]), forms]) {
    const asked = [{ member, status: status(7n, { errors }) }];
    t.like(
      memberFindings(asked, nowMs).filter(({ subject }) => subject === 'alarms'),
      { length: 1, 0: { text: 'NOSPACE on core-1' } },
    );
    t.true(isStoreFull(asked));
  }
});

test('a full store refuses applications, and only prefixes that an operator can act on are named', (t) => {
  const weights = (sizes: object) => Object.entries(sizes).map(([prefix, kib]) => ({ prefix, weight: 1024 * kib }));
  const report = { quotaBytes: 1024_000, lastingBytes: 972_800, bytesPerSecond: 30_000, compactsEarly: false };
  const textOf = (live: object, history: object = {}): string =>
    spaceFindings({ ...report, live: weights(live), history: weights(history) }, { isFull: true })[0]!.text;
  t.is(
    textOf({ '/app/': 500, '/': 150, '/rollcall/': 120, '/rollcall/services/': 110 }, { '/rollcall/': 60, small: 1 }),
    'the store uses 95% of its quota, and the writes of applications are refused; ' +
      'most room is taken by /app/ (500 KiB), /rollcall/services/ (110 KiB)',
  );
  t.regex(textOf({ '/': 900 }), /taken by keys without a common prefix \(900 KiB\)$/);
});

withEtcd('on a full etcd, doctor names the alarm as the reason why there is no keeper', async (t) => {
  const { endpoint } = await Etcd.start(t, { flags: ['--quota-backend-bytes=100000'] });
  const body = JSON.stringify({ key: btoa('large'), value: btoa('v'.repeat(200_000)) });
  t.regex(await (await fetch(`${endpoint}/v3/kv/put`, { method: 'POST', body })).text(), /space exceeded/);
  const { stdout } = await runToEnd(['--endpoints', endpoint, 'doctor']);
  t.regex(stdout, /PROBLEM +alarms: NOSPACE on/);
  t.regex(stdout, /keeper: nobody keeps the registry, because the store is full/);
  t.notRegex(stdout, /start "rollcall host"/);
});
