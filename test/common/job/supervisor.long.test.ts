// The supervisor of `run` and of both kinds of `lock`, with real processes around a core node and a host.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { processEntry } from '../../../common/linux/processes.ts';
import { attempt } from '../../../common/runtime/attempt.ts';
import { eventually } from '../../harness/eventually.ts';
import { coreNode, hostNode } from '../../harness/joined-cluster.ts';
import { execute, memoryDirectory, type Running, rollcallBin, spawnProgram } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';

const rollcall = [process.execPath, rollcallBin];
const withShell = withTools('script', 'setsid').serial;

async function site(t: ExecutionContext, kind: 'etcd' | 'Consul') {
  t.timeout(180_000);
  const core = await (await coreNode(t, 'core', 'http')).start();
  const host = kind === 'Consul' ? await (await hostNode(t, 'a')).start(`--endpoints=${core.endpoint}`) : undefined;
  const lock = [...rollcall, 'lock', host ? `--agent=${host.endpoint}` : `--endpoints=${core.endpoint}`];
  const run = (...args: string[]) => execute(lock[0]!, [...lock.slice(1), ...args]);
  return { core, host, lock, run, directory: memoryDirectory(t) };
}

function isRunning(pid: number): boolean {
  return processEntry(pid)?.isZombie === false;
}

/** Starts a worker that has left session, parent and environment, and ignores SIGTERM. Prints the ids of both. */
const escaping = `(setsid env -i sh -c 'trap "" TERM; echo worker $$; exec sleep 600 >&- 2>&-' &); echo main $$`;

async function pidOf(t: ExecutionContext, job: Running, name: string): Promise<number> {
  const pid = Number(await eventually(name, () => new RegExp(`${name} (\\d+)\n`).exec(job.stdout)?.[1]));
  const start = processEntry(pid)?.start;
  t.teardown(() => void (start && processEntry(pid)?.start === start && attempt(() => process.kill(pid, 'SIGKILL'))));
  return pid;
}

/** Types a line and Ctrl-C at a job on a terminal, and resolves with what the job has seen. */
async function onTerminal(t: ExecutionContext, wrapper: readonly string[], before = ''): Promise<string[]> {
  const file = join(memoryDirectory(t), 'job.cjs');
  writeFileSync(
    file,
    `process.on('SIGINT', () => console.log('<interrupt>')).on('SIGTERM', () => process.exit(0));
    new (require('tty').ReadStream)(require('fs').openSync('/dev/tty')).on('data', (line) => console.log('<' + String(line).trim() + '>'));
    console.log('<' + (process.stdin.isTTY ? 'terminal' : 'pipe') + '>');`,
  );
  const line = `${before} sh -c 'echo wrapper $$; exec "$@"' sh ${wrapper.join(' ')} -- ${process.execPath} ${file}`;
  const terminal = spawnProgram(
    t,
    ['script', '-qec', `trap : INT; ${line}`, '/dev/null'],
    { SHELL: '/bin/sh' },
    [],
    'pipe',
  );
  await terminal.waitFor('>');
  terminal.child.stdin!.write('\x03');
  await terminal.waitFor('<interrupt>');
  terminal.child.stdin!.write('typed\n');
  await terminal.waitFor('<typed>');
  // This takes the way of a second SIGINT, and would arrive after it.
  process.kill(Number(/wrapper (\d+)/.exec(terminal.stdout)![1]), 'SIGTERM');
  t.is((await terminal.ended).code, 0);
  return terminal.stdout.match(/(?<=<)\w+(?=>)/g) ?? [];
}

async function passesInputOn(t: ExecutionContext, wrapper: readonly string[]): Promise<void> {
  const piped = await execute('sh', ['-c', 'seq 100000 | "$@" -- wc -l', 'sh', ...wrapper]);
  t.like(piped, { code: 0, stdout: '100000\n' });
  t.deepEqual(await onTerminal(t, wrapper), ['terminal', 'interrupt', 'typed']);
  t.deepEqual(await onTerminal(t, wrapper, 'true |'), ['pipe', 'interrupt', 'typed']);
}

