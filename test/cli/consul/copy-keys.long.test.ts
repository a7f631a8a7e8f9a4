// `sync consul --copy-keys` between a real Consul and a core node.

import { createServer } from 'node:http';
import type { ExecutionContext } from 'ava';
import { dataKey, kvRecords, sessionKey } from '../../../registry/records/kv/kv-records.ts';
import { keysCopiedRecords } from '../../../registry/records/sync/consul-bridge.ts';
import { freePort } from '../../harness/free-ports.ts';
import { execute, memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { startBoth } from './both-registries.ts';

const test = withTools('consul');
const marker = keysCopiedRecords.key('consul.sync');

async function startAgent(t: ExecutionContext, endpoint: string): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--http-addr', address, '--advertise', '127.0.0.1', '--data-dir', memoryDirectory(t)];
  await startRollcall(t, ['agent', '--endpoints', endpoint, ...flags]);
  return `http://${address}`;
}

test("values, flags and odd names arrive, and Consul's own commands take them back", async (t) => {
  const { consul, endpoint, mode, rollcall } = await startBoth(t);
  const agent = await startAgent(t, endpoint);
  await consul.call('PUT', 'kv/bytes?flags=18446744073709551615', Buffer.of(0, 255, 10, 128));
  await consul.call('PUT', 'kv/folder/');
  const Value = btoa('rollcall-kv {"flags":"1","lockIndex":0}\nx');
  await consul.call('PUT', 'txn', [{ KV: { Verb: 'set', Key: 'größe ?#%\ufffd', Value } }]);
  for (let batch = 0; batch < 3; batch++) {
    const sets = Array.from({ length: 50 }, (_, at) => ({
      KV: { Verb: 'set', Key: `n/${batch}/${at}`, Value: 'eA==' },
    }));
    await consul.call('PUT', 'txn', sets);
  }
  const kv = (url: string, ...args: string[]) => execute('consul', ['kv', ...args], { env: { CONSUL_HTTP_ADDR: url } });

  t.deepEqual(await mode('--copy-keys'), {
    exitCode: 0,
    stdout: 'added 153 keys, replaced 0, deleted 0\nConsul and Rollcall have the same 153 keys\n',
    stderr: '',
  });
  t.is(keysCopiedRecords.parse(Buffer.from(await rollcall('get', marker, '--print-value-only')))?.keys, 153);
  t.regex((await mode('--copy-keys')).stdout, /^added 0 keys, replaced 0, deleted 0\n/);
  const { stdout: exported } = await kv(agent, 'export');
  t.regex(exported, /"flags": 18446744073709551615/);
  t.is(exported, (await kv(consul.url, 'export')).stdout);

  await consul.call('DELETE', 'kv/?recurse');
  t.is((await kv(consul.url, 'import', exported)).code, 0);
  t.is((await kv(consul.url, 'export')).stdout, exported);
});

test('a second run follows Consul, but loses nothing without --overwrite', async (t) => {
  const { consul, mode, rollcall } = await startBoth(t);
  const stored = () => rollcall('get', '--prefix', kvRecords.prefix, '--print-value-only');
  for (const key of ['a', 'b', 'c']) await consul.call('PUT', `kv/${key}`, `${key}1`);
  await mode('--copy-keys');

  await consul.call('PUT', 'kv/a', 'a2');
  t.regex((await mode('--copy-keys')).stdout, /replaced 1, deleted 0\n {2}replaced "a"\n.*same 3 keys/);

  await consul.call('DELETE', 'kv/b');
  t.regex((await mode('--copy-keys')).stderr, /"b" is only in Rollcall\nError: .*the last copy; --overwrite/);
  t.regex((await mode('--copy-keys', '--overwrite')).stdout, /deleted "b"/);

  await rollcall('put', dataKey('a'), 'newer');
  t.like(await mode('--copy-keys'), { exitCode: 1, stdout: '' });
  t.is(await stored(), 'newer\nc1');
  t.is((await mode('--copy-keys', '--overwrite')).exitCode, 0);

  await rollcall('del', dataKey('c'));
  t.regex((await mode('--copy-keys')).stderr, /"c" is only in Consul\nError: .*clients have written or deleted/);
  t.is(await stored(), 'a2');
});

