// Decides which suite a test file belongs to, in which order files start, and which of them share a
// process. All paths are relative to `test`.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A file belongs to the first suite with a pattern that matches it. */
export const suites = {
  packages: [/^smoke\/(?!dev\.)/],
  long: [
    /^(access|bench|cluster|compat|fuzz|outage|simulation|upgrade|server\/process|cli\/(doctor|restore))\//,
    /(^|[/.-])(integration|mutations|long)\.test\./,
    /^contract\/(?!core\.)/,
    /^regular-expressions\./,
    /^(bin\/(command-line|role-process)|docs\/deploys|sync\/real-cluster|deploy\/(rpm-package|separate-users))\./,
    /^agent\/(run-secured|acknowledged-changes|webhooks\/restart|definitions\/consul-fields)\./,
    /^cli\/(auth-setup|concurrency|same-server)\./,
    /\/fuzz-|^server\/storage\/wal\/log-(crash|damage)\.|^(proxy\/circle|registry\/follow\/partial-feed|bin\/dev)\./,
  ],
  main: [/./],
};

/** What takes longest, or waits longest, starts first. Groups start before the other short files. */
const longest = [
  /^(simulation\/|fuzz\/|server\/process\/|upgrade\/|regular-expressions|smoke\/(install|packages))/,
  /^ui\/dashboard\./,
  /^compat\/(clientv3|clientv3-suite|python-etcd3|python-grpcio|kubernetes|tls|etcd3|grpc)\./,
  /^(contract|cluster|outage|access)\//,
  /\.integration\./,
  /^groups\//,
  /./,
];

/** For ava's `sortTestFiles`. */
export function startsBefore(one, other) {
  const rank = (file) => longest.findIndex((pattern) => pattern.test(file));
  return rank(one) - rank(other) || (one < other ? -1 : 1);
}

export const suiteOf = (file) => Object.keys(suites).find((name) => suites[name].some((pattern) => pattern.test(file)));

/** What asks harness/tools.ts whether the run is a quick one. */
const quickSign = /\b(isQuick|isInstalled|missingTools|withTools|withEtcd|withOpenssl)\b/;
const edgeFiles = [
  /^(agent|dns|proxy|outage|common\/client|dashboard|registry|cli\/doctor)\//,
  /^(compat\/grpc-proxy|access\/proxy-identity|cli\/(auth-setup|drain|explain|service))\.test\./,
];

/** Files of any suite that CI runs a second time, with other programs. */
export const selections = {
  /** The files of `main` that a plain `npm test` does not run whole. */
  rest: (tests, file) =>
    suiteOf(file) === 'main' && textsOf(tests, file, 'harness/tools.js').some((text) => quickSign.test(text)),
  /** The proxy, with the gateway on its etcd port, but without the comparisons with other products. */
  proxy: (_, file) =>
    /^(proxy|common\/port\/gateway)\/(?!http\/(differential|nginx)|routes\/postgres)/.test(file) && !needsV2(file),
  /** The tests of agent, DNS and proxy that start an etcd. */
  'edge-on-etcd': (tests, file) =>
    edgeFiles.some((pattern) => pattern.test(file)) &&
    /withEtcd|withTools\('etcd'/.test(textOf(tests, file)) &&
    !needsV2(file) &&
    !needsAnyEtcd(file),
};

/** etcd 3.6 removed that API. */
const needsV2 = (file) => file.includes('v2-forwarding');
/** They test the agent's data directory, or the links between datacenters. */
const needsAnyEtcd = (file) => /^(agent\/(restart|unsaved)|registry\/sites\/datacenters)\./.test(file);

/** The test files of these suites and selections, which are compiled into `tests`. */
export function filesOf(tests, names) {
  return readdirSync('test', { recursive: true })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => file.replace(/ts$/, 'js'))
    .filter((file) => names.some((name) => name === suiteOf(file) || selections[name]?.(tests, file)))
    .sort();
}

function textOf(tests, file) {
  return existsSync(join(tests, file)) ? readFileSync(join(tests, file), 'utf8') : '';
}

/** The text of a file and of the helpers that it imports, directly or not, without one of them. */
function textsOf(tests, file, without) {
  const used = new Map([[file, textOf(tests, file)]]);
  for (const [each, text] of used) {
    for (const [, path] of text.matchAll(/from ['"](\.[^'"]+)/g)) {
      const imported = join(dirname(each), path);
      if (imported.startsWith('..') || imported === without || used.has(imported)) continue;
      used.set(imported, textOf(tests, imported));
    }
  }
  return [...used.values()];
}

/** Signs that a file does more than compute, and could disturb another or be disturbed by it. */
const ownProcessSigns = [
  // Real time, sockets, processes and threads.
  /'node:(child_process|dgram|https?|http2|net|tls|v8|worker_threads)'/,
  /\b(eventually|realClock|RealClock|setTimeout|setInterval|fetch|t\.timeout)\b/,
  /\b(withTools|withEtcd|withOpenssl|testUnless|startRollcall|spawnRollcall|spawnProgram|execute)\(/,
  // What a whole process shares.
  /\b(memoryUsage|collectGarbage|processorMs|plant|test\.(before|after)\w*|t\.snapshot)\b/,
  /process\.(chdir|umask|on|once|emit|exitCode|env\.\w+ = )/,
  // Ava wants all tests declared in one turn of the event loop.
  /^(\w[^\n{>]*)?\bawait /m,
];
/** Its functions that start processes are signs themselves. */
const processHarness = 'harness/rollcall.js';
const groupMax = 16;

/**
 * Starting ava takes longer than most files run. So files that only compute are replaced by groups:
 * files in `tests`/groups that import several of them. Files of the long suites stay alone, so that
 * CI can repeat one.
 */
export function grouped(tests, files) {
  const onlyComputes = (file) =>
    !textsOf(tests, file, processHarness).some((text) => ownProcessSigns.some((sign) => sign.test(text)));
  const shared = files.filter((file) => suiteOf(file) === 'main' && onlyComputes(file));
  const groups = [];
  for (const file of shared) {
    // Ava refuses a title that a process has already.
    const titles = [...textOf(tests, file).matchAll(/\btest(?:\.serial)?\(\s*(.+?['"`]),/g)].map(([, title]) => title);
    const last = groups.at(-1);
    if (last === undefined || last.files.length === groupMax || titles.some((title) => last.titles.includes(title)))
      groups.push({ files: [], titles: [] });
    groups.at(-1).files.push(file);
    groups.at(-1).titles.push(...titles);
  }
  rmSync(join(tests, 'groups'), { recursive: true, force: true });
  mkdirSync(join(tests, 'groups'));
  const written = groups.map(({ files: members }) => {
    const name = `groups/from-${members[0].replaceAll('/', '-')}`;
    writeFileSync(join(tests, name), members.map((file) => `import '../${file}';\n`).join(''));
    return name;
  });
  return [...files.filter((file) => !shared.includes(file)), ...written];
}
