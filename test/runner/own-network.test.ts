// Nothing that the launcher starts can reach the network of its machine. The machine is a namespace of this
// test, with a default route to a listener in a second one.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { smallProject } from './small-project.ts';

const withMachine = testUnless(missingIsolation('curl', 'setpriv'));
const pathOf = (path: string) => join(import.meta.dirname, '..', path);
const imported = (path: string) => `(await import('${pathToFileURL(pathOf(path))}'))`;
const outsideLauncher = ['env', 'TEST_ROLLCALL_NETWORK='];

const listener = `const note = (text) => console.log('got ' + text);
  http.createServer((request, response) => (note(request.url), response.end())).listen(80, () => console.log('ready'));
  dgram.createSocket('udp4').on('message', note).bind(53);`;

/** Tries Node's TCP and UDP, and the C library in a child process. */
const knocks = (name: string) => `
  await fetch('http://10.9.0.2/${name}-tcp').catch(() => {});
  const udp = (await import('node:dgram')).createSocket('udp4');
  await new Promise((sent) => udp.send('/${name}-udp', 53, '10.9.0.2', sent));
  udp.close();
  (await import('node:child_process')).spawnSync('curl', ['http://10.9.0.2/${name}-child']);`;

async function machineWithNeighbor(t: ExecutionContext) {
  const machine = await IsolatedMachine.create(t);
  const neighbor = (await machine.attach('lan', '10.9.0')).start([process.execPath, '-e', listener]);
  await machine.shell('ip route add default via 10.9.0.2');
  await neighbor.waitFor('ready');
  const run = (...argv: string[]) => machine.run([...outsideLauncher, ...argv]);
  /** The control knocks last, without the launcher. */
  const hasHeardOnlyTheControl = async () => {
    await run(process.execPath, '--input-type=module', '-e', knocks('control'));
    const heard = () => neighbor.stdout.match(/(?<=^got ).*/gm) ?? [];
    await eventually('the control', () => heard().filter((it) => it.startsWith('/control')).length === 3);
    t.deepEqual(heard().sort(), ['/control-child', '/control-tcp', '/control-udp']);
  };
  return { run, hasHeardOnlyTheControl };
}

withMachine('a test cannot reach a neighbor of its machine', async (t) => {
  const { run, hasHeardOnlyTheControl } = await machineWithNeighbor(t);
  const { directory } = smallProject(t, { 'dns/a': [knocks('test')] });
  const { stdout } = await run('env', '-C', directory, process.execPath, 'test/run.ts');
  t.regex(stdout, /^2 passed, 0 failed$/m);
  t.notRegex(stdout, /No network namespace/);
  await hasHeardOnlyTheControl();
});

withMachine('a script cannot reach it either, and keeps its arguments and its exit code', async (t) => {
  const { run, hasHeardOnlyTheControl } = await machineWithNeighbor(t);
  const { directory, write } = smallProject(t, {});
  const enter = `await ${imported('harness/own-network.ts')}.enterOwnNetwork();`;
  write('script.js', `${enter} ${knocks('script')} console.log(process.argv[2]); process.exitCode = 7;`);
  t.like(await run(process.execPath, join(directory, 'script.js'), 'a "b"'), { code: 7, stdout: 'a "b"\n' });
  await hasHeardOnlyTheControl();
});

withMachine('simulated time refuses a script that lacks the launcher', async (t) => {
  const { run } = await machineWithNeighbor(t);
  const made = [
    `${imported('harness/simulated-clock.ts')}.SimulatedClock`,
    `${imported('simulation/timeline.ts')}.Timeline`,
  ];
  for (const each of made) {
    const { code, stderr } = await run(process.execPath, '--input-type=module', '-e', `new ${each}()`);
    t.is(code, 1);
    t.regex(stderr, /could reach the machine's network/);
  }
});

test('without namespaces, the tests pass on loopback, and the run says so', async (t) => {
  const { directory, inside, write } = smallProject(t, { 'dns/a': [''] });
  write('programs/unshare', '#!/bin/sh\necho "unshare: Operation not permitted" >&2; exit 1\n');
  const env = { PATH: `${join(directory, 'programs')}:${process.env.PATH}` };
  const { stdout } = await inside([...outsideLauncher, process.execPath, 'test/run.ts'], env);
  t.regex(
    stdout,
    /^No network namespace is available \(.+\), so this run is not isolated .*loopback\.\n2 passed, 0 failed$/m,
  );
});

test('the simulator, the fuzzer and the benchmark start through the launcher', async (t) => {
  const { inside } = smallProject(t, {});
  for (const script of ['simulation/simulate.ts', 'fuzz/fuzz.ts', 'bench/bench.ts']) {
    const command = [...outsideLauncher, `PATH=${temporaryDirectory(t)}`, process.execPath, pathOf(script), '--help'];
    t.regex((await inside(command)).stderr, /^No network namespace is available/, script);
  }
});
