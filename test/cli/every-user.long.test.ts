// Commands that only read, run by a user who cannot read the settings or the certificate of the machine.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import test from 'ava';
import { holderRows, modeRow } from '../access/acl/records.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { memoryDirectory } from '../harness/rollcall.ts';
import { runToEnd, type VerbOptions } from './verb-run.ts';

function closedFile(): never {
  throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
}

test('every user gets the output of root through the agent, and under ACLs what the token may see', async (t) => {
  const [[core], [far]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  const host = await (await hostNode(t, 'host-a')).start(await core.token());
  await core.hasJournal();
  for (const name of ['web', 'db']) await host.register(name);
  await core.hasInstances('db/host-a', 'web/host-a');
  await far.run('put', '/rollcall/services/web/far~web~x', '127.0.0.2:80');
  await core.run('datacenter', 'add', 'dc2', await far.token('--reader'));
  await core.run('service', 'policy', 'set', 'web', '--failover=dc2');
  await eventually('the history', async () => (await core.run('service', 'history')).includes('db/db'));
  const asUser = (line: string, options: VerbOptions = {}) =>
    runToEnd(line.split(' '), { hostSettings: closedFile, agent: host.endpoint, ...options });

  const lines = ['service list', 'service show db', 'service resolve web --datacenter=dc2', 'service wait db'];
  for (const line of [...lines, 'service history db', 'node list', 'explain', 'explain web'].flatMap((it) => [
    it,
    `${it} -w json`,
  ])) {
    const ageless = (text: string): string => text.replace(/\(\w+ ago\)/g, '');
    const [user, root] = await Promise.all([asUser(line), core.run(...line.split(' '))]);
    t.deepEqual([user.exitCode, ageless(user.stdout)], [0, ageless(root)], `${line}: ${user.stderr}`);
  }
  t.regex((await asUser('service resolve wbe')).stderr, /^Error: service "wbe" has no available instance.*web/);

  const variables = `ROLLCALL_ENDPOINTS=https://${core.endpoint}\nROLLCALL_CACERT=${core.directory}/tls/ca.pem\n`;
  t.is((await asUser('service resolve db', { hostSettings: () => variables })).stdout, '127.0.0.1:80\n');

  const rows = [...holderRows('web', 'read service web', 'read node *'), modeRow('enforce')];
  for (const [key, value] of rows) await core.run('put', key, value);
  const anonymous = await eventually('the ACLs', async () => {
    const result = await asUser('service list -w json');
    return result.stdout === '[]\n' && result;
  });
  t.regex(anonymous.stderr, /^Note: ACLs are enforced.*set CONSUL_HTTP_TOKEN/);
  const file = join(memoryDirectory(t), 'token');
  writeFileSync(file, 'web\n');
  for (const line of ['service list', 'service history', 'explain web']) {
    const { stderr, stdout } = await asUser(line, { env: { CONSUL_HTTP_TOKEN_FILE: file } });
    t.regex(stdout, /web/);
    t.notRegex(stdout, /\bdb\b/);
    t.regex(stderr, /that your token may read/);
  }
  const unknown = await asUser('node list', { env: { CONSUL_HTTP_TOKEN: 'wrong' } });
  t.regex(unknown.stderr, /ACL not found; give a token/);

  for (const query of ['range', 'range?key=2', 'range?key=2f&limit=-1', 'lease?id=x'])
    t.is((await fetch(`http://${host.endpoint}/v1/rollcall/registry/${query}`)).status, 400, query);
});

test('a user without credentials learns that the agent is a stranger, or does not run', async (t) => {
  const [port, unused] = await freePorts(2);
  const old = createServer((_, response) => response.writeHead(404).end('no such path')).listen(port, '127.0.0.1');
  t.teardown(() => old.close());
  const hostSettings = () => `ROLLCALL_JOIN=x\nROLLCALL_ENDPOINTS=http://127.0.0.1:${unused}\n`;
  const errorWith = async (agent: string) =>
    (await runToEnd(['node', 'list'], { hostSettings, agent, env: { ETCDCTL_COMMAND_TIMEOUT: '3s' } })).stderr;
  const [foreign, absent] = await Promise.all([port, unused].map((it) => errorWith(`127.0.0.1:${it}`)));
  t.regex(foreign!, /the agent at \S+ is not one of Rollcall/);
  t.regex(absent!, /the agent at \S+ does not answer/);
});
