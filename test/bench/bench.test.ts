// The benchmark as a separate process: whether a signal or an error ends it, it leaves no process
// and no file.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { withTools } from '../harness/tools.ts';

const withH2load = withTools('h2load');
const withinMs = 120_000;

class Bench {
  readonly directory = mkdtempSync(join(tmpdir(), 'rollcall-bench-test-'));
  readonly #temporary = join(this.directory, 'tmp');
  readonly #child: ChildProcess;
  readonly ended: Promise<number | null>;
  stderr = '';

  /** Runs the benchmark with an etcd that exits immediately. */
  constructor(t: ExecutionContext, args: readonly string[]) {
    mkdirSync(this.#temporary);
    writeFileSync(join(this.directory, 'etcd'), '#!/bin/sh\necho "etcd Version: 0"\nexit 1\n', { mode: 0o755 });
    const env = {
      ...process.env,
      TMPDIR: this.#temporary,
      PATH: `${this.directory}${delimiter}${process.env.PATH}`,
    };
    this.#child = spawn(process.execPath, [join(import.meta.dirname, 'bench.ts'), ...args], {
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString();
    });
    this.ended = new Promise((resolve) => this.#child.once('close', resolve));
    t.teardown(() => {
      this.#child.kill('SIGKILL');
      for (const pid of this.processes()) process.kill(pid, 'SIGKILL');
      rmSync(this.directory, { recursive: true, force: true });
    });
  }

  interrupt(): void {
    this.#child.kill('SIGTERM');
  }

  /** The processes that were given a file of the run. */
  processes(): number[] {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name) && commandLine(name).includes(this.#temporary))
      .map(Number);
  }

  files(): string[] {
    return readdirSync(this.#temporary);
  }
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    // The process has ended in the meantime.
    return '';
  }
}

withH2load('an interrupted benchmark leaves no process and no file', async (t) => {
  t.timeout(2 * withinMs);
  const bench = new Bench(t, ['--only', 'failover', '--quick']);
  await eventually(
    () => bench.stderr,
    () => bench.processes().length === 3,
    withinMs,
  );
  t.is(bench.files().length, 1);
  bench.interrupt();
  t.is(await bench.ended, 143, bench.stderr);
  t.deepEqual([bench.processes(), bench.files()], [[], []]);
});

withH2load('a failed benchmark reports it, and leaves no process and no file', async (t) => {
  t.timeout(2 * withinMs);
  const bench = new Bench(t, ['--only', 'lease', '--quick']);
  t.is(await bench.ended, 1);
  t.regex(bench.stderr, /lease failed: Error: etcd bench0 ended at its start with 1/);
  t.deepEqual([bench.processes(), bench.files()], [[], []]);
});
