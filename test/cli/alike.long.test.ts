// Runs the examples of the help against a secured cluster: as root with `-w json`, and as a user without a role.

import { writeFileSync } from 'node:fs';
import test from 'ava';
import { examples } from '../../cli/examples.ts';
import { loadVerbs } from '../../cli/verbs.ts';
import { peopleOf, putInstance } from '../access/people.ts';
import { foundCluster } from '../harness/joined-cluster.ts';
import { runToEnd } from './verb-run.ts';

const verbs = await loadVerbs();

/** They run until they are stopped, wait, contact another system, or change this machine. */
const apart =
  /^(service (register|watch|wait|traffic)|node reset|acl import|datacenter add|resolver|virtual (setup|maintain)|coredns|token|profile|debug)|--watch/;

const commands = verbs
  .flatMap(({ name }) => (examples[name] ?? []).map((rest) => `${name} ${rest}`.replace(/ > .*/, '').trim()))
  .filter((command) => !apart.test(command))
  .map((command) => Array.from(command.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word));

const web = JSON.stringify({ id: 'web-1', node: 'host-a', address: '127.0.0.1', port: 80, tags: ['v2'] });

async function filledCluster(t) {
  const [core] = await foundCluster(t, 1);
  for (const service of ['cart', 'db', 'ledger']) await putInstance(core, service, 'host-a');
  for (const value of ['old', 'new'])
    for (const key of ['app/config', 'config/web/port']) await core.run('kv', 'put', key, value);
  writeFileSync('services.yaml', 'services: {web: {rules: {idle-timeout: 1m}}}');
  await core.run('intention', 'allow', 'billing', 'db', '--force');
  writeFileSync('billing.token', 'secret');
  writeFileSync('keys.json', '[{"key":"a","value":""}]');
  return core;
}

// This test goes first, because the examples that create files fail if the other test has created them.
test.serial('with -w json, every command prints one JSON document, or fails and prints nothing', async (t) => {
  t.timeout(240_000);
  const core = await filledCluster(t);
  const { id } = JSON.parse(await core.run('join-token', 'create', '-w', 'json'));
  const failed: string[] = [];
  for (const argv of commands.map((words) => words.map((word) => word.replace('3f9c2a7b41de', id)))) {
    await runToEnd([...core.flags(), 'put', '/rollcall/services/web/web-1', web]);
    const { exitCode, stdout, stderr } = await runToEnd([...core.flags(), ...argv, '-w', 'json'], { stdin: 'a\na\n' });
    if (exitCode !== 0) failed.push(`${argv.join(' ')}: ${stderr}`);
    if (exitCode === 0 || stdout !== '') t.notThrows(() => JSON.parse(stdout), `${argv.join(' ')}: ${stdout}`);
  }
  t.true(failed.length < commands.length / 4, failed.join(''));
});

test('every refusal names a role, and that role is enough', async (t) => {
  t.timeout(240_000);
  const core = await filledCluster(t);
  const people = peopleOf(core);
  await people.byPassword('vera', 'viewer');
  await core.run('user', 'add', 'nobody:password');
  let refused = 0;
  for (const argv of commands) {
    const { stderr } = await people.runAs('nobody', ...argv);
    if (!/permission denied/.test(stderr)) continue;
    refused++;
    t.regex(stderr, /viewer|operator|deployer|editor|root/, argv.join(' '));
    if (/USER viewer"/.test(stderr) && !/^(apply|intention (allow|revoke|mode|remove))/.test(argv.join(' ')))
      t.notRegex((await people.runAs('vera', ...argv)).stderr, /permission denied/, argv.join(' '));
  }
  t.true(refused > 40, `${refused}`);
});
