// The `acl` verbs that need only a core node.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { needText } from '../../../access/acl/rights.ts';
import { questionOf } from '../../../cli/acl/question.ts';
import { aclKey, denialRecords, tokenUseRecords } from '../../../registry/records/access/acl-records.ts';
import { holderRows, putRows, type Row, tokenRow } from '../../access/acl/records.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { startCoreNode } from '../core-node.ts';
import { runToEnd } from '../verb-run.ts';

async function start(t: ExecutionContext, rows: readonly Row[] = []) {
  const endpoint = await startCoreNode(t);
  await putRows(`http://${endpoint}`, rows);
  const acl = (...args: string[]) => runToEnd(['acl', ...args, '--endpoints', endpoint]);
  return { acl, json: async (...args: string[]) => JSON.parse((await acl(...args, '-w', 'json')).stdout) };
}

test('enable refuses to lock everybody out, until bootstrap has made a token', async (t) => {
  const { acl, json } = await start(t, [tokenRow('old', { policies: ['p'], expiresMs: 1 })]);
  const file = join(temporaryDirectory(t), 'token');

  t.regex((await acl('enable')).stderr, /^Error: no token has any rights/);
  t.like(await json('status'), { mode: 'off' });
  t.deepEqual(await json('enable', '--log-only'), { mode: 'log-only' });
  t.is((await acl('enable', '--force')).stdout, 'ACLs are enforced\n');
  t.is((await acl('disable')).stdout, 'ACLs are off\n');
  const [first, second] = await Promise.all([acl('bootstrap'), json('bootstrap')]);
  writeFileSync(file, first.stdout);

  const enabled = await acl('enable');
  t.is(enabled.exitCode, 0);
  t.regex(enabled.stderr, /^Warning: .* without --acl-default-token-file finds no service in DNS/);
  t.like(await json('status'), { mode: 'enforce', tokens: 4 });
  t.like(await json('explain', '--token-file', file, 'acl', 'write'), { isAllowed: true });
  t.false((await acl('tokens', '-w', 'json')).stdout.includes(second.secret));
});

test('create-token makes a token and its policy while ACLs are off, and changes no policy', async (t) => {
  const { acl, json } = await start(t);
  const create = (policy: string, ...more: string[]) => acl('create-token', '--policy', policy, ...more);
  const rules = ['--rules', 'service_prefix "" { policy = "read" }'];
  const file = join(temporaryDirectory(t), 'token');

  t.regex((await create('find')).stderr, /there is no policy find/);
  t.regex((await create('find', '--rules', 'service {')).stderr, /--rules: /);
  t.is((await create('find', ...rules)).exitCode, 0);
  t.is((await create('find', ...rules)).exitCode, 0);
  t.regex((await create('find', '--rules', 'acl = "write"')).stderr, /has other rules/);
  t.is((await create('builtin/global-read-only')).exitCode, 0);
  writeFileSync(file, (await create('find')).stdout);

  t.like(await json('explain', '--token-file', file, 'service', 'read', 'web'), { isAllowed: true });
  t.like(await json('explain', '--token-file', file, 'acl', 'write'), { isAllowed: false });
  writeFileSync(file, '<hidden>\n');
  t.regex((await acl('explain', '--token-file', file, 'acl', 'write')).stderr, /<hidden> is a placeholder/);
});

test('status, tokens and explain show what is stored, as text', async (t) => {
  const denial = { token: 'odd', need: "'acl:read'", via: 'DNS', wasEnforced: false, count: 3 };
  const { acl, json } = await start(t, [
    ...holderRows('shop', 'write key shop/*'),
    tokenRow('odd', { id: 'odd', description: 'a\nb\u001b[2J', policies: ['shop', 'broken'] }),
    tokenRow('old', { id: 'old', policies: ['shop'], expiresMs: 1 }),
    [aclKey('policies', 'broken'), '{'],
    [tokenUseRecords.key('shop'), '2026-03-01'],
    [`${denialRecords.prefix}host-a~dns`, JSON.stringify([{ ...denial, lastMs: 1000 }])],
    [`${denialRecords.prefix}host-b~agent`, JSON.stringify([{ ...denial, lastMs: 2000 }])],
  ]);
  const explain = (accessor: string, key = 'shop/x') => acl('explain', '--accessor', accessor, 'key', 'write', key);

  const status = (await acl('status')).stdout;
  t.regex(status, /^unreadable.*policies\/broken$/m);
  t.regex(status, /host-b +logged +3 +odd +a\\nb\\u001b\[2J +'acl:read' +DNS\n.*host-a/);
  const tokens = (await acl('tokens')).stdout;
  t.regex(tokens, /^shop +- +policy:shop +- +2026-03-01$/m);
  t.regex(tokens, /^old .* expired +-$/m);
  t.like(await json('status'), { unreadable: [aclKey('policies', 'broken')], denials: [{ node: 'host-b', count: 3 }] });
  t.deepEqual(await explain('shop'), {
    exitCode: 0,
    stdout: `allowed: 'key:write' on "shop/x" for token shop\n  policy "shop": key_prefix "shop/" { policy = "write" }\n`,
    stderr: '',
  });
  t.regex((await explain('shop', 'x')).stdout, /no rule applies in datacenter dc1\n {2}ACLs are off, so hosts still/);
  t.regex((await explain('odd')).stdout, /^denied.*\n.*broken cannot be read/);
  t.regex((await explain('old')).stdout, /^denied.*\n.*has expired/);
  const mistaken = await explain('a-secret');
  t.is(mistaken.exitCode, 1);
  t.false(mistaken.stdout.includes('a-secret'));
});

test('a question is a need or a request, in one argument or several', (t) => {
  const needOf = (...args: string[]): string => needText(questionOf(args).need);

  t.is(needOf('key write a b'), `'key:write' on "a b"`);
  t.is(needOf('operator read'), "'operator:read'");
  t.is(needOf('GET /v1/kv/a?keys'), `'key:read' on all below "a"`);
  t.is(needOf('get', '/v1/health/service/web?passing'), `'service:read' on "web"`);
  for (const wrong of ['', 'key write', 'acl read x', 'keys read a', 'GET /v1/kv/%ff', 'PUT /v1/session/create']) {
    t.like(
      t.throws(() => questionOf([wrong])),
      { exitCode: 2 },
    );
  }
});