test('a lock on either side stops the copy, unless its session has ended', async (t) => {
  const { consul, endpoint, mode, rollcall } = await startBoth(t);
  const agent = await startAgent(t, endpoint);
  const { ID } = (await consul.call('PUT', 'session/create', {})).json as { ID: string };
  await consul.call('PUT', `kv/job?acquire=${ID}`, 'x');
  const own = (await (await fetch(`${agent}/v1/session/create`, { method: 'PUT' })).json()) as { ID: string };
  await fetch(`${agent}/v1/kv/other?acquire=${own.ID}`, { method: 'PUT' });

  const { exitCode, stderr } = await mode('--copy-keys', '--overwrite');
  t.is(exitCode, 1);
  t.regex(
    stderr,
    /"job" in Consul, by session \S+ of node consul-server\n {2}"other" in Rollcall, by session \S+ of node/,
  );
  t.is(await rollcall('get', dataKey('job')), '');

  await consul.call('PUT', `kv/job?release=${ID}`, 'x');
  await rollcall('del', sessionKey(own.ID));
  t.is((await mode('--copy-keys', '--overwrite')).exitCode, 0);
  t.regex(await (await fetch(`${agent}/v1/kv/job`)).text(), /"LockIndex": ?1\b/);
});

test('only a token that is certain to read all keys is believed', async (t) => {
  const { consul, mode, rollcall, tokenFlags } = await startBoth(t, { acls: true });
  await consul.call('PUT', 'kv/secret/a', 'x');
  const version = 'agent_prefix "" { policy = "read" }\n';
  const all = 'key_prefix "" { policy = "read" }\n';
  const deny = 'key_prefix "secret/" { policy = "deny" }\n';
  await consul.call('PUT', 'acl/policy', { Name: 'deny', Rules: deny });
  const { json } = await consul.call('PUT', 'acl/token', {
    Policies: [{ Name: 'global-management' }, { Name: 'deny' }],
  });
  const restricted = ['--consul-token-file', consul.tokenFile((json as { SecretID: string }).SecretID)];
  const complaint = async (flags: readonly string[]) => (await mode('--copy-keys', ...flags)).stderr;
  const hidden = /may not read all keys/;

  t.regex(await complaint(['--consul-token-file=']), /needs a (valid )?token/);
  t.regex(await complaint(await tokenFlags(all)), /may not read Consul's version/);
  t.regex(await complaint(await tokenFlags(version + all + deny)), hidden);
  t.regex(await complaint(restricted), hidden);
  t.is(await rollcall('get', marker), '');

  t.is((await mode('--copy-keys', ...(await tokenFlags(version + all)))).exitCode, 0);
  t.regex((await mode('--copy-keys')).stdout, /the same 1 key\n/);
});

test('keys that cannot be stored are named, and the others are copied', async (t) => {
  const { consul, mode, rollcall } = await startBoth(t);
  t.regex((await mode('--copy-keys')).stdout, /the same 0 keys/);
  await consul.call('PUT', 'kv/bad%FF', 'x');
  await consul.call('PUT', 'kv/large', Buffer.alloc(512 * 1024));
  await consul.call('PUT', 'txn', [{ KV: { Verb: 'set', Key: '/small\u001b\ufffd', Value: 'eA==' } }]);

  const { exitCode, stderr } = await mode('--copy-keys', '--max-request-bytes=100000');
  t.is(exitCode, 1);
  t.regex(stderr, /"bad\ufffd": its name is not UTF-8.*\n {2}"large": it is larger.*\nError: 2 keys could not/);
  t.is(await rollcall('get', '--prefix', kvRecords.prefix, '--print-value-only'), 'x');
  t.is(await rollcall('get', dataKey('/small\u001b\ufffd'), '--print-value-only'), 'x');
  t.is(await rollcall('get', marker), '');
});

test('a write to Consul during the copy fails it, and the next run completes it', async (t) => {
  const { consul, mode, rollcall } = await startBoth(t);
  let writes = 0;
  const relay = createServer(async ({ url = '' }, response) => {
    if (url.includes('recurse')) await consul.call('PUT', 'kv/busy', String(++writes));
    const { status, text } = await consul.call('GET', url);
    response.writeHead(status).end(text);
  });
  const port = await freePort();
  await new Promise<void>((resolve) => relay.listen(port, '127.0.0.1', resolve));
  t.teardown(() => void relay.close());

  const { exitCode, stderr } = await mode('--copy-keys', `--consul-addr=127.0.0.1:${port}`);
  t.is(exitCode, 1);
  t.regex(stderr, /"busy"\nError: Consul's keys have changed during the copy/);
  t.is(await rollcall('get', marker), '');
  t.is((await mode('--copy-keys')).exitCode, 0);
});