for (const kind of ['etcd', 'Consul'] as const) {
  withShell(`no process of a job runs beside the next holder of a lock of ${kind}`, async (t) => {
    const { lock, run } = await site(t, kind);
    const ends: Record<string, (wrapper: number, main: number) => unknown> = {
      exit: (_, main) => process.kill(main, 'SIGUSR2'),
      ...Object.fromEntries(
        ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGUSR1'].map((it) => [it, (pid) => process.kill(pid, it)]),
      ),
      // The session of Consul's lock would last for 35 s.
      ...(kind === 'etcd' && {
        SIGKILL: (pid) => process.kill(pid, 'SIGKILL'),
        SIGSTOP: (pid) => process.kill(pid, 'SIGSTOP'),
        group: (pid) => process.kill(-pid, 'SIGKILL'),
      }),
    };
    const codes = { exit: 0, SIGSTOP: 75, SIGKILL: null, group: null };
    for (const [name, end] of Object.entries(ends)) {
      const script = `trap 'exit 0' USR2; ${escaping}; while :; do sleep 0.05; done`;
      const job = spawnProgram(t, ['setsid', ...lock, '--ttl=4', '--grace=300ms', name, '--', 'sh', '-c', script]);
      const [main, worker] = [await pidOf(t, job, 'main'), await pidOf(t, job, 'worker')];
      await eventually('the watchdog to leave', () => processEntry(processEntry(main)!.parent)!.group !== job.pid);
      end(job.pid, main);
      const next = await run(
        name,
        '--',
        'sh',
        '-c',
        `grep -s '^State:.[^Z]' /proc/${main}/status /proc/${worker}/status; :`,
      );
      t.like(next, { code: 0, stdout: '' }, name);
      job.kill('SIGCONT');
      t.is((await job.ended).code, name in codes ? codes[name] : 255, name);
    }
  });

  withShell(`a job under a lock of ${kind} reads pipes and terminals, and gets Ctrl-C once`, async (t) => {
    await passesInputOn(t, [...(await site(t, kind)).lock, 'door']);
  });

  withShell(`a job gets no time to stop if its lock of ${kind} is free already`, async (t) => {
    const { core, lock } = await site(t, kind);
    const script = `trap 'echo asked' TERM; ${escaping}; while :; do sleep 0.05; done`;
    const job = spawnProgram(t, [...lock, '--grace=10m', 'door', '--', 'sh', '-c', script]);
    const worker = await pidOf(t, job, 'worker');
    const removal = kind === 'etcd' ? ['del', '--prefix', 'door/'] : ['kv', 'delete', 'door/.lock'];
    await execute(rollcall[0]!, [rollcallBin, `--endpoints=${core.endpoint}`, ...removal]);
    t.is((await job.ended).code, 75);
    t.false(isRunning(worker) || job.stdout.includes('asked'));
  });

  test.serial(`the exit code is the job's if its lock of ${kind} cannot be released`, async (t) => {
    const { core, directory, host, lock } = await site(t, kind);
    const script = (code: number) => `echo began; until [ -e ${directory}/gate ]; do sleep 0.05; done; exit ${code}`;
    const jobs = [0, 7].map((code) =>
      spawnProgram(t, [...lock, '--ttl=60', `job-${code}`, '--', 'sh', '-c', script(code)]),
    );
    for (const job of jobs) await job.waitFor('began');
    await (host ?? core).process.end('SIGKILL');
    writeFileSync(join(directory, 'gate'), '');
    t.deepEqual(await Promise.all(jobs.map(async ({ ended }) => (await ended).code)), [0, 7]);
    for (const job of jobs) t.regex(job.stderr, /Warning: the lock job-\d could not be released/);
  });

  test.serial(`a hold of a lock of ${kind} ends at its time, and never takes the lock from a job`, async (t) => {
    const { core, directory, lock, run } = await site(t, kind);
    t.is((await run('--hold=1h', 'nightly', '--', 'true')).code, 0);
    const script = `echo began; until [ -e ${directory}/gate ]; do sleep 0.05; done`;
    const slow = spawnProgram(t, [...lock, '--ttl=60', '--hold=1h', 'slow', '--', 'sh', '-c', script]);
    await slow.waitFor('began');
    await core.process.end('SIGTERM');
    await core.start();
    await eventually('the hold after the restart', async () => (await run('--no-wait', 'nightly', 'true')).code === 73);
    // The leases have most of their hour left.
    const later = (minutes: number, ...args: string[]) => {
      const clock = `data:text/javascript,const{now}=Date;Date.now=()=>now()+${minutes}*60000`;
      return execute(lock[0]!, ['--import', clock, ...lock.slice(1), ...args, 'true']);
    };
    t.is((await later(55, '--no-wait', 'nightly')).code, 73);
    t.is((await later(61, '--no-wait', 'slow')).code, 73);
    const all = await Promise.all([0, 1, 2].map(() => later(61, '--hold=1h', 'nightly')));
    t.deepEqual(all.map(({ code }) => code).sort(), [0, 73, 73]);
    writeFileSync(join(directory, 'gate'), '');
    t.is((await slow.ended).code, 0);
  });

  test.serial(`a hold of a lock of ${kind} outlasts its holder`, async (t) => {
    const { core, host, lock, run } = await site(t, kind);
    const job = spawnProgram(t, [
      ...lock,
      '--ttl=3',
      '--hold=1h',
      'nightly',
      '--',
      'sh',
      '-c',
      'echo began; sleep 600',
    ]);
    await job.waitFor('began');
    await job.end('SIGKILL');
    if (host !== undefined) {
      // The same as after the session and its lock delay.
      const key = `http://${host.endpoint}/v1/kv/nightly/.lock`;
      const [{ Session, Value }] = (await (await fetch(key)).json()) as { Session: string; Value: string }[];
      await fetch(`${key}?release=${Session}&flags=3304740253564472344`, { method: 'PUT', body: atob(Value) });
    } else {
      const keys = () =>
        execute(rollcall[0]!, [rollcallBin, `--endpoints=${core.endpoint}`, 'get', '--prefix', 'nightly/']);
      await eventually('the end of the lease', async () => (await keys()).stdout.match(/^nightly/gm)?.length === 1);
    }
    t.like(await run('--no-wait', 'nightly', '--', 'true'), { code: 73 });
  });
}

