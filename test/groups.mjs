// Decides which suite a test file belongs to, in which order files start, and which of them share a
// process. All paths are relative to `test`.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A file belongs to the first suite with a pattern that matches it. */
export const suites = {
  packages: [/^smoke\/(?!dev\.)/],
  long: [
    /^(bench|cluster|compat|fuzz|outage|simulation\/edge)\//,
    /(^|[/.-])(mutations|long)\.test\./,
    /^(ui|proxy\/http\/differential)\/.*\.integration\./,
    /^contract\/(?!core\.)/,
    /^regular-expressions\./,
    /^(upgrade\/interface|bin\/command-line|access\/routes|docs\/deploys)\./,
  ],
  main: [/./],
};

/** What takes longest, or waits longest, starts first. Groups are short, and start last. */
const longest = [
  /^(simulation\/|fuzz\/|server\/process\/|upgrade\/|regular-expressions)/,
  /^ui\/dashboard\./,
  /^compat\/(clientv3|clientv3-suite|python-etcd3|python-grpcio|kubernetes|tls|etcd3|grpc)\./,
  /^(contract|cluster|outage|access)\//,
  /\.integration\./,
  /^(?!groups\/)/,
  /./,
];

/** For ava's `sortTestFiles`. */
export function startsBefore(one, other) {
  const rank = (file) => longest.findIndex((pattern) => pattern.test(file));
  return rank(one) - rank(other) || (one < other ? -1 : 1);
}

/** The compiled test files of these suites. */
export function filesOf(names) {
  const suiteOf = (file) => Object.keys(suites).find((name) => suites[name].some((pattern) => pattern.test(file)));
  return readdirSync('test', { recursive: true })
    .filter((file) => file.endsWith('.test.ts') && names.includes(suiteOf(file)))
    .map((file) => file.replace(/ts$/, 'js'))
    .sort();
}

/** Signs that a file does more than compute, and could disturb another or be disturbed by it. */
const ownProcessSigns = [
  // Real time, sockets, processes and threads.
  /'node:(child_process|dgram|https?|http2|net|tls|v8|worker_threads)'/,
  /\b(eventually|realClock|RealClock|setTimeout|setInterval|fetch|t\.timeout)\b/,
  /\b(withTools|withEtcd|withOpenssl|testUnless|startRollcall|spawnRollcall|spawnProgram|execute)\(/,
  // What a whole process shares.
  /\b(memoryUsage|collectGarbage|processorMs|plant|configureGlobal|test\.(before|after)\w*|t\.snapshot)\b/,
  /process\.(chdir|umask|on|once|emit|exitCode|env\.\w+ = )/,
  // Ava wants all tests declared in one turn of the event loop.
  /^(\w[^\n{>]*)?\bawait /m,
];
/** Its functions that start processes are signs themselves. */
const processHarness = 'harness/rollcall.js';
const groupMax = 16;

/**
 * Starting ava takes longer than most files run. So files that only compute are replaced by groups:
 * files in `tests`/groups that import several of them.
 */
export function grouped(tests, files) {
  const textOf = (file) => (existsSync(join(tests, file)) ? readFileSync(join(tests, file), 'utf8') : '');
  const onlyComputes = (file) => {
    const used = new Set([file]);
    for (const each of used) {
      const text = textOf(each);
      if (ownProcessSigns.some((sign) => sign.test(text))) return false;
      for (const [, path] of text.matchAll(/from ['"](\.[^'"]+)/g)) {
        const imported = join(dirname(each), path);
        if (!imported.startsWith('..') && imported !== processHarness) used.add(imported);
      }
    }
    return true;
  };
  const shared = files.filter((file) => !file.includes('.integration.') && onlyComputes(file));
  const groups = [];
  for (const file of shared) {
    // Ava refuses a title that a process has already.
    const titles = [...textOf(file).matchAll(/\btest(?:\.serial)?\(\s*(.+?['"`]),/g)].map(([, title]) => title);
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
