// `acl import` from a real Consul into a core node, and a host that enforces the result.

import type { ExecutionContext } from 'ava';
import { managementPolicy } from '../../../access/acl/acl-records.ts';
import { anonymousAccessor } from '../../../common/consul/consul-api.ts';
import { policyRow, putRows, tokenRow } from '../../access/acl/records.ts';
import { freePort } from '../../harness/free-ports.ts';
import { memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { startBoth } from '../consul/both-registries.ts';
import { runToEnd } from '../verb-run.ts';

const test = withTools('consul');
const shopRules = 'key_prefix "shop/" { policy = "write" }\nkey_prefix "shop/secret/" { policy = "deny" }';

async function start(t: ExecutionContext) {
  const both = await startBoth(t, { acls: true });
  const { consul, endpoint } = both;
  const acl = (...args: string[]) => runToEnd(['acl', ...args, '--endpoints', endpoint]);
  return {
    ...both,
    acl,
    importWith: (secret = consul.rootToken) =>
      acl('import', '--consul-addr', consul.url, '--consul-token-file', consul.tokenFile(secret)),
    async put(path: string, body: object) {
      const { json, status, text } = await consul.call('PUT', `acl/${path}`, body);
      t.is(status, 200, text);
      // Only these, so that a policy or role can serve as a link to itself.
      const { AccessorID, ID, SecretID } = json as Record<'ID' | 'AccessorID' | 'SecretID', string>;
      return { AccessorID, ID, SecretID };
    },
    stored: () => both.rollcall('get', '--prefix', '/rollcall/acl/'),
    revision: async (): Promise<number> => JSON.parse(await both.rollcall('get', 'x', '-w', 'json')).header.revision,
  };
}

test('a token keeps its secret and its rights, at a host and in acl explain', async (t) => {
  const { acl, consul, endpoint, importWith, put, stored } = await start(t);
  const shop = await put('policy', { Name: 'shop', Rules: shopRules });
  const far = await put('policy', { Name: 'far', Rules: 'key_prefix "" { policy = "write" }', Datacenters: ['dc9'] });
  const open = await put('policy', { Name: 'open', Rules: 'key "open" { policy = "read" }' });
  const role = await put('role', { Name: 'web', Policies: [shop, far], ServiceIdentities: [{ ServiceName: 'web' }] });
  const token = await put('token', { Description: 'shop', Roles: [role], Local: true, ExpirationTTL: '1h' });
  await put(`token/${anonymousAccessor}`, { Policies: [open] });
  const management = (await consul.call('GET', `acl/policy/${managementPolicy.id}`)).json as object;
  await put(`policy/${managementPolicy.id}`, { ...management, Name: 'root' });

  const result = await importWith();

  t.like(result, { exitCode: 0, stderr: '' });
  t.regex(result.stdout, /^roles: 1 added, .*\ntokens: 2 added, 1 changed, 0 removed, 0 unchanged\n$/m);
  const values = await stored();
  t.false([token.SecretID, consul.rootToken].some((secret) => values.includes(secret)));
  t.regex(values, /"isLocal":true,"createdMs":\d{13},"expiresMs":\d{13}/);
  t.regex((await acl('tokens')).stdout, /policy:root/);
  t.is((await acl('enable')).exitCode, 0);
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--http-addr', address, '--advertise', '127.0.0.1', '--data-dir', memoryDirectory(t)];
  await startRollcall(t, ['agent', '--endpoints', endpoint, ...flags]);
  const requests = [
    ['PUT', '/v1/kv/shop/x', token.SecretID, true],
    ['GET', '/v1/kv/shop/secret%2Fa', token.SecretID, false],
    ['PUT', '/v1/kv/other', token.SecretID, false],
    ['DELETE', '/v1/kv/shop/', token.SecretID, true],
    ['DELETE', '/v1/kv/shop/?recurse', token.SecretID, false],
    ['GET', '/v1/kv/open', '', true],
    ['PUT', '/v1/kv/open', '', false],
  ] as const;
  for (const [method, path, secret, isAllowed] of requests) {
    const atHost = await fetch(`http://${address}${path}`, { method, headers: { 'x-consul-token': secret } });
    const atConsul = await consul.call(method, path, undefined, secret);
    const explained = await acl('explain', method, path, ...(secret ? ['--token-file', consul.tokenFile(secret)] : []));
    const outcomes = [atHost.status !== 403, atConsul.status !== 403, explained.exitCode === 0];
    t.deepEqual(outcomes, [isAllowed, isAllowed, isAllowed], `${method} ${path}`);
  }
  t.is(
    (await acl('explain', '--accessor', token.AccessorID, 'key', 'read', 'shop/secret/a')).stdout,
    `denied: 'key:read' on "shop/secret/a" for token ${token.AccessorID} ("shop")\n` +
      '  policy "shop" of role "web", line 2: key_prefix "shop/secret/" { policy = "deny" }\n',
  );
});

test('a second run follows Consul, and writes nothing if nothing has changed or the read has failed', async (t) => {
  const { acl, consul, importWith, put, revision } = await start(t);
  const [shop, old] = [await put('policy', { Name: 'shop', Rules: shopRules }), await put('policy', { Name: 'old' })];
  const tokens = await Promise.all(Array.from({ length: 70 }, () => put('token', { Policies: [shop] })));
  const reader = await consul.tokenWith('acl = "read"');
  await acl('bootstrap');
  await importWith();
  const before = await revision();

  t.regex((await importWith()).stdout, /tokens: 0 added, 0 changed, 0 removed, 73 unchanged/);
  await consul.call('DELETE', `acl/token/${tokens[0]!.AccessorID}`);
  await consul.call('DELETE', `acl/policy/${old.ID}`);
  await put(`policy/${shop.ID}`, { Name: 'shop', Rules: '' });
  for (const secret of [reader, tokens[1]!.SecretID]) {
    const { exitCode, stderr } = await importWith(secret);
    t.is(exitCode, 1);
    t.regex(stderr, /it needs acl = "write"/);
  }
  t.is(await revision(), before);

  const { stdout } = await importWith();
  t.regex(
    stdout,
    /^policies: 0 added, 1 changed, 1 removed.*\n.*\ntokens: 0 added, 0 changed, 1 removed, 72 unchanged/,
  );
  t.regex((await acl('status')).stdout, /tokens: 73\n/);
});

test('it names what it cannot take over, and removes the tokens that would gain a right', async (t) => {
  const { acl, consul, endpoint, importWith, put } = await start(t);
  const all = await put('policy', { Name: 'all', Rules: 'key_prefix "" { policy = "write" }' });
  const limit = await put('policy', { Name: 'limit', Rules: 'key "a" { policy = "deny" }' });
  const role = await put('role', { Name: 'limited', Policies: [limit] });
  const token = await put('token', { Description: 'shop\u001b[2J', Policies: [all], Roles: [role] });
  t.is((await importWith()).exitCode, 0);
  await put(`policy/${limit.ID}`, {
    Name: 'limit',
    Rules: 'key "a" { policy = "deny" }\nkeys "b" { policy = "deny" }',
  });
  await put('policy', { Name: 'ours' });
  const twin = await put('token', {});
  await putRows(`http://${endpoint}`, [policyRow('ours'), tokenRow(twin.SecretID)]);
  const legacy = await consul.call('PUT', 'acl/create', { Name: 'old', Type: 'client', Rules: 'operator = "read"' });

  const { exitCode, stderr } = await importWith();

  t.is(exitCode, 1);
  t.regex(stderr, /policy "limit": line 2: unknown kind of rule/);
  t.regex(stderr, /policy "ours": the cluster has another with this name/);
  t.regex(stderr, /role "limited": its policy "limit" was not taken over/);
  t.regex(stderr, /\("shop\\u001b\[2J"\): its role "limited" was not taken over/);
  t.regex(stderr, new RegExp(`token ${twin.AccessorID}: token \\S+ has the same secret`));
  // Consul 1.11 and newer cannot create one.
  t.is(stderr.includes('("old"): is a legacy token'), legacy.status === 200);
  t.false(stderr.includes(twin.SecretID));
  t.regex((await acl('explain', '--accessor', token.AccessorID, 'key write a')).stdout, /^denied.*\n.*no such token/);
});