test.serial('a job without its cluster gets SIGTERM, and then SIGKILL', async (t) => {
  const { core, directory, lock } = await site(t, 'etcd');
  const script = `trap 'touch ${directory}/asked' TERM; echo main $$; while :; do sleep 0.05; done`;
  const job = spawnProgram(t, [...lock, '--ttl=4', 'door', '--', 'sh', '-c', script]);
  const main = await pidOf(t, job, 'main');
  core.process.kill('SIGSTOP');
  await eventually('the end of the job', () => !isRunning(main));
  core.process.kill('SIGCONT');
  t.true(existsSync(join(directory, 'asked')));
  t.is((await job.ended).code, 75);
});

withShell('a job ends if its watchdog is killed', async (t) => {
  const { lock } = await site(t, 'etcd');
  const script = `(setsid sh -c 'echo worker $$; exec sleep 600' &); echo main $$; exec env -i sleep 600`;
  const job = spawnProgram(t, [...lock, 'door', '--', 'sh', '-c', script]);
  const [main, worker] = [await pidOf(t, job, 'main'), await pidOf(t, job, 'worker')];
  await eventually('the last program', () => readFileSync(`/proc/${main}/comm`, 'utf8') === 'sleep\n');
  process.kill(processEntry(main)!.parent, 'SIGKILL');
  t.is((await job.ended).code, 255);
  t.false(isRunning(main) || isRunning(worker));
});

const run = [...rollcall, 'run', '--endpoints=127.0.0.1:1', '--service=web', '--address=127.0.0.1', '--drain=0s'];

withShell('the command of run reads pipes and terminals, and gets Ctrl-C once', async (t) => {
  await passesInputOn(t, [...run, '--port=0']);
});

withShell('run ends what its command leaves, but not what its shell has started before', async (t) => {
  for (const code of [0, 3]) {
    const before = ['sh', '-c', 'sleep 600 >&- 2>&- & echo bystander $!; exec "$@"', 'sh'];
    const script = `${escaping}; sleep 0.2; exit ${code}`;
    const job = spawnProgram(t, [...before, ...run, '--port=0', '--stop-timeout=200ms', '--', 'sh', '-c', script]);
    const [bystander, worker] = [await pidOf(t, job, 'bystander'), await pidOf(t, job, 'worker')];
    t.is((await job.ended).code, code);
    t.deepEqual([isRunning(bystander), isRunning(worker)], [true, false]);
  }
});

test.serial('run stops a command with several ports, and asks for --port', async (t) => {
  const program = "for (const _ of [1, 2]) net.createServer().listen(0); console.log('main ' + process.pid)";
  const job = spawnProgram(t, [...run, '--', process.execPath, '-e', program]);
  const main = await pidOf(t, job, 'main');
  t.is((await job.ended).code, 2);
  t.regex(job.stderr, /--port: is required, because the command listens on several ports: \d+, \d+/);
  t.false(isRunning(main));
});
