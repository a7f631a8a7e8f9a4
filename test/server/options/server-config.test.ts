import test from 'ava';
import { commonOptions } from '../../../common/config/common-options.ts';
import { loadOptions } from '../../../common/config/load-options.ts';
import { environmentSample } from '../../../common/config/option-text.ts';
import { UsageError } from '../../../common/runtime/role.ts';
import { requestBytesMax } from '../../../server/options/adapt-settings.ts';
import { serverConfig } from '../../../server/options/server-config.ts';
import { options } from '../../../server/options/server-options.ts';
import { defaultPeerLimits } from '../../../server/peer/limits.ts';

const table = { ...options, ...commonOptions };
const prefixes = ['ROLLCALL_', 'ETCD_'];

function load(argv: readonly string[], env: Record<string, string> = {}, file = '') {
  return loadOptions(table, { argv, env, prefixes, readFile: () => file });
}

function configure(argv: readonly string[], env: Record<string, string> = {}) {
  return serverConfig(load(argv, env).values);
}

// The environment file of etcd 3.3's three-member guides, with all names and values.
const guide = `
CORS= DATA_DIR=/var/lib/etcd/default.etcd WAL_DIR= LISTEN_PEER_URLS=http://localhost:2380
LISTEN_CLIENT_URLS=http://localhost:2379 MAX_SNAPSHOTS=5 MAX_WALS=5 NAME=default SNAPSHOT_COUNT=100000
HEARTBEAT_INTERVAL=100 ELECTION_TIMEOUT=1000 QUOTA_BACKEND_BYTES=0 MAX_REQUEST_BYTES=1572864
GRPC_KEEPALIVE_MIN_TIME=5s GRPC_KEEPALIVE_INTERVAL=2h0m0s GRPC_KEEPALIVE_TIMEOUT=20s
INITIAL_ADVERTISE_PEER_URLS=http://localhost:2380 ADVERTISE_CLIENT_URLS=http://localhost:2379 DISCOVERY=
DISCOVERY_FALLBACK=proxy DISCOVERY_PROXY= DISCOVERY_SRV= INITIAL_CLUSTER=default=http://localhost:2380
INITIAL_CLUSTER_TOKEN=etcd-cluster INITIAL_CLUSTER_STATE=new STRICT_RECONFIG_CHECK=true PROXY=off
PROXY_FAILURE_WAIT=5000 PROXY_REFRESH_INTERVAL=30000 PROXY_DIAL_TIMEOUT=1000 PROXY_WRITE_TIMEOUT=5000
PROXY_READ_TIMEOUT=0 CERT_FILE= KEY_FILE= CLIENT_CERT_AUTH=false TRUSTED_CA_FILE= AUTO_TLS=false PEER_CERT_FILE=
PEER_KEY_FILE= PEER_CLIENT_CERT_AUTH=false PEER_TRUSTED_CA_FILE= PEER_AUTO_TLS=false DEBUG=false LOG_PACKAGE_LEVELS=
LOG_OUTPUT=default FORCE_NEW_CLUSTER=false VERSION=false AUTO_COMPACTION_RETENTION=0 ENABLE_PPROF=false METRICS=basic
AUTH_TOKEN=simple`;

for (const prefix of prefixes) {
  for (const quote of ['', '"']) {
    test(`the guides' environment file starts a server without warnings (${prefix}, quotes: ${quote || 'none'})`, (t) => {
      const pairs = guide
        .trim()
        .split(/\s+/)
        .map((pair) => [prefix + pair.slice(0, pair.indexOf('=')), quote + pair.slice(pair.indexOf('=') + 1) + quote]);
      const { values, warnings } = load([], Object.fromEntries(pairs) as Record<string, string>);
      t.deepEqual(warnings, []);
      const config = serverConfig(values);
      t.like(config, { name: 'default', dataDir: '/var/lib/etcd/default.etcd' });
      t.like(config.node, { heartbeatMs: 100, electionMs: 1000, requestBytesMax: 1_572_864 });
      t.deepEqual(config.node.autoCompaction, { mode: 'off' });
      t.deepEqual(config.bootstrap.source, {
        kind: 'static',
        members: new Map([['default', ['http://localhost:2380']]]),
      });
    });
  }
}

