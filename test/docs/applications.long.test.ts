// Runs the guide for applications on a laptop, in CI and in Compose. smoke/booted-application has the server.

import test from 'ava';
import { missingPodman, PodmanHost } from '../agent/docker/podman-host.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { missingTools, testUnless } from '../harness/tools.ts';
import { example, page, sectionsOf } from './applications-guide.ts';
import { runSteps, stepsOf } from './console-session.ts';
import { read } from './project-files.ts';

const withCompose = testUnless(missingTools('docker-compose') ?? (await missingPodman()));

test('the code in the guide is in the file that the text before it links to', (t) => {
  const excerpts = page.split(/^(?=.*\]\(\.\.\/examples\/shop\/)/m).flatMap((part) => {
    const [path, code] = [/\.\.\/(examples\/shop\/[^)]+)/.exec(part), /^```(?:js|yaml|ini)\n(.*?)^```/ms.exec(part)];
    return path && code ? [[path[1], code[1]]] : [];
  });
  const unindented = (code) => code.replace(/^ +/gm, '');
  t.is(excerpts.length, 3);
  for (const [path, code] of excerpts)
    for (const part of unindented(code).split('…\n')) t.true(unindented(read(`docs/${path}`)).includes(part), part);
});

testUnless(missingIsolation('curl', 'script'))('the application runs on a laptop and in CI', async (t) => {
  const steps = [{ command: `cp ${example}/* .`, output: '' }, ...stepsOf(sectionsOf('1.', '2.'))];
  await runSteps(t, steps, { machine: await IsolatedMachine.create(t) });
});

withCompose('the application runs in Compose', async (t) => {
  t.timeout(240_000);
  const host = await PodmanHost.start(t);
  await host.importRollcall();
  await host.serve();
  for (const { command, output } of stepsOf(sectionsOf('3.'))) {
    const run = () => host.shell(`cd ${example}; ${command.replace('docker compose', 'docker-compose')}`);
    if (output === '') t.like(await run(), { code: 0 });
    else await eventually(output, async () => (await run()).stdout.trim() === output);
    if (!command.startsWith('curl')) continue;
    const resolve = 'podman exec shop_rollcall_1 rollcall service show prices';
    await eventually(
      'both addresses',
      async () => new Set((await host.shell(resolve)).stdout.match(/10\.[\d.]+:9000/g)).size === 2,
    );
  }
});
