// Roles that an earlier release has granted gain the permissions that they need now.

import test from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';

const lacking = [
  ['rollcall-viewer', '/rollcall/routing/aliases/'],
  ['rollcall-deployer', '/rollcall/routing/aliases/'],
  ['rollcall-agent-a', '/rollcall/registry/tags/a/'],
  ['rollcall-agent-b', '/rollcall/registry/tags/printer/ipp/'],
] as const;

test('the leader completes them once for each release, and auth setup whenever it runs', async (t) => {
  const [client, peer] = await freePorts(2);
  const args = serverArgs(memoryDirectory(t), { client, peer });
  let server = await startRollcall(t, args);
  const run = async (words: string): Promise<string> => {
    const { exitCode, stderr, stdout } = await runToEnd([`--endpoints=127.0.0.1:${client}`, ...words.split(' ')]);
    t.is(exitCode, 0, `${words}: ${stderr}`);
    return stdout;
  };
  const restart = async (): Promise<void> => {
    await server.end('SIGTERM');
    server = await startRollcall(t, args);
  };
  const revoke = async (): Promise<void> => {
    for (const [role, key] of lacking) await run(`role revoke-permission ${role} --prefix ${key}`);
  };
  const isMarked = async () => (await run('get /rollcall/registry/migrated')) !== '';
  const roles = () =>
    Promise.all([...lacking.map(([role]) => role), 'rollcall-agent-dc2', 'own'].map((it) => run(`role get ${it}`)));
  const setup = `auth setup --dir ${memoryDirectory(t)}`;
  await run(`${setup} --agent a --services web`);
  await run(`${setup} --agent b --external-nodes printer --services ipp`);
  await run('user add anna --no-password');
  await run('access grant anna viewer deployer');
  for (const role of ['rollcall-agent-dc2', 'own']) {
    await run(`role add ${role}`);
    await run(`role grant-permission ${role} --prefix read /rollcall/`);
  }
  await eventually('the mark', isMarked);
  const whole = await roles();

  await revoke();
  await run('del /rollcall/registry/migrated');
  await restart();
  await eventually('the mark', isMarked);
  t.deepEqual(await roles(), whole);

  await revoke();
  await run(setup);
  t.deepEqual(await roles(), whole);
});