test('the defaults are etcd’s, except for the directory’s name and an hour of history', (t) => {
  const config = configure(['--name', 'a']);
  t.deepEqual(config, {
    name: 'a',
    dataDir: 'a.rollcall',
    walDir: undefined,
    browsers: { corsOrigins: [], hostWhitelist: [], ownHosts: ['localhost'] },
    listenClients: [{ host: 'localhost', port: 2379, secure: false }],
    clientTls: undefined,
    listenPeers: [{ host: 'localhost', port: 2380, secure: false }],
    peerTls: {
      listener: undefined,
      caFile: '',
      certFile: '',
      keyFile: '',
      verify: true,
      allowed: { commonNames: [], hostnames: [] },
      checksAddress: true,
    },
    listenMetrics: [],
    callTimes: true,
    dashboard: { listen: [], tls: undefined, sessionTtlMs: 43_200_000 },
    concurrentStreamsMax: undefined,
    connectionsMax: 30_000,
    advertisePeerUrls: ['http://localhost:2380'],
    bootstrap: {
      source: { kind: 'static', members: new Map([['a', ['http://localhost:2380']]]) },
      clusterToken: 'etcd-cluster',
      state: 'new',
    },
    givenFlags: {},
    srvResolver: '',
    discoveryClient: {
      requestTimeoutMs: 5000,
      connectTimeoutMs: 2000,
      tls: { cacert: '', cert: '', key: '', insecureSkipTlsVerify: false },
      prefersTls: false,
      user: '',
      password: '',
    },
    forceNewCluster: false,
    foreignLayouts: [],
    node: {
      clientUrls: ['http://localhost:2379'],
      heartbeatMs: 100,
      electionMs: 1000,
      txnOpsMax: 128,
      requestBytesMax: 1_572_864,
      progressNotifyMs: 600_000,
      leaseCheckpointMs: 300_000,
      quotaBytes: 2 * 1024 ** 3,
      autoCompaction: { mode: 'periodic', retentionMs: 3_600_000 },
      compactsEarly: true,
      corruptCheckMs: 3_600_000,
      strictReconfigCheck: true,
      learnersMax: 1,
      clientCertAuth: false,
      authTokenTtlMs: 300_000,
      clientLimits: { requests: 40_000, streams: 100_000, watches: 500_000, leases: 500_000 },
    },
    authToken: { kind: 'simple' },
    bcryptCost: 10,
    auditLog: undefined,
  });
});

test('--listen-client-http-urls adds addresses, each once', (t) => {
  const clients = '--listen-client-urls=http://127.0.0.1:1';
  const { listenClients } = configure([
    clients,
    '--advertise-client-urls=http://127.0.0.1:1',
    '--listen-client-http-urls=http://127.0.0.1:1,http://127.0.0.1:2',
  ]);
  t.deepEqual(
    listenClients.map(({ port }) => port),
    [1, 2],
  );
});

test('URLs are kept sorted and without trailing slashes, because ids are hashes over them', (t) => {
  const urls = 'http://10.0.0.2:2380/,http://10.0.0.1:2380';
  const config = configure([
    '--initial-advertise-peer-urls',
    urls,
    '--name=a',
    `--initial-cluster=a=${urls.replace(',', ',a=')}`,
  ]);
  t.deepEqual(config.advertisePeerUrls, ['http://10.0.0.1:2380', 'http://10.0.0.2:2380']);
});

