// The house rules that a machine can check: the direction of imports, where clocks, randomness,
// timers and sockets may be used (everything above the composition roots takes them as arguments),
// and the style of comments and classes (STYLE.md).

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import test from 'ava';

const root = join(import.meta.dirname, '..');
const folders = [
  'common',
  'registry',
  'access',
  'network',
  'host',
  'dashboard',
  'server',
  'agent',
  'proxy',
  'dns',
  'sync',
  'cli',
  'sdk',
  'bin',
  'deploy',
  'test',
];

interface Source {
  /** From the project's root. */
  readonly path: string;
  readonly text: string;
  /** Without comments and string contents, for word rules. */
  readonly code: string;
  /** Module specifiers; relative ones resolved to paths from the root. */
  readonly imports: readonly string[];
}

function sources(): Source[] {
  return folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file) && !file.endsWith('.d.ts'))
      .map((file) => source(join(folder, file))),
  );
}

function source(path: string): Source {
  const text = readFileSync(join(root, path), 'utf8');
  const withoutComments = text
    .replace(/(?<![\w/])\/\*(?!\w+\})[\s\S]*?\*\//g, '')
    .replace(/(^|[^:'"`\\])\/\/.*$/gm, '$1');
  const specifiers = [...withoutComments.matchAll(/(?:from|import)\s*\(?\s*'([^']+)'/g)].map((match) => match[1]!);
  const imports = specifiers.map((name) =>
    name.startsWith('.') ? relative(root, join(root, dirname(path), name)) : name,
  );
  return { path, text, code: withoutComments.replace(/'(?:[^'\\\n]|\\.)*'/g, "''"), imports };
}

const all = sources();

/**
 * The directories within each directory. Each may import only those before it, also by way of a file
 * that lies beside them. Directories that are joined by `|` do not know each other.
 */
const order: Readonly<Record<string, string>> = {
  '.': 'common registry access network dashboard server|agent|dns|proxy|sync|cli|sdk host bin deploy',
  common:
    'runtime host linux job files config x509 tls metrics http wire snapshot client records port consul|kubernetes',
  'common/wire': 'protobuf api http2 grpc',
  'common/port': 'listener routes operations gateway v2-api serve',
  'common/runtime': 'limits tasks disk|process',
  'common/client': 'endpoints auth calls|watch',
  'registry/records':
    'names instances nodes|keeper|access layouts drains|reports|routing|sync intentions|leases journal kv',
  dashboard: 'keys|usage page',
  registry:
    'records sites kv presence sweep keeper journal catalog publish|resolve|follow usage direct queries overview',
  access: 'trust acl login sign-on etcd-roles clones identity join',
  network: 'nft virtual|intentions bystanders',
  agent:
    'checks definitions store docker state publish kv sources requests webhooks|queries|forward|external|events|monitoring acl api exec',
  deploy: 'package repository',
  dns: 'wire recursion zone respond listen threads',
  proxy: 'sockets balance attempts tunnel routes reports http|front virtual|handover|uses xds',
  sync: 'consul|kubernetes',
  cli: 'format terminal settings printers etcd reads sites coredns concurrency completion check virtual resolver join service rules drain|explain|node intentions apply consul acl access restore doctor certificates verbs kv status debug',
  'dashboard/page': 'model browser views',
  server:
    'storage raft commands peer mvcc lease watch cluster bootstrap snapshot-file auth apply replica concurrency service audit node options dashboard proxy-mode metrics join',
};

const product = all.filter(({ path }) => !path.startsWith('test/'));
const importsOf = new Map(product.map(({ path, imports }) => [path, imports]));

/** The directory within `parent` that contains the file; empty for a file of `parent` itself. */
function directoryIn(parent: string, path: string): string | undefined {
  const [first, ...rest] = relative(parent, path).split('/');
  if (first === '..' || !importsOf.has(path)) return undefined;
  return rest.length === 0 ? '' : first;
}

function wrongImports(parent: string): string[] {
  const ranks = (order[parent] ?? '').split(' ').map((names) => names.split('|'));
  const rankOf = (directory: string): number => ranks.findIndex((names) => names.includes(directory));
  const directories = new Set(product.flatMap(({ path }) => directoryIn(parent, path) || []));
  const unlisted = directories.size > 1 ? [...directories].filter((name) => rankOf(name) === -1) : [];
  const wrong = unlisted.map((name) => `${parent}/${name} has no place in the order`);
  for (const { path, imports } of product) {
    const own = directoryIn(parent, path);
    if (!own) continue;
    const reached = new Map(imports.map((name) => [name, '']));
    for (const [name, via] of reached) {
      const other = directoryIn(parent, name);
      if (other === '') {
        for (const next of importsOf.get(name)!) if (!reached.has(next)) reached.set(next, ` by way of ${name}`);
      } else if (other !== undefined && (other !== own || via !== '') && rankOf(other) >= rankOf(own)) {
        wrong.push(`${path} imports ${name}${via}`);
      }
    }
  }
  return wrong;
}

test('directories import one way, at every level', (t) => {
  const parents = new Set(['.', ...product.map(({ path }) => dirname(path))]);
  for (const parent of Object.keys(order)) parents.add(parent);
  t.deepEqual([...parents].flatMap(wrongImports), []);
});

test('commands import nothing from the dashboard', (t) => {
  const commands = product.filter(({ path }) => path.startsWith('cli/'));
  t.deepEqual(
    commands.flatMap(({ imports }) => imports.filter((name) => name.startsWith('dashboard/'))),
    [],
  );
});

test('Raft and the catalog import nothing that does I/O', (t) => {
  const allowed = {
    'server/raft/': /^(server\/raft\/|common\/runtime\/(random|assert)\.ts$)/,
    'registry/catalog/':
      /^(?!common\/(port|http)\/|common\/client\/(?!prefix-range)|.*\/(clock|disk|user-file|generated\/service)\.ts$)/,
  };
  const wrong = Object.entries(allowed).flatMap(([folder, pattern]) =>
    product
      .filter(({ path }) => path.startsWith(folder))
      .flatMap(({ path, imports }) => imports.filter((name) => !pattern.test(name)).map((name) => `${path}: ${name}`)),
  );
  t.deepEqual(wrong, []);
});

test('interfaces ask the resolver, and cannot import what feeds it or ranks for it', (t) => {
  const feeds = /^registry\/(follow\/|resolve\/placements?\.ts)/;
  const outside = all.filter(({ path }) => !/^(registry|test)\//.test(path));
  t.deepEqual(
    outside.flatMap(({ path, imports }) =>
      imports.filter((name) => feeds.test(name)).map((name) => `${path}: ${name}`),
    ),
    [],
  );
  const interfaces = outside.filter(({ path }) => !/^(network|host)\//.test(path));
  const ranking = interfaces.filter(({ code }) => /\b(rankTiers|gradeOf|registry\.(home|datacenters))\b/.test(code));
  t.deepEqual(
    ranking.map(({ path }) => path),
    [],
  );
});

test('only one file imports the RocksDB binding', (t) => {
  const importers = all.filter(({ path, imports }) => !path.startsWith('test/') && imports.includes('rocksdb'));
  t.deepEqual(
    importers.map(({ path }) => path),
    ['server/storage/rocksdb-store.ts'],
  );
});

test('only common/linux reads processes, sockets and the state of systemd', (t) => {
  const reads = /['`]\/proc(?!\/sys\/|\/self\/net\/dev)|\['ss'|'systemctl', 'show'|'\/run\/systemd\/system'|'koffi'\)/;
  const readers = product.filter(({ path, text }) => !/^(common\/linux|deploy)\//.test(path) && reads.test(text));
  t.deepEqual(
    readers.map(({ path }) => path),
    [],
  );
});

test('only one file runs nft', (t) => {
  const runners = product.filter(({ text }) => /\['nft'|\('nft[ ']|exec nft /.test(text));
  t.deepEqual(
    runners.map(({ path }) => path),
    ['network/nft/nft.ts'],
  );
});

test('one function makes HTTP requests', (t) => {
  const client = /import \{[^}]*\b(request|get)\b[^}]*\} from 'node:https?'/;
  const makers = product.filter(({ code, text }) => client.test(text) || /await fetch\(/.test(code));
  t.deepEqual(
    makers.map(({ path }) => path).filter((path) => !/^(dashboard\/page\/|deploy\/)/.test(path)),
    ['common/http/send-request.ts'],
  );
});

test('properties get fast-check from the harness, which seeds it', (t) => {
  const importers = all.filter(({ imports }) => imports.includes('fast-check'));
  t.deepEqual(
    importers.map(({ path }) => path),
    ['test/harness/fast-check.ts'],
  );
});

/** Files that stand between the product and the machine, with what they bring. */
const adapters: ReadonlyMap<string, string> = new Map([
  ['common/runtime/disk/durable-files.ts', 'directories and small files'],
  ['common/runtime/disk/data-format.ts', 'a file'],
  ['common/runtime/disk/data-home.ts', 'the host and its directories'],
  ['common/runtime/disk/real-disk.ts', 'files'],
  ['common/runtime/real-clock.ts', 'the clock'],
  ['common/runtime/system-random.ts', 'randomness'],
  ['common/linux/c-library.ts', 'the C library'],
  ['common/linux/process-memory.ts', 'the memory of the process'],
  ['common/winston-log.ts', 'log files'],
  ['common/metrics/process-metrics.ts', 'what the operating system knows of the process'],
  ['common/wire/protobuf/generate.ts', 'source files: a build tool'],
  ['common/snapshot/bbolt/file-access.ts', 'bbolt files'],
  ['common/client/endpoints/dial.ts', 'connections to endpoints'],
  ['common/runtime/disk/boot-id.ts', 'the id of this boot'],
  ['registry/keeper/tcp-reach.ts', 'connections to instances'],
  ['network/intentions/left-port-probe.ts', 'packets to the ports of removed hosts'],
  ['registry/keeper/quiet-socket.ts', 'connections to instances'],
  ['registry/keeper/repeat-check.ts', 'connections to instances'],
  ['registry/follow/registry-copy.ts', 'a file'],
  ['common/client/endpoints/srv-lookup.ts', 'name lookups'],
  ['common/port/listener/burst-server.ts', 'a listening socket'],
  ['common/port/listener/kernel-tcp.ts', 'the options and counters of sockets'],
  ['common/linux/marked-processes.ts', 'the process table'],
  ['common/host/host-network.ts', 'addresses, routes and name lookups of this machine'],
  ['common/host/look-up-host.ts', 'name lookups'],
  ['common/host/system-lookup.ts', 'name lookups'],
  ['common/port/listener/http-port.ts', 'a listening socket'],
  ['common/port/listener/free-bind.ts', 'listening sockets'],
  ['common/port/listener/bind.ts', 'listening sockets and their files'],
  ['common/port/listener/kept-sockets.ts', 'listening sockets that systemd keeps'],
  ['common/linux/notify-socket.ts', 'systemd'],
  ['common/port/listener/parcel-queue.ts', 'sockets and a file in memory'],
  ['common/host/run-tool.ts', 'child processes'],
  ['common/linux/systemd.ts', 'systemd'],
  ['common/linux/connections.ts', 'the connections of this machine'],
  ['common/linux/netlink.ts', 'netlink sockets'],
  ['network/virtual/network-tools.ts', 'links, routes and the ledgers'],
  ['network/intentions/real-interfaces.ts', 'the interfaces of this machine'],
  ['common/linux/sockets.ts', 'the listening sockets of this machine'],
  ['network/intentions/real-machine.ts', 'the users and sockets of this machine'],
  ['network/intentions/guard-socket.ts', 'the connection to the guard'],
  ['network/intentions/guard/host-port.ts', 'a listening socket'],
  ['network/intentions/guard/guard-files.ts', 'files'],
  ['network/nft/nft.ts', 'nft'],
  ['network/virtual/translations.ts', 'the tables of sockets'],
  ['network/intentions/guard/forwarded-connections.ts', 'the tracked connections'],
  ['cli/resolver/machine-facts.ts', 'the settings of the resolver'],
  ['cli/resolver/real-system.ts', 'name lookups'],
  ['network/bystanders/real-senses.ts', 'name lookups, and the settings of the resolver'],
  ['network/virtual/way-test.ts', 'a connection to the proxy'],
  ['proxy/virtual/closed-addresses.ts', 'listening sockets'],
  ['proxy/handover/connection-parcel.ts', 'sockets of other processes'],
  ['proxy/handover/handover.ts', 'sockets of other processes'],
  ['common/tls/client-tls.ts', 'TLS connections to endpoints'],
  ['common/files/user-file.ts', 'files that people write'],
  ['common/port/listener/port-marks.ts', 'listening sockets'],
  ['common/tls/credentials.ts', 'the TLS library'],
  ['common/tls/tls-acceptor.ts', 'TLS on accepted connections'],
  ['common/port/gateway/gateway.ts', 'WebSocket upgrades'],
  ['common/port/serve/http-side.ts', 'HTTP/1.1'],
  ['common/http/send-request.ts', 'HTTP requests'],
  ['common/kubernetes/find-access.ts', 'kubeconfig files'],
  ['common/kubernetes/exec-plugin.ts', 'a child process'],
  ['access/trust/machine-disk.ts', 'keys and certificates'],
  ['server/join/restore-founder.ts', 'the data directory'],
  ['server/join/first-secrets.ts', 'the files of --init-dir'],
  ['server/join/own-ports.ts', 'listening sockets'],
  ['server/join/waiting-port.ts', 'listening sockets'],
  ['server/join/keeper-thread.ts', 'the thread of the keeper'],
  ['server/join/keeper-worker.ts', 'the thread of the keeper'],
  ['cli/settings/own-machine.ts', 'the process table, and the files of a joined machine'],
  ['cli/join/node-reset.ts', 'the files of a joined machine'],
  ['access/clones/forget-machine.ts', 'the files of a host'],
  ['common/linux/directory-user.ts', 'the process table'],
  ['dashboard/page-files.ts', 'the files of the dashboard'],
  ['server/node-tls.ts', 'certificates that the node makes'],
  ['server/bootstrap/node-names.ts', 'name lookups'],
  ['server/audit/audit-files.ts', 'log files'],
  ['server/auth/password-thread.ts', 'the thread that hashes passwords'],
  ['server/auth/password-worker.ts', 'the thread that hashes passwords'],
  ['server/peer/peer-port.ts', 'a listening socket'],
  ['agent/requests/client-place.ts', 'the addresses of this machine'],
  ['sdk/agent-link.ts', 'requests to the agent; the SDK has none of our clocks'],
  ['sdk/instance-choice.ts', 'the time, and randomness'],
  ['sdk/registration.ts', 'timers'],
  ['sdk/service-feed.ts', 'timers'],
  ['server/peer/web-socket.ts', 'connections to members'],
  ['server/proxy-mode/choose-mode.ts', 'the data directory'],
  ['server/proxy-mode/cluster-file.ts', 'a file'],
  ['server/storage/data-directory.ts', 'directories'],
  ['server/storage/last-backup.ts', 'a file'],
  ['server/storage/new-data-directory.ts', 'directories'],
  ['server/storage/second-log.ts', 'directories'],
  ['server/storage/rocksdb-logs.ts', "RocksDB's files"],
  ['server/storage/rocksdb-store.ts', 'RocksDB'],
  ['server/storage/spool-file.ts', 'temporary files'],
  ['server/storage/wal/log-worker.ts', "the log's disk"],
  ['server/storage/wal/worker-log-disk.ts', "the log's disk"],
  ['agent/checks/host-trust.ts', 'the trust store of the host'],
  ['agent/checks/probe-lookup.ts', 'name lookups'],
  ['agent/checks/h2-ping-probe.ts', 'probes'],
  ['agent/checks/os-service-probe.ts', 'the process table'],
  ['agent/checks/probe-socket.ts', 'probes'],
  ['agent/checks/udp-probe.ts', 'probes'],
  ['agent/definitions/definition-directory.ts', 'definition files'],
  ['agent/docker/engine-socket.ts', 'the socket of a container engine, and the process table'],
  ['common/linux/processes.ts', 'the process table'],
  ['common/job/job.ts', 'a child process'],
  ['common/job/watched-job.ts', 'a child process'],
  ['agent/checks/end-orphans.ts', 'the process table'],
  ['agent/exec/listening-sockets.ts', 'the process table'],
  ['agent/checks/run-program.ts', 'a child process'],
  ['agent/exec/service-name.ts', 'package.json'],
  ['agent/listen.ts', 'a listening socket'],
  ['agent/data-directory.ts', 'the files of --data-dir'],
  ['agent/webhooks/webhooks.ts', 'the file with the secret'],
  ['cli/certificates/certificate-directory.ts', 'certificates and keys'],
  ['cli/apply/settings-files.ts', 'the files of settings'],
  ['cli/etcd/backup-directory.ts', 'snapshot files'],
  ['cli/terminal/child-command.ts', 'a child process'],
  ['common/files/secret-path.ts', 'whether a path exists'],
  ['common/linux/socket-user.ts', "the kernel's table of sockets"],
  ['server/storage/force-mark.ts', 'a file'],
  ['cli/debug/archive.ts', 'the archive for a bug report'],
  ['cli/etcd/download.ts', 'the file that a snapshot is saved to'],
  ['cli/settings/secret-files.ts', 'password and token files'],
  ['dns/recursion/exchange.ts', 'queries to other DNS servers'],
  ['proxy/access-log.ts', 'a log file'],
  ['proxy/v2-forwarding.ts', 'connections to members'],
  ['proxy/sockets/frozen-probes.ts', 'connections to instances'],
  ['proxy/sockets/open-instance.ts', 'connections to instances'],
  ['proxy/sockets/socket-writer.ts', 'the descriptors of sockets'],
  ['proxy/http/left-requests.ts', 'the descriptors of sockets'],
  ['proxy/sockets/own-ports.ts', 'the addresses and ports of this machine'],
  ['proxy/routes/routes-file.ts', 'a file'],
  ['dns/listen/tcp-listener.ts', 'a listening socket'],
  ['dns/listen/datagram-batches.ts', 'sockets'],
  ['dns/threads/answering-thread.ts', 'a thread'],
  ['dns/threads/answering-threads.ts', 'threads'],
  ['dns/listen/udp-listener.ts', 'a listening socket'],
  ['dashboard/page/browser/follow.ts', "the browser's clock and timers"],
  ['dashboard/page/browser/address.ts', "the browser's timers"],
  ['dashboard/page/browser/focus.ts', "the browser's timers"],
  ['dashboard/page/browser/loaded.ts', "the browser's timers"],
  ['dashboard/page/views/confirm.tsx', "the browser's timers"],
  ['dashboard/page/views/drain-progress.tsx', "the browser's timers"],
  ['dashboard/page/browser/key-lists.ts', "the browser's timers"],
  ['dashboard/page/browser/polled.ts', "the browser's timers"],
  ['dashboard/page/browser/tabs.ts', "the browser's timers and random numbers"],
  ['dashboard/page/browser/sorting.ts', "the browser's timers"],
  ['dashboard/page/browser/user-first.ts', "the browser's clock and timers"],
]);
const compositionRoots =
  /^(bin\/|host\/|deploy\/|(server|agent|proxy|dns|cli)\/main\.ts$|sync\/start-sync\.ts$|test\/)/;

function outsideAdapters(): Source[] {
  return all.filter(({ path }) => !adapters.has(path) && !compositionRoots.test(path));
}

test('every adapter that is named still exists', (t) => {
  const paths = new Set(all.map(({ path }) => path));
  t.deepEqual(
    [...adapters.keys()].filter((path) => !paths.has(path)),
    [],
  );
});

test('wall clock, randomness and timers are touched only by adapters and composition roots', (t) => {
  const banned =
    /\b(Date\.now|new Date\(\)|Math\.random|performance\.now|process\.hrtime)\b|(?<!\.)\b(setTimeout|setInterval|setImmediate)\(/;
  const wrong = outsideAdapters().flatMap(({ path, code }) =>
    code
      .split('\n')
      .filter((line) => banned.test(line))
      .map((line) => `${path}: ${line.trim()}`),
  );
  t.deepEqual(wrong, []);
});

test('sockets, files, processes and threads are touched only by adapters and composition roots', (t) => {
  const machine =
    /import (?!type )([^;]*?) from 'node:(net|dgram|tls|http|https|http2|dns|dns\/promises|worker_threads|child_process|fs|fs\/promises)'/g;
  // Facts and predicates of those modules that touch nothing.
  const harmless =
    /^\{\s*((type \w+|isIP|isIPv4|isIPv6|STATUS_CODES|METHODS|IncomingMessage|validateHeaderName|validateHeaderValue)\s*,?\s*)+\}$/;
  const wrong = outsideAdapters().flatMap(({ path, text }) =>
    [...text.matchAll(machine)].filter((match) => !harmless.test(match[1]!)).map((match) => `${path}: ${match[0]}`),
  );
  t.deepEqual(wrong, []);
});

/** The exports that connect, send datagrams or look names up, by the file that has them. */
const networkAdapters: Readonly<Record<string, string>> = {
  'agent/checks/create-probe.ts': 'realProbes',
  'agent/checks/grpc-probe.ts': 'grpcProbe',
  'agent/checks/h2-ping-probe.ts': 'h2PingProbe',
  'agent/checks/http-probe.ts': 'httpProbe',
  'agent/checks/probe-socket.ts': 'openProbeSocket',
  'agent/checks/quiet-probe.ts': 'quietProbe',
  'agent/checks/tcp-probe.ts': 'tcpProbe',
  'agent/checks/udp-probe.ts': 'udpProbe',
  'agent/docker/engine-socket.ts': 'engineAt',
  'agent/exec/local-agent.ts': 'localAgent',
  'agent/forward/consul-upstream.ts': 'ConsulUpstream',
  'agent/webhooks/post-json.ts': 'postJson',
  'cli/local-agent.ts': 'openLocalAgent',
  'cli/resolver/real-system.ts': 'realSystem',
  'network/bystanders/real-senses.ts': 'realSenses',
  'network/virtual/way-test.ts': 'testWay',
  'common/client/endpoints/dial.ts': 'tcpDial',
  'common/client/network-client.ts': 'networkClient',
  'common/client/role-client.ts': 'createRoleClient',
  'common/client/server-facts.ts': 'serverFacts serverMetrics',
  'common/client/endpoints/srv-lookup.ts': 'lookupSrv',
  'common/consul/consul-client.ts': 'ConsulClient',
  'common/host/host-network.ts': 'hostNetwork',
  'common/host/look-up-host.ts': 'lookUpHost',
  'common/host/system-lookup.ts': 'systemLookup systemAddresses',
  'common/http/http-proxy.ts': 'sendOutside throughProxy',
  'common/http/send-request.ts': 'sendRequest sendPatiently fetchText',
  'access/trust/join-exchange.ts': 'exchange',
  'common/kubernetes/api-client.ts': 'ApiClient',
  'common/tls/client-tls.ts': 'connectTls',
  'dns/recursion/exchange.ts': 'exchange',
  'proxy/sockets/frozen-probes.ts': 'FrozenProbes',
  'proxy/sockets/open-instance.ts': 'openInstance',
  'proxy/v2-forwarding.ts': 'addV2ForwardingRoutes',
  'registry/keeper/quiet-socket.ts': 'quietSockets',
  'registry/keeper/repeat-check.ts': 'failsCheck',
  'registry/keeper/tcp-reach.ts': 'probePort tcpReach testPort',
  'access/login/fetch-keys.ts': 'fetchKeys',
  'access/sign-on/provider.ts': 'openProvider',
  'access/trust/remote-access.ts': 'remoteAccess',
  'server/bootstrap/node-http.ts': 'nodeHttp',
  'server/bootstrap/node-names.ts': 'systemNames serverNames',
  'network/intentions/left-port-probe.ts': 'leftPortReach',
  'server/options/discovery-client.ts': 'createDiscoveryClient',
  'server/peer/web-socket.ts': 'webSocketDial',
};

/** Further files that choose real adapters: each puts a process together, or a part of one. */
const networkRoots = [
  'agent/agent-settings.ts',
  'agent/docker/docker-options.ts',
  'agent/run.ts',
  'agent/run-target.ts',
  'server/first-start.ts',
  'server/join/enter-cluster.ts',
  'server/join/joined-node.ts',
  'server/peer-links.ts',
  'server/proxy-mode/proxy-instead.ts',
  'sync/consul/main.ts',
  'sync/kubernetes/main.ts',
];

/** Files that call an adapter themselves, so that a test cannot replace it. Add none: take an argument. */
const hardwired: Readonly<Record<string, string>> = {
  'cli/access/links.ts': 'serverFacts',
  'cli/acl/import.ts': 'ConsulClient',
  'cli/consul/mode.ts': 'ConsulClient',
  'cli/coredns/coredns.ts': 'ApiClient',
  'cli/join/prepare-tokens.ts': 'ApiClient',
  'cli/releases.ts': 'serverFacts',
  'cli/resolver/setup.ts': 'realSystem',
  'cli/explain/own-admission.ts': 'hostNetwork',
  'cli/service/register.ts': 'hostNetwork',
  'cli/doctor/doctor.ts': 'serverFacts serverMetrics testWay',
  'proxy/http/http-sides.ts': 'hostNetwork',
  'proxy/http/http2-upstream.ts': 'openInstance',
  'proxy/http/upstream-connection.ts': 'openInstance',
  'proxy/tunnel/tunnel.ts': 'openInstance',
  'network/intentions/guard/open-connections.ts': 'hostNetwork',
  'server/snapshot-file/restore-snapshot.ts': 'systemNames',
};

/** The network adapters that a file imports as values, with the names that they have there. */
function networkImports({ path, text }: Source): { name: string; local: string }[] {
  const statement = /import (?:\{([^}]*)\}|\* as (\w+)) from '(\.[^']+)'|\bimport\('(\.[^']+)'\)/g;
  return [...text.matchAll(statement)].flatMap(([, list, whole = 'import', from, late]) => {
    const names = networkAdapters[join(dirname(path), from ?? late!)]?.split(' ') ?? [];
    if (list === undefined) return names.map((name) => ({ name, local: `${whole}.${name}` }));
    const entries = list.split(',').map((entry) => entry.trim().split(' as '));
    return entries.flatMap(([name, local]) => (names.includes(name!) ? [{ name: name!, local: local ?? name! }] : []));
  });
}

test('every network adapter that is named still exists', (t) => {
  const missing = Object.entries(networkAdapters).flatMap(([path, names]) => {
    const code = product.find((file) => file.path === path)?.code ?? '';
    return names.split(' ').filter((name) => !new RegExp(`^export [a-z ]+ ${name}\\b`, 'm').test(code));
  });
  t.deepEqual(missing, []);
});

test('only adapters and composition roots import a network adapter', (t) => {
  const importers = outsideAdapters()
    .filter(({ path }) => !(path in networkAdapters) && !networkRoots.includes(path))
    .map((file) => [
      file.path,
      networkImports(file)
        .map(({ name }) => name)
        .sort()
        .join(' '),
    ]);
  t.deepEqual(Object.fromEntries(importers.filter(([, names]) => names !== '')), hardwired);
});

test('no network adapter is a default, not even in an adapter or a composition root', (t) => {
  const wrong = product.flatMap((file) => {
    const ofNode = [...file.text.matchAll(/import \{([^}]*)\} from 'node:(?:net|tls|dgram|dns|dns\/promises)'/g)]
      .flatMap(([, list]) => list!.split(',').map((entry) => entry.trim().split(' ').at(-1)!))
      .filter((name) => /^(connect|createSocket)|lookup$/i.test(name));
    const own = networkAdapters[file.path]?.split(' ') ?? [];
    const names = [...networkImports(file).map(({ local }) => local), ...own, ...ofNode];
    // After `??` or `||`, or after the `=` of a parameter or a pattern, which starts no statement.
    const operator = String.raw`(?:\?\?=?|\|\|=?|[(,{]\s*\w+(?:: [\w.<>\[\]' |]+)? =(?![=>]))`;
    // Also as the start of a call, of an arrow function, or of a member of an object.
    const before = String.raw`\s*(?:\{[^{};]*?\w+:\s*)?\(?(?:(?:async )?\([^()]*\) =>\s*)?(?:new )?`;
    const defaults = names.flatMap((name) => [
      ...file.code.matchAll(new RegExp(`${operator}${before}${name}\\b`, 'g')),
    ]);
    return defaults.map(([text]) => `${file.path}: ${text}`);
  });
  t.deepEqual(wrong, []);
});

/** Exports that only tests use, with the reason why the product keeps them. */
const exportsForTests: ReadonlyMap<string, string> = new Map([
  ['noFreelist', 'a value that files of other programs contain'],
  ['noPeers', 'a cluster of one member, without a network'],
]);

test('no export is unused: its name occurs somewhere else in the product', (t) => {
  const occurrences = new Map<string, number>();
  for (const { code } of product)
    for (const [word] of code.matchAll(/\w+/g)) occurrences.set(word, (occurrences.get(word) ?? 0) + 1);
  const declaration = /^export (?:async )?(?:const|function\*?|class|interface|type) (\w+)/gm;
  const unused = product
    .filter(({ path }) => !path.includes('/generated/'))
    .flatMap(({ path, code }) => [...code.matchAll(declaration)].map(([, name]) => ({ path, name: name! })))
    .filter(({ name }) => occurrences.get(name) === 1 && !exportsForTests.has(name));
  t.deepEqual(unused, []);
});

test('an exported type has one meaning within its top-level directory', (t) => {
  const declaration = /^export (?:abstract )?(?:class|interface|type) (\w+)/gm;
  const declared = product
    .filter(({ path }) => !path.includes('/generated/'))
    .flatMap(({ path, code }) => [...code.matchAll(declaration)].map(([, name]) => ({ path, name })));
  const files = Map.groupBy(declared, ({ name, path }) => `${path.split('/')[0]} ${name}`);
  t.deepEqual(
    [...files.values()].filter((same) => same.length > 1),
    [],
  );
});

test('parsed JSON is not cast to a type', (t) => {
  // Build tools read the project's own files, and the page reads what the same build sends it.
  const checked = product.filter(({ path }) => !/^(deploy|dashboard\/page)\//.test(path) && path !== 'bin/main.ts');
  const cast = /\b(JSON\.parse|jsonIn|objectIn)\(.*\) as [^u]|: (?!unknown)[A-Z[][^=]* = JSON\.parse\(/;
  const lines = checked.flatMap(({ path, code }) => code.split('\n').map((line) => `${path}: ${line.trim()}`));
  t.deepEqual(
    lines.filter((line) => cast.test(line)),
    [],
  );
});

test('a directory has at most 40 source files', (t) => {
  const sizes = [...Map.groupBy(product, ({ path }) => dirname(path))].map(([name, files]) => [name, files.length]);
  t.deepEqual(
    sizes.filter(([, size]) => size > 40),
    [],
  );
});

test('members are #private, except those that a mutation must reach', (t) => {
  const mutations = [
    'test/harness/mutation.ts',
    'test/simulation/mutations.ts',
    'test/simulation/edge/intentions/mutations.ts',
    'test/server/raft/mutations.test.ts',
  ]
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
  const member = /^\s*private (?:(?:static|readonly|async|get|set) )*(\w+)/;
  const wrong = all
    .filter(({ path }) => !path.startsWith('test/'))
    .flatMap(({ path, code }) =>
      code.split('\n').flatMap((line) => {
        const name = member.exec(line)?.[1];
        const isAllowed = name === undefined || name === 'constructor' || new RegExp(`\\b${name}\\b`).test(mutations);
        return isAllowed ? [] : [`${path}: ${line.trim()}`];
      }),
    );
  t.deepEqual(wrong, []);
});

test('no literal is spread only to get several entries into one line', (t) => {
  const wrong = all
    .filter(({ path }) => !path.startsWith('test/'))
    .flatMap(({ path, code }) =>
      code
        .split('\n')
        .filter((line) => /^\s*\.\.\.(\{.*\}|\[[^\]]*\]),?$/.test(line))
        .map((line) => `${path}: ${line.trim()}`),
    );
  t.deepEqual(wrong, []);
});
