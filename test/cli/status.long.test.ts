// `status` while a secured cluster loses one core node after the other.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { peopleOf, putInstance } from '../access/people.ts';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { runToEnd } from './verb-run.ts';

test('status shows what is failing, on one screen, for as long as anything answers', async (t) => {
  t.timeout(240_000);
  const [core, second, third] = await foundCluster(t, 3);
  const services = temporaryDirectory(t);
  const host = await (await hostNode(t, 'a')).start(await core.token(), '--lease-ttl=5s', `--config-dir=${services}`);
  const people = peopleOf(core);
  await people.byPassword('vera', 'viewer');
  const status = (...more: string[]) =>
    runToEnd([...core.flags(), 'status', '--dial-timeout=3s', '--command-timeout=8s', ...more]);
  const shows = (pattern: RegExp) => eventually(`${pattern}`, async () => pattern.test((await status()).stdout));
  await putInstance(core, 'web', 'a');
  await core.run(
    'put',
    '/rollcall/nodes/rds',
    JSON.stringify({ name: 'rds', address: '10.0.0.9', external: { id: '' } }),
  );
  t.like(JSON.parse(await core.run('node', 'list', '-w', 'json')), [{ node: 'a' }, { node: 'rds', isExternal: true }]);
  await shows(/^Core nodes: 3 of 3 up, core-\d leads\n.*Hosts: 1 up, 0 failed\n\nServices: 1 ok, 0 failing\n$/s);
  t.deepEqual(await people.runAs('vera', 'status'), { ...(await status()), exitCode: 0 });
  const ofAgent = await runToEnd(['status'], {
    agent: host.endpoint,
    hostSettings: () => 'ROLLCALL_JOIN=x',
  });
  t.regex(ofAgent.stdout, /^Core nodes: unknown: the agent.*Services: 1 ok/s);

  for (const verb of ['forget', 'remove'])
    t.regex((await runToEnd([...core.flags(), 'node', verb, 'a'])).stderr, /a is running.*--force/);
  writeFileSync(join(services, 'mailer.yaml'), 'service: mailer\nport: x\n');
  await shows(/a {2}up {2}rejected definitions: 1 {2}.*mailer\.yaml/);
  t.like(JSON.parse(await core.run('explain', '-w', 'json')).rejected, [{ node: 'a' }]);

  await host.process.end('SIGKILL');
  await shows(/Hosts: 0 up, 1 failed\n {2}a {2}FAILED/);
  t.is((await status()).exitCode, 0);
  for (let n = 0; n < 30; n++) await putInstance(core, `broken-${n}`, 'b', { status: 'critical' });
  const failing = await status();
  t.regex(failing.stdout, /1 ok, 30 failing\n( {2}broken.*DOWN.*\n){5} {2}and 25 more; "rollcall service list"/);
  t.is(failing.exitCode, 1);
  t.is(JSON.parse((await status('-w', 'json')).stdout).services.failing.length, 30);

  await third!.process.end('SIGKILL');
  await shows(/2 of 3 up, core-[12] leads.*core-3 {2}DOWN/s);
  await second!.process.end('SIGKILL');
  await shows(/1 of 3 up, NO LEADER.*last known state.*30 failing/s);
  const refused = await runToEnd([...core.flags(), 'kv', 'get', 'a', '--command-timeout=2s']);
  t.regex(refused.stderr, /may have lost their majority/);
  await core.process.end('SIGKILL');
  const down = await status();
  t.regex(down.stdout, /endpoint {2}DOWN.*unknown: no core node answers/s);
  t.is(down.exitCode, 1);
});