test('auto-compaction is read by its mode', (t) => {
  const read = (...argv: string[]) => configure(argv).node.autoCompaction;
  t.deepEqual(
    ['--auto-compaction-retention=auto', '--auto-compaction-retention=1h', '--auto-compaction-mode=revision'].map(
      (flag) => configure([flag]).node.compactsEarly,
    ),
    [true, false, false],
  );
  t.deepEqual(read('--auto-compaction-retention=2'), { mode: 'periodic', retentionMs: 7_200_000 });
  t.deepEqual(read('--auto-compaction-retention=5m'), { mode: 'periodic', retentionMs: 300_000 });
  t.deepEqual(read('--auto-compaction-mode=revision', '--auto-compaction-retention=1000'), {
    mode: 'revision',
    revisions: 1000,
  });
  t.deepEqual(read('--auto-compaction-mode=revision'), { mode: 'off' });
});

test('a negative quota means no limit', (t) => {
  t.is(configure(['--quota-backend-bytes=-1']).node.quotaBytes, undefined);
  t.is(configure(['--quota-backend-bytes=64MiB']).node.quotaBytes, 64 * 1024 * 1024);
});

const client = ['--advertise-client-urls', 'http://10.0.0.1:2379', '--listen-client-urls'];
const bad: readonly (readonly [string, readonly string[], string])[] = [
  [
    'listen URLs without advertised ones',
    ['--listen-client-urls', 'http://127.0.0.1:1'],
    '--advertise-client-urls is required when --listen-client-urls is set explicitly',
  ],
  [
    'a name to listen on',
    [...client, 'http://example.com:1'],
    '--listen-client-urls: expected IP in URL for binding (http://example.com:1)',
  ],
  [
    'half an address to listen on',
    [...client, 'http://10.0.1:1'],
    '--listen-client-urls: expected IP in URL for binding (http://10.0.1:1)',
  ],
  [
    'no host to listen on',
    [...client, 'http://:1'],
    '--listen-client-urls: expected IP in URL for binding (http://:1)',
  ],
  [
    'TLS to listen on without a certificate',
    [...client, 'https://10.0.0.1:1'],
    'TLS key/cert (--cert-file, --key-file) must be provided for client url https://10.0.0.1:1 with HTTPS scheme',
  ],
  [
    'TLS between members without a certificate',
    ['--listen-peer-urls', 'https://10.0.0.1:1'],
    '--listen-peer-urls: cannot listen on TLS for 10.0.0.1:1: KeyFile and CertFile are not presented (--peer-cert-file, --peer-key-file)',
  ],
  ['nothing to listen on', ['--listen-peer-urls='], '--listen-peer-urls: needs at least one URL'],
  [
    'no host to advertise',
    ['--advertise-client-urls', 'http://:1'],
    '--advertise-client-urls "http://:1" must be "host:port" (unexpected empty host (http://:1))',
  ],
  [
    'an election timeout near the heartbeat',
    ['--election-timeout', '400'],
    '--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]',
  ],
  [
    'an endless election',
    ['--election-timeout', '1m'],
    '--election-timeout[1m] is too long, and should be set less than 50s',
  ],
  [
    'a member without URL',
    ['--initial-cluster', 'a='],
    '--initial-cluster: "a=": URL scheme must be http, https, unix, or unixs: ',
  ],
  [
    'a URL without member',
    ['--initial-cluster', 'http://a:1'],
    '--initial-cluster: "http://a:1": URL scheme must be http, https, unix, or unixs: ',
  ],
  [
    'a member with half a URL',
    ['--initial-cluster', 'a=a:1'],
    '--initial-cluster: "a=a:1": URL scheme must be http, https, unix, or unixs: a:1',
  ],
  ['no name', ['--name='], '--name: must not be empty'],
  [
    'a retention that is no time',
    ['--auto-compaction-retention=x'],
    '--auto-compaction-retention: "x" is not valid: expected a duration such as 30m or 10h, or a number of hours',
  ],
  [
    'a time where revisions are wanted',
    ['--auto-compaction-mode=revision', '--auto-compaction-retention=1h'],
    '--auto-compaction-retention: "1h" is not valid: expected a number of revisions (the mode is revision)',
  ],
  [
    'a certificate without a key',
    ['--cert-file', 'x.pem'],
    '--cert-file, --key-file: KeyFile and CertFile must both be present[key: , cert: x.pem]',
  ],
  ['client certificates', ['--client-cert-auth'], '--client-cert-auth: needs --cert-file and --key-file'],
  ['a CA without a certificate', ['--trusted-ca-file=x'], '--trusted-ca-file: needs --cert-file and --key-file'],
  [
    'a CA of members without a certificate',
    ['--peer-trusted-ca-file=x'],
    '--peer-trusted-ca-file: needs --peer-cert-file and --peer-key-file',
  ],
  [
    'half a certificate for connecting to members',
    ['--peer-client-cert-file=x'],
    '--peer-client-cert-file, --peer-client-key-file: ClientKeyFile and ClientCertFile must both be present or both absent: key: , cert: x]',
  ],
  [
    'two kinds of names for members',
    ['--peer-cert-allowed-cn=a,b', '--peer-cert-allowed-hostname=c'],
    '--peer-cert-allowed-cn, --peer-cert-allowed-hostname: AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a" "b"], hostnames=["c"])',
  ],
  [
    'a TLS version of the past',
    ['--tls-min-version', 'TLS1.1'],
    '--tls-min-version: unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3)',
  ],
  [
    'an unknown kind of token',
    ['--auth-token', 'paper'],
    '--auth-token: "paper" is not a kind of token (must be simple or jwt)',
  ],
  [
    'a token without a method',
    ['--auth-token', 'jwt,pub-key=a'],
    '--auth-token: sign-method "" is not known (must be one of: RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512, HS256, HS384, HS512, EdDSA)',
  ],
  [
    'an unknown option of tokens',
    ['--auth-token', 'jwt,sign-method=ES256,color=red'],
    '--auth-token: jwt has no option "color"',
  ],
];

