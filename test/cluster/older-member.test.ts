// A cluster with a member of version 0.1, which does not check what users may do.

import { cpSync } from 'node:fs';
import { runToEnd } from '../cli/verb-run.ts';
import { type ClusterMember, memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { inTime } from '../harness/next-event.ts';
import { missingRelease, releaseBin, releaseWithoutAuth } from '../harness/releases.ts';
import { type Running, type Scope, spawnProgram } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

function startOlder(t: Scope, cluster: TestCluster, member: ClusterMember): Running {
  const program = releaseBin(releaseWithoutAuth);
  const args = [...memberArgs(member), `--initial-cluster=${cluster.initialCluster}`];
  member.process = spawnProgram(t, [process.execPath, program, ...args]);
  return member.process;
}

const asRoot = ['--user=root:secret'];

testUnless(missingRelease(releaseWithoutAuth))(
  'authentication is enabled only without members of version 0.1, and then none can join or return',
  async (t) => {
    t.timeout(240_000);
    const cluster = await TestCluster.prepare(t, 3);
    const [one, two, old] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    const run = (member: ClusterMember, ...args: string[]) => runToEnd([...args, `--endpoints=${member.endpoint}`]);
    const succeed = async (member: ClusterMember, ...args: string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await run(member, ...args);
      t.is(exitCode, 0, `${args.join(' ')}: ${stderr}`);
      return stdout;
    };
    let process = startOlder(t, cluster, old);
    await Promise.all([cluster.startMember(one), cluster.startMember(two), process.readyUrl()]);
    await succeed(one, 'put', 'before', '1');
    t.regex(await succeed(old, 'get', 'before'), /1/);

    const unknown = /every member must run a version that knows authentication.*: n2/;
    t.regex((await run(one, 'user', 'add', 'root:secret')).stderr, unknown);
    await succeed(one, 'user', 'add', 'root', '--no-password');
    await succeed(one, 'role', 'add', 'root');
    await succeed(one, 'user', 'grant-role', 'root', 'root');
    t.regex((await run(one, 'auth', 'enable')).stderr, unknown);

    await process.end('SIGTERM');
    const asItWas = { ...old, directory: `${old.directory}-before` };
    cpSync(old.directory, asItWas.directory, { recursive: true });
    await cluster.startMember(old);
    await succeed(one, 'user', 'delete', 'root');
    await succeed(one, 'user', 'add', 'root:secret');
    await succeed(one, 'user', 'grant-role', 'root', 'root');
    await succeed(one, 'auth', 'enable');
    t.regex((await run(old, 'get', 'before')).stderr, /user name is empty/);

    await old.process!.end('SIGTERM');
    process = startOlder(t, cluster, old);
    t.is((await inTime('the end of the older version', process.ended)).code, 1);
    t.regex(process.output(), /authentication on: needs 0\.2\.0/);

    // Its data from before the upgrade has no such mark, so the other members must refuse it.
    process = startOlder(t, cluster, asItWas);
    const reason = 'authentication is enabled, and the older member does not know it';
    for (const side of [one.process!, two.process!, process]) {
      await eventually(
        () => `the reason in the log:\n${side.output()}`,
        () => side.output().includes(reason),
      );
    }
    await succeed(one, 'put', 'after', '2', ...asRoot);
    const { stdout } = await run(old, 'get', 'after', '--consistency=s');
    t.notRegex(stdout, /2/);
  },
);
