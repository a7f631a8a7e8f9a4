// Go's clientv3, the client of Kubernetes and of most etcd users: many goroutines on a few clients
// that know all three members. On two cores, the client does most of the work; the processor time
// of the servers shows the difference.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildTimeoutMs, goBuild, goIsInstalled } from '../../harness/go-program.ts';
import type { Cleanup } from '../cleanup.ts';
import { expectCount, openClient } from '../filling.ts';
import { canned } from '../products.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';
import { runTool } from '../tool.ts';

const source = join(import.meta.dirname, '..', '..', '..', 'test', 'bench', 'go', 'load.go');
const connections = 10;
const routines = 1_000;
const prefix = 'go/';
const counts = { calls: 100_000 };
const quickCounts: typeof counts = { calls: 5_000 };
const loadTimeoutMs = 240_000;

interface GoResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

export const clients: Suite = {
  name: 'clients',
  title: `Go's clientv3, three members, distinct keys, ${connections} clients, ${routines} in flight`,
  ceiling: true,
  limitMs: 900_000,
  missing: () => (goIsInstalled() ? undefined : 'golang-go and golang-etcd-server-dev are not installed'),
  async run(run: Run): Promise<void> {
    const program = await build(run);
    const target = await Target.start(run.product, 3, run.cleanup);
    if (run.product !== canned) await target.leader();
    const { calls } = run.quick ? quickCounts : counts;
    const endpoints = target.members.map(({ endpoint }) => endpoint).join(',');
    const common = { endpoints, prefix, keys: calls, calls, clients: connections, routines };
    for (const kind of ['put', 'range'] as const) {
      const args = Object.entries({ ...common, kind }).map(([name, value]) => `--${name}=${value}`);
      const cpuBefore = target.cpuSeconds();
      const stdout = await runTool(program, args, { timeoutMs: loadTimeoutMs, cleanup: run.cleanup });
      const cpuSeconds = target.cpuSeconds() - cpuBefore;
      const result = JSON.parse(stdout) as GoResult;
      run.record(`${kind} 256 B`, units.perSecond, result.perSecond);
      run.record(`${kind} 256 B, median`, units.ms, result.p50Ms);
      run.record(`${kind} 256 B, p99`, units.ms, result.p99Ms);
      run.record(`${kind} 256 B, p99.9`, units.ms, result.p999Ms);
      run.record(`processor time of 100,000 ${kind}s, all members`, units.seconds, (cpuSeconds / calls) * 100_000);
    }
    if (run.product !== canned) await expectCount(openClient(target.first.address, run.cleanup), prefix, calls);
  },
};

/** Built once, by the suite's first run. */
let built: Promise<string> | undefined;

function build({ suiteCleanup }: Run): Promise<string> {
  built ??= buildOnce(suiteCleanup);
  return built;
}

async function buildOnce(cleanup: Cleanup): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-bench-go-'));
  cleanup.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const program = join(directory, 'load');
  const { command, args, env } = goBuild(source, program);
  await runTool(command, args, { timeoutMs: buildTimeoutMs, cleanup, env });
  return program;
}