for (const [what, argv, message] of bad) {
  test(`${what} is refused with one clear line`, (t) => {
    t.is(t.throws(() => configure(argv), { instanceOf: UsageError })?.message, message);
  });
}

test('etcd’s configuration file starts a server as it is', (t) => {
  const file = `name: 'a'
data-dir: /tmp/a
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: true
enable-pprof: true
grpc-keepalive-min-time: 5000000000
client-transport-security:
  cert-file:
  client-cert-auth: false
  auto-tls: false
peer-transport-security:
  cert-file:
  client-cert-auth: false
  allowed-cn:
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
max-concurrent-streams: 4294967295
max-request-bytes: 1
bcrypt-cost: 4
auth-token-ttl: 60
of-a-later-version: {a: 1}
`;
  const { values, warnings } = load(['--config-file', 'etcd.yml'], {}, file);
  const config = serverConfig(values);
  t.like(config, {
    name: 'a',
    bcryptCost: 4,
    node: { authTokenTtlMs: 60_000, autoCompaction: { mode: 'periodic', retentionMs: 3_600_000 } },
  });
  t.deepEqual(warnings, [
    'etcd.yml:45: of-a-later-version: unknown setting, ignored',
    'etcd.yml:4: snapshot-count: ignored: the log is cut by what the store has flushed',
    'etcd.yml:19: enable-pprof: ignored: use node --inspect',
  ]);
});

test('certificates are for the https URLs; etcd names them in the environment and in its file alike', (t) => {
  const urls = [
    '--listen-client-urls',
    'https://10.0.0.1:1,http://127.0.0.1:2',
    '--advertise-client-urls',
    'https://a:1',
  ];
  const tls = { certFile: 'c', keyFile: 'k', trustedCaFile: 'ca', clientCertAuth: true };
  const variables = {
    ETCD_CERT_FILE: 'c',
    ETCD_KEY_FILE: 'k',
    ETCD_TRUSTED_CA_FILE: 'ca',
    ETCD_CLIENT_CERT_AUTH: 'true',
  };
  const fromEnvironment = serverConfig(load(urls, variables).values);
  t.like(fromEnvironment.clientTls?.values, tls);
  t.deepEqual(
    fromEnvironment.listenClients.map(({ port, secure }) => [port, secure]),
    [
      [1, true],
      [2, false],
    ],
  );
  t.deepEqual(fromEnvironment.node.clientUrls, ['https://a:1']);
  const file =
    'client-transport-security:\n  cert-file: c\n  key-file: k\n  trusted-ca-file: ca\n  client-cert-auth: true\n';
  t.like(serverConfig(load([...urls, '--config-file', 'etcd.yml'], {}, file).values).clientTls?.values, tls);
  t.is(configure([]).clientTls, undefined);
});

