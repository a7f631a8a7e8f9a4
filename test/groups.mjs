// Decides which test files `npm test` and `npm run test:quick` run, and which of them share a
// process. Starting ava and loading the same modules again takes longer than most files run.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * What `npm run test:quick` leaves out: real clusters, real processes, other products. Tests in
 * other files that start a real etcd are skipped one by one (`withTools` in harness/tools.ts).
 */
const slow = [
  /^(access|bench|bin|cluster|compat|contract|fuzz|smoke|upgrade|server\/process)\//,
  /^(simulation|server\/raft)\/mutations\./,
  /^simulation\/edge\//,
  // These start processes, or would skip all that they have.
  /\.integration\./,
  /(^|\/)real-etcd\./,
  /^proxy\/(circle|etcd3-client)\./,
  /^cli\/(concurrency|etcdctl-compat|hostile-text|make-mirror|same-server|service|watch)\./,
];

/**
 * What a file contains if it needs a process of its own: it starts other processes, measures the
 * heap or changes what the whole process shares.
 */
const alone =
  /\b(withTools|withEtcd|withOpenssl|startRollcall|spawnRollcall|memoryUsage|collectGarbage|processorMs|test\.(before|after)|test\.macro|t\.snapshot)\b|process\.(chdir|umask|on|once|emit|exitCode|env\.\w+ = )/;

const groupMax = 16;

/**
 * What takes longest, or waits longest. It starts first, and groups, which are short, start last: no
 * file runs alone at the end.
 */
const longest = [
  /^simulation\/simulation\./,
  /^ui\/dashboard\./,
  /^compat\/(clientv3|clientv3-suite|python-etcd3|python-grpcio|kubernetes|tls|etcd3|grpc)\./,
  /^contract\/(bad-input|core|follower|proxy)\./,
  /^(cluster|outage)\//,
];

/** For ava's `sortTestFiles`; the paths are relative to the compiled `test` directory. */
export function startsBefore(one, other) {
  const rank = (file) => {
    const place = longest.findIndex((pattern) => pattern.test(file));
    return place !== -1 ? place : file.startsWith('groups/') ? longest.length + 1 : longest.length;
  };
  return rank(one) - rank(other) || (one < other ? -1 : 1);
}

/** Test files to run, relative to the project, after writing those that load several others. */
export function testFiles({ tests, isQuick }) {
  const groups = join(tests, 'groups');
  rmSync(groups, { recursive: true, force: true });
  mkdirSync(groups);
  // The compiler leaves the output of deleted sources where it is.
  const files = readdirSync(tests, { recursive: true })
    .filter((file) => file.endsWith('.test.js') && existsSync(join('test', file.replace(/js$/, 'ts'))))
    .sort();
  const isSlow = (file) => slow.some((pattern) => pattern.test(file));
  const needsOwnProcess = (file) => isSlow(file) || alone.test(readFileSync(join(tests, file), 'utf8'));
  const single = files.filter((file) => !(isQuick && isSlow(file)) && needsOwnProcess(file));
  return [...single, ...sharedFiles(files.filter((file) => !needsOwnProcess(file)))];

  /** Files of one directory load much the same modules, so they share a process. */
  function sharedFiles(shared) {
    const directories = new Map();
    for (const file of shared) {
      const name = file.includes('/') ? file.slice(0, file.indexOf('/')) : 'test';
      directories.set(name, [...(directories.get(name) ?? []), file]);
    }
    return [...directories].flatMap(([name, members]) => {
      const size = Math.ceil(members.length / Math.ceil(members.length / groupMax));
      return Array.from({ length: Math.ceil(members.length / size) }, (_, index) => {
        const own = members.slice(index * size, (index + 1) * size);
        return own.length === 1 ? own[0] : writeGroup(`${name}-${index + 1}`, own);
      });
    });
  }

  function writeGroup(name, members) {
    const lines = [
      `import { addFile, runFiles } from '../harness/shared-process.js';`,
      ...members.map((file) => `await addFile('${file}');`),
      'runFiles();',
    ];
    writeFileSync(join(groups, `${name}.test.js`), `${lines.join('\n')}\n`);
    return `groups/${name}.test.js`;
  }
}
