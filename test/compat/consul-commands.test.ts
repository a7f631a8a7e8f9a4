// Commands that people type while the agent takes the place of Consul's: `consul` itself, and
// OpenTofu, which keeps its state in keys. Both hold locks through a restart of the agent.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConsulAgent, startConsulAgent } from '../harness/consul-agent.ts';
import { eventually } from '../harness/eventually.ts';
import { execute, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

/** Runs `consul`, and returns what it prints, with its exit code if it fails. */
function consulWith({ address }: ConsulAgent) {
  return async (...args: readonly string[]): Promise<string> => {
    const { code, stderr, stdout } = await execute('consul', args, { env: { CONSUL_HTTP_ADDR: address } });
    return (code === 0 ? stdout : `${code}: ${stdout}${stderr}`).trim();
  };
}

/** A shell command that runs until the file `end` exists, and creates the file `begun`. */
function untilTold(directory: string) {
  const begun = join(directory, 'begun');
  const end = join(directory, 'end');
  return {
    command: `touch ${begun}; while [ ! -e ${end} ]; do sleep 0.1; done; echo finished`,
    hasBegun: () => existsSync(begun),
    finish: () => writeFileSync(end, ''),
  };
}

withTools('consul')('the consul command registers services, keeps keys, and says what is not there', async (t) => {
  const agent = await startConsulAgent(t);
  const consul = consulWith(agent);
  await consul('services', 'register', '-name=web', '-port=80', '-tag=a');
  await eventually('the service', async () => /^web +a$/.test(await consul('catalog', 'services', '-tags')));
  t.regex(await consul('members'), /alive/);
  t.is(
    await consul('maint', '-enable', '-service=web', '-reason=disk'),
    'Service maintenance is now enabled for "web"',
  );
  t.regex(await consul('maint'), /disk/);
  t.is(await consul('kv', 'put', '-flags=42', 'shop/colour', 'green'), 'Success! Data written to: shop/colour');
  const exported = await consul('kv', 'export', 'shop');
  await consul('kv', 'delete', '-recurse', 'shop');
  t.is(await consul('kv', 'import', exported), 'Imported: shop/colour');
  t.is(await consul('kv', 'get', '-recurse', 'shop'), 'shop/colour:green');
  t.regex(await consul('watch', '-type=service', '-service=web'), /"Service": "web"/);
  t.regex(await consul('snapshot', 'save', join(temporaryDirectory(t), 'a')), /^1: .*use "rollcall snapshot save"/s);
  t.regex(await consul('operator', 'raft', 'list-peers'), / leader +true /);
  t.regex(await consul('acl', 'token', 'list'), /^1: .*ACL support disabled/s);
});

withTools('consul')('a command under consul lock goes on while the agent restarts', async (t) => {
  const agent = await startConsulAgent(t);
  const work = untilTold(temporaryDirectory(t));
  const argv = ['consul', 'lock', '-monitor-retry=10', 'backup', work.command];
  const holder = spawnProgram(t, argv, { CONSUL_HTTP_ADDR: agent.address });
  t.teardown(work.finish);
  await eventually('the lock', work.hasBegun);
  await agent.restart();
  t.regex(await consulWith(agent)('lock', '-try=1s', 'backup', 'true'), /^1: .*timeout during lock acquisition/);
  work.finish();
  t.deepEqual(await holder.ended, { code: 0, signal: null }, holder.output());
  t.is(holder.output(), 'finished\n');
});

withTools('tofu')('OpenTofu keeps its state in keys, and locks it', async (t) => {
  const agent = await startConsulAgent(t);
  const directory = temporaryDirectory(t);
  const work = untilTold(directory);
  writeFileSync(
    join(directory, 'main.tf'),
    `
terraform {
  backend "consul" {
    address = "${agent.address}"
    scheme  = "http"
    path    = "shop/state"
  }
}
resource "terraform_data" "work" {
  input = "done"
  provisioner "local-exec" { command = ${JSON.stringify(work.command)} }
}
output "work" { value = terraform_data.work.output }
`,
  );
  const argv = (...args: readonly string[]) => [`-chdir=${directory}`, ...args];
  const tofu = (...args: readonly string[]) => execute('tofu', argv(...args));
  t.regex((await tofu('init', '-no-color')).stdout, /successfully initialized/);
  const first = spawnProgram(t, ['tofu', ...argv('apply', '-auto-approve', '-no-color')]);
  t.teardown(work.finish);
  await eventually('the first apply', work.hasBegun);
  t.regex((await tofu('apply', '-auto-approve', '-no-color')).stderr, /Error acquiring the state lock/);
  await agent.restart();
  work.finish();
  t.deepEqual(await first.ended, { code: 0, signal: null }, first.output());
  t.is((await tofu('output', '-raw', 'work')).stdout, 'done');
});