test('members connect with their own certificate, or with one for connecting; etcd nests the options in its file', (t) => {
  const file = `peer-transport-security:
  cert-file: c
  key-file: k
  trusted-ca-file: ca
  client-cert-auth: true
  allowed-cn: member
  skip-client-san-verification: true
`;
  const options = ['--config-file', 'etcd.yml'];
  const { peerTls } = serverConfig(load(options, {}, file).values);
  t.like(peerTls, { caFile: 'ca', certFile: 'c', keyFile: 'k', verify: true, checksAddress: false });
  t.like(peerTls.listener?.values, { prefix: 'peer-', certFile: 'c', clientCertAuth: true, alpn: ['http/1.1'] });
  t.deepEqual(peerTls.allowed.commonNames, ['member']);
  const own = ['--peer-client-cert-file=x', '--peer-client-key-file=y'];
  t.like(serverConfig(load([...options, ...own], {}, file).values).peerTls, { certFile: 'x', keyFile: 'y' });
  const automatic = configure([
    '--peer-auto-tls',
    '--listen-peer-urls=https://10.0.0.1:2380',
    '--self-signed-cert-validity=2',
  ]);
  t.like(automatic.peerTls, { certFile: 'default.rollcall/fixtures/peer/cert.pem', verify: false });
  t.like(automatic.peerTls.listener?.selfSigned, { names: ['10.0.0.1'], years: 2 });
});

test('the generated samples, uncommented, load without a warning and change nothing', (t) => {
  const document = { command: 'rollcall server', table, prefixes };
  const env = Object.fromEntries(
    environmentSample(document)
      .split('\n')
      .filter((line) => /^#[A-Z][A-Z_]*=/.test(line))
      .map((line) => [line.slice(1, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  ) as Record<string, string>;
  t.true(Object.keys(env).length > 20);
  const fromEnvironment = load([], env);
  t.deepEqual(fromEnvironment.warnings, []);
  t.deepEqual(serverConfig(fromEnvironment.values), configure([]));

  const nameOf = (variable: string) => variable.replace('ROLLCALL_', '').replaceAll('_', '-').toLowerCase();
  const yaml = Object.entries(env)
    .filter(([variable]) => nameOf(variable) !== 'config-file')
    .map(([variable, value]) => `${nameOf(variable)}: ${/^[\w./:%+-]*$/.test(value) ? value : JSON.stringify(value)}`)
    .join('\n');
  const fromFile = load(['--config-file', 'x.yml'], {}, yaml);
  t.deepEqual(fromFile.warnings, []);
  t.deepEqual(serverConfig(fromFile.values), configure([]));
});

test('the audit log has ten files of 100 MiB, and no reads, unless told otherwise', (t) => {
  const usual = { path: 'a.log', fileBytesMax: 100 * 1024 * 1024, filesMax: 10, reads: false };
  t.deepEqual(configure(['--audit-log=a.log']).auditLog, usual);
  const own = ['--audit-log=a.log', '--audit-log-file-size=4MiB', '--audit-log-files=1', '--audit-log-reads'];
  t.deepEqual(configure(own).auditLog, { path: 'a.log', fileBytesMax: 4_194_304, filesMax: 1, reads: true });
});

test('the largest configurable request fits into a peer message, the log and a snapshot row', (t) => {
  const aroundBytes = 4_096;
  t.true(requestBytesMax + aroundBytes <= defaultPeerLimits.messageBytesMax / 2);
});
