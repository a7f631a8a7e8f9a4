// Data of a newer format is refused with a clear message, and stays as it is.

import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { dataFormat } from '../../common/runtime/disk/data-format.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { memoryDirectory, rollcallBin } from '../harness/rollcall.ts';
import { base64, Installation } from './installation.ts';

const formatKey = '/rollcall/registry/format';
const newerKeys = /the keys in the cluster have format 2 \(\/rollcall\/registry\/format\), but rollcall \S+ knows only/;

function installation(t: ExecutionContext): Promise<Installation> {
  return Installation.at(t, { bin: rollcallBin, directory: memoryDirectory(t) });
}

/** The name, time and content of everything in a directory. */
function contents(directory: string): readonly string[] {
  return ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
    const stats = statSync(join(directory, name));
    return `${name} ${stats.mtimeMs} ${stats.isFile() ? readFileSync(join(directory, name), 'base64') : ''}`;
  });
}

for (const role of ['server', 'agent', 'dns', 'proxy'] as const) {
  test(`${role} marks its data directory, and does not touch one of a newer format`, async (t) => {
    const at = await installation(t);
    const directory = join(at.directory, role);
    const flags = role === 'dns' || role === 'proxy' ? [`--data-dir=${directory}`] : [];
    if (role !== 'server') await at.start('server');
    await (await at.start(role, ...flags)).end('SIGTERM');
    const marker = join(directory, role === 'server' ? 'member/format' : 'format');
    t.is(readFileSync(marker, 'utf8'), `${dataFormat}\n`);
    writeFileSync(marker, `${dataFormat + 1}\n`);
    const before = contents(directory);
    const refused = at.spawn(role, ...flags);
    t.is((await refused.ended).code, 1);
    t.regex(refused.stderr, /has data format 3, but rollcall \S+ knows only formats up to 2\. Nothing was changed/);
    t.deepEqual(contents(directory), before);
  });
}

test('a marker without a number stops a core node, but not an agent', async (t) => {
  const at = await installation(t);
  for (const folder of ['server/member', 'agent']) {
    mkdirSync(join(at.directory, folder), { recursive: true });
    writeFileSync(join(at.directory, folder, 'format'), '\0\0');
  }
  const server = at.spawn('server');
  t.is((await server.ended).code, 1);
  t.regex(server.stderr, /member\/format must have the number of a format/);
  const agent = at.spawn('agent');
  await agent.waitFor('ready');
  t.is(readFileSync(join(at.directory, 'agent/format'), 'utf8'), `${dataFormat}\n`);
});

test('a saved copy of a newer format is not replaced', async (t) => {
  const at = await installation(t);
  const path = join(at.directory, 'registry.gz');
  const newer = gzipSync('{"format":3}\nanything\n');
  writeFileSync(path, newer);
  await at.start('server');
  const dns = await at.start('dns', `--data-dir=${at.directory}`);
  await dns.end('SIGTERM');
  t.regex(dns.stderr, /has format 3/);
  t.deepEqual(readFileSync(path), newer);
});

test('no role or command changes keys of a newer format, and all go on when the format is known', async (t) => {
  const at = await installation(t);
  await at.start('server');
  await at.put('/rollcall/services/web/web-1', '127.0.0.1:8080');
  const revision = await at.put(formatKey, '2');
  const roles = [at.spawn('agent'), at.spawn('dns'), at.spawn('proxy', `--http-listen=${at.address('services')}`)];
  for (const role of roles) await eventually('the message', () => newerKeys.test(role.stderr));
  await roles[0]!.waitFor('ready');
  await at.agent('PUT /v1/agent/service/register', { Name: 'api', Port: 80 });
  t.regex((await at.request('agent', 'PUT /v1/kv/a', '1')).text, newerKeys);
  for (const command of ['service list', 'service deregister web web-1', 'service drain web web-1', 'doctor']) {
    const { code, stdout, stderr } = await at.cli(...command.split(' '));
    t.not(code, 0, command);
    t.regex(stdout + stderr, newerKeys, command);
  }
  t.like(await at.v3('kv/range', { key: base64(formatKey) }), { header: { revision } });

  t.like(await at.cli('del', formatKey), { code: 0 });
  await eventually('the agent registers', async () => (await at.rows('/rollcall/services/api/')).length === 1);
});

test('a DNS responder keeps its last answers when the format of the keys is raised', async (t) => {
  const at = await installation(t);
  await at.start('server');
  await at.put('/rollcall/services/web/web-1', '127.0.0.1:8080');
  const dns = await at.start('dns');
  const resolver = dnsClient(at.address('dns').split(':')[1]!);
  const addresses = () => resolver.resolve4('web.service.rollcall.internal');
  await eventually('the first answer', async () => (await addresses()).length === 1);
  const put = (key: string, value: string) => ({ request_put: { key: base64(key), value: base64(value) } });
  await at.v3('kv/txn', { success: [put('/rollcall/services/web/web-1', 'a newer form'), put(formatKey, '2')] });
  await eventually('the message', () => newerKeys.test(dns.stderr));
  t.deepEqual(await addresses(), ['127.0.0.1']);
});
