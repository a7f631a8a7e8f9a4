// etcd's own integration tests about users and roles, built from Debian's package as they are. They
// normally start members inside their process; go/integration/cluster.go starts ours instead.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildTimeoutMs, goIsInstalled, goTestBuild, packageDirectory } from '../harness/go-program.ts';
import { execute, memoryDirectory, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

const withGo = testUnless(goIsInstalled() ? undefined : 'not installed: golang-go, golang-etcd-server-dev');
const cluster = join(import.meta.dirname, '..', '..', 'test', 'compat', 'go', 'integration', 'cluster.go');

interface Suite {
  readonly directory: string;
  /** Other files of the directory need members inside the test's process. */
  readonly files: readonly string[];
  readonly tests: readonly string[];
}

/**
 * Left out: TestV3AuthWithLeaseRevokeWithRoot and its variant with JWT, which read a lease without
 * credentials (etcd 3.6 refuses that, too), and TestV3AuthOldRevConcurrent, which etcd skips.
 */
const suites: readonly Suite[] = [
  {
    directory: packageDirectory('integration'),
    files: ['main_test.go', 'v3_auth_test.go'],
    tests: [
      'TestV3AuthEmptyUserGet',
      'TestV3AuthTokenWithDisable',
      'TestV3AuthRevision',
      'TestV3AuthWithLeaseRevoke',
      'TestV3AuthWithLeaseAttach',
      'TestV3AuthNonAuthorizedRPCs',
      'TestV3AuthRestartMember',
      'TestV3AuthWatchAndTokenExpire',
      'TestV3AuthWatchErrorAndWatchId0',
    ],
  },
  {
    directory: packageDirectory('clientv3/integration'),
    files: ['main_test.go', 'role_test.go', 'user_test.go'],
    tests: ['TestRoleError', 'TestUserError', 'TestUserErrorAuth', 'TestGetTokenWithoutAuth'],
  },
];

withGo('etcd’s own tests about users and roles pass', async (t) => {
  t.timeout(3 * buildTimeoutMs);
  const directory = temporaryDirectory(t);
  const overlay = join(directory, 'overlay.json');
  const left = suites.flatMap(({ directory: from, files }) =>
    readdirSync(from)
      .filter((file) => file.endsWith('.go') && !files.includes(file))
      .map((file) => [join(from, file), ''] as const),
  );
  const replaced = { ...Object.fromEntries(left), [join(suites[0]!.directory, 'cluster.go')]: cluster };
  writeFileSync(overlay, JSON.stringify({ Replace: replaced }));
  for (const [i, suite] of suites.entries()) {
    const program = join(directory, `suite-${i}`);
    const { command, args, env } = goTestBuild(suite.directory, program, overlay);
    const built = await execute(command, args, { env, timeoutMs: buildTimeoutMs });
    t.is(built.code, 0, built.stderr);
    const { stdout, stderr } = await execute(
      'env',
      ['-C', suite.directory, program, '-test.v', `-test.run=^(${suite.tests.join('|')})$`],
      {
        env: { TEST_SERVER: [process.execPath, rollcallBin, 'server'].join('\n'), TMPDIR: memoryDirectory(t) },
        timeoutMs: buildTimeoutMs,
      },
    );
    const passed = [...stdout.matchAll(/^--- PASS: (\w+)/gm)].map(([, name]) => name!);
    t.deepEqual(passed.sort(), [...suite.tests].sort(), `${stdout}\n${stderr}`);
    t.regex(stdout, /^PASS$/m);
  }
});
