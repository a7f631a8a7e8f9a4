// Runs the commands of the README's tour, on ports that are free, and those of docs/getting-started.md, on a
// machine of their own.

import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { memoryDirectory, startRollcall } from '../harness/rollcall.ts';
import { testUnless, withTools } from '../harness/tools.ts';
import { isShownAs, runSteps, stepsOf } from './console-session.ts';
import { read } from './project-files.ts';

const documentedPorts = [2379, 2380, 8500, 8600, 23790, 8081, 8082, 8083];

async function withFreePorts(path: string): Promise<{ page: string; port: (documented: number) => number }> {
  const free = await freePorts(documentedPorts.length);
  const port = (documented: number): number => free[documentedPorts.indexOf(documented)] ?? documented;
  const page = read(path).replace(/\b\d{4,5}\b/g, (text) => String(port(Number(text))));
  return { page, port };
}

test('output counts as shown only if it differs in widths and where the page has an ellipsis', (t) => {
  t.true(isShownAs('web   up  12:00\n', 'web up …'));
  t.false(isShownAs('web down 12:00', 'web up …'));
  t.false(isShownAs('127.0.0.1\n127.0.0.2', '127.0.0.1'));
  t.false(isShownAs('127-0-0-1', '127.0.0.1'));
});

withTools(
  'dig',
  'curl',
  'script',
)("the README's tour prints what it shows", async (t) => {
  t.timeout(180_000);
  const { page, port } = await withFreePorts('README.md');
  const ports = Object.entries({ client: 2379, peer: 2380, http: 8500, dns: 8600, proxy: 23790 });
  const others = ports.map(([name, documented]) => `--${name}-port=${port(documented)}`);
  await startRollcall(t, ['dev', `--data-dir=${memoryDirectory(t)}`, ...others], { readyLines: 4 });
  const steps = stepsOf(page.replaceAll('$ bin/rollcall', '$ rollcall'));

  await runSteps(t, steps, { env: { ROLLCALL_ENDPOINTS: `127.0.0.1:${port(2379)}` } });

  t.regex(steps.map(({ output }) => output).join('\n'), /hello.*canary=10.*BROKEN/ms);
});

testUnless(missingIsolation('curl', 'script'))('getting started prints what it shows', async (t) => {
  t.timeout(180_000);
  const steps = stepsOf(read('docs/getting-started.md'));

  // The reader's shell comes from sudo.
  await runSteps(t, steps, { machine: await IsolatedMachine.create(t), env: { http_proxy: '', SUDO_USER: 'nobody' } });

  t.deepEqual(steps.at(-1), { command: 'curl http://web.virtual.rollcall.internal/', output: 'hello' });
});
