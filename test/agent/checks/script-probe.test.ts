import { readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { endOrphans } from '../../../agent/checks/end-orphans.ts';
import { osServiceProbe, runsProgram, unitResult } from '../../../agent/checks/os-service-probe.ts';
import { type ProbeProgress, type ProbeResult, probeResult } from '../../../agent/checks/probe.ts';
import { scriptProbe } from '../../../agent/checks/script-probe.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { eventually } from '../../harness/eventually.ts';
import { execute, spawnProgram } from '../../harness/rollcall.ts';

const dependencies = {
  clock: realClock,
  random: seededRandom(Date.now()),
  env: { PATH: process.env.PATH, ROLLCALL_PASSWORD: 'secret', LANG: 'C' },
};

const run = (line: string, signal = new AbortController().signal): Promise<ProbeResult> =>
  scriptProbe(['/bin/sh', '-c', line], dependencies)(signal);

const onLinux = process.platform === 'linux' ? test : test.skip;

/** A process that was killed stays a zombie until its parent looks. */
function isAlive(pid: string): boolean {
  try {
    return !/^\d+ \(.*\) [ZX]/s.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

test('exit code 0 is passing, 1 warning, and everything else critical', async (t) => {
  t.deepEqual(await run('echo fine; echo details >&2'), {
    ...{ status: 'passing', summary: 'fine', output: 'fine\ndetails\n' },
  });
  t.is((await run('echo hot; exit 1')).status, 'warning');
  t.deepEqual(await run('exit 2'), {
    ...{ status: 'critical', summary: '/bin/sh: exit code 2', output: '/bin/sh: exit code 2' },
  });
  t.is((await run('kill -9 $$')).output, '/bin/sh: exit code 137');
  const missing = await scriptProbe(['/no/such/check'], dependencies)(new AbortController().signal);
  t.deepEqual([missing.status, missing.summary], ['critical', 'cannot start /no/such/check: not found']);
});

test('a script gets the environment without our own settings, and no input', async (t) => {
  t.is((await run('cat; echo "$LANG $ROLLCALL_PASSWORD|"')).summary, 'C |');
});

test('a script gets no HTTP proxy', async (t) => {
  const env = { http_proxy: 'a', https_proxy: 'b', HTTP_PROXY: 'c', HTTPS_PROXY: 'd', MY_HTTP_PROXY: 'e' };
  const probe = scriptProbe(['/usr/bin/env'], { ...dependencies, env });
  t.deepEqual((await probe(new AbortController().signal)).output.match(/^\w+_proxy/gim), ['MY_HTTP_PROXY']);
});

test('a script gets nothing of what systemd says to the agent', async (t) => {
  const names = [
    'NOTIFY_SOCKET',
    'WATCHDOG_USEC',
    'WATCHDOG_PID',
    'LISTEN_FDS',
    'LISTEN_PID',
    'LISTEN_FDNAMES',
    'FDSTORE',
  ];
  const env = { ...dependencies.env, ...Object.fromEntries([...names, 'LISTEN_PORT'].map((name) => [name, 'given'])) };
  const probe = scriptProbe(['/bin/sh', '-c', 'env | grep =given'], { ...dependencies, env });
  t.is((await probe(new AbortController().signal)).output.trim(), 'LISTEN_PORT=given');
});

test('long output keeps its end, and cannot control a terminal', async (t) => {
  const long = await run('seq 1 100000');
  t.is(Buffer.byteLength(long.output), 4096);
  t.true(long.output.endsWith('\n99999\n100000\n'));
  const colored = await run('printf "\\033[31mred\\033[0m \\033]0;title\\007 \\377"');
  t.is(colored.output, 'red \\u001b]0;title\\u0007 \ufffd');
  t.is((await run('printf "\\000\\001binary"')).summary, '\\u0000\\u0001binary');
});

test('what a script has written is known when its time is up', async (t) => {
  const progress: ProbeProgress = {};
  const time = new AbortController();
  const end = scriptProbe(['/bin/sh', '-c', 'echo waiting for the disk; sleep 60'], dependencies)(
    time.signal,
    progress,
  );
  const problem = probeResult('critical', 'no answer within 5 ms');
  const late = await eventually('its output', () => {
    const result = progress.atTimeout?.(problem);
    return result?.output === problem.output ? undefined : result;
  });
  t.deepEqual(late, { ...problem, output: 'no answer within 5 ms; its output:\nwaiting for the disk\n' });
  time.abort();
  await end;
});

onLinux('a process that has left the group ends with its script, unless it has closed the output', async (t) => {
  const holder = (await run('setsid sleep 60 & echo $!')).summary;
  await eventually('the end of the process that holds the output', () => !isAlive(holder));
  // Wait for setsid: a process that is still in the group would end with it.
  const daemon = (await run('setsid sleep 61 >/dev/null 2>&1 & echo $!; sleep 0.3')).summary;
  t.true(isAlive(daemon));
  process.kill(Number(daemon), 'SIGKILL');
});

onLinux('a script that cannot start for want of files or processes says nothing about the service', async (t) => {
  const module = (path: string): string => JSON.stringify(new URL(`../../../${path}`, import.meta.url).href);
  const program = `
    import { openSync, closeSync } from 'node:fs';
    import { scriptProbe } from ${module('agent/checks/script-probe.ts')};
    import { realClock } from ${module('common/runtime/real-clock.ts')};
    import { seededRandom } from ${module('common/runtime/random.ts')};
    const check = scriptProbe(['/bin/true'], { clock: realClock, random: seededRandom(1), env: {} });
    const files = [];
    try { for (;;) files.push(openSync('/dev/null')); } catch {}
    const result = await check(new AbortController().signal);
    for (const file of files) closeSync(file);
    console.log(result.undecided, (await check(new AbortController().signal)).status);`;
  const limited = ['-c', 'ulimit -n 100; exec "$0" --input-type=module -e "$1"', process.execPath, program];
  const { stdout, stderr } = await execute('/bin/sh', limited);
  t.is(stdout, 'true passing\n', stderr);
});

test('endless output ends the script', async (t) => {
  t.like(await run('yes; exit 0'), { status: 'critical', summary: '/bin/sh was stopped: it wrote more than 4 MiB' });
});

onLinux('an aborted script ends with everything that it started, also outside of its group', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'rollcall-script-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const pids = join(directory, 'pids');
  const controller = new AbortController();
  const line = `sleep 600 & echo $! >>${pids}; setsid sh -c 'echo $$ >>${pids}; sleep 600 & echo $! >>${pids}; wait' & wait`;
  const result = run(line, controller.signal);
  const started = await eventually('three processes', async () => {
    const list = (await readFile(pids, 'utf8')).trim().split('\n');
    return list.length === 3 && list;
  });
  t.deepEqual(started.map(isAlive), [true, true, true]);
  controller.abort();
  t.is((await result).status, 'critical');
  await eventually('their end', () => !started.some(isAlive));
});

onLinux('what a script leaves in its group ends with it, and does not hold up the result', async (t) => {
  const { status, output } = await run('sleep 600 & echo $!');
  t.is(status, 'passing');
  await eventually('the end of the rest', () => !isAlive(output.trim()));
});

test('the state of a unit of systemd decides, and an unknown one is a warning', (t) => {
  const states: Readonly<Record<string, string>> = {
    'LoadState=loaded\nActiveState=active\nSubState=running\n': 'passing x is active (running)',
    'LoadState=loaded\nActiveState=failed\nSubState=failed\n': 'critical x is failed (failed)',
    'LoadState=not-found\nActiveState=inactive\nSubState=dead\n': 'critical systemd has no unit x',
    'Failed to connect to bus': 'warning cannot find out whether x is running: Failed to connect to bus',
  };
  for (const [output, expected] of Object.entries(states)) {
    const { status, summary } = unitResult('x', { exitCode: output.startsWith('Failed') ? 1 : 0, output });
    t.is(`${status} ${summary}`, expected);
  }
});

onLinux('a program that runs on this host is found by its name', async (t) => {
  const { signal } = new AbortController();
  const { status } = await osServiceProbe('no-such-program-here', dependencies)(signal);
  t.not(status, 'passing');
});

onLinux('a program that has ended does not run, although its parent has not looked yet', async (t) => {
  const parent = spawnProgram(t, ['/bin/sh', '-c', 'sleep 0.01 & exec sleep 60']);
  const zombie = await eventually('the zombie', () => {
    const children = readFileSync(`/proc/${parent.pid}/task/${parent.pid}/children`, 'utf8').trim();
    return children !== '' && !isAlive(children) && children;
  });
  t.is(runsProgram(zombie, 'sleep'), false);
  t.is(runsProgram(String(parent.pid), 'sleep'), true);
});

onLinux('what a killed agent leaves is ended by the next one, except daemons', async (t) => {
  const killed = spawnProgram(t, [
    process.execPath,
    '--input-type=module',
    '-e',
    `import { runProgram } from '${new URL('../../../agent/checks/run-program.ts', import.meta.url)}';
     const script = 'sleep 600 & echo $!; setsid sleep 600 >/dev/null 2>&1 & echo $!; wait';
     const onOutput = (soFar) => setInterval(() => process.stdout.write(soFar()), 50);
     const signal = new AbortController().signal;
     runProgram({ command: ['/bin/sh', '-c', script], env: process.env, mark: 'x', signal, outputBytesMax: 99, onOutput });`,
  ]);
  const [hanging, daemon] = await eventually('the script', () => /^(\d+)\n(\d+)\n/.exec(killed.stdout)?.slice(1));
  t.teardown(() => process.kill(Number(daemon), 'SIGKILL'));
  endOrphans();
  t.true(isAlive(hanging!), 'its agent is alive');
  killed.kill('SIGKILL');
  await killed.ended;
  t.true(endOrphans() > 0);
  await eventually('the end of the script', () => !isAlive(hanging!));
  t.true(isAlive(daemon!));
});
