// What an online restore says and refuses before its first write.

import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { offlineWarning } from '../../../cli/restore/acl-mode.ts';
import { decide, restoredValue, savedState } from '../../../cli/restore/key-rules.ts';
import { aclVersionRecord } from '../../../registry/records/access/acl-records.ts';
import { readStoredValue, storedValue } from '../../../registry/records/kv/kv-entry.ts';
import { kvRecords } from '../../../registry/records/kv/kv-records.ts';
import { holderRows, modeRow } from '../../access/acl/records.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { runToEnd } from '../verb-run.ts';
import { BackedUpCluster, numberedKeys } from './backed-up-cluster.ts';

test('a dry run lists every change and makes none; a real run lists the first deletions', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  await cluster.put({ 'gone\x1b\xff': '1', other: '1' });
  await cluster.save();
  await cluster.deleteTree('gone');
  await cluster.put({ other: '2', ...numberedKeys('new/', 25) });
  const revision = await cluster.revision();

  const dry = await cluster.restore('--dry-run');

  t.is(await cluster.revision(), revision);
  t.regex(dry.stdout, /^create "gone\\x1b\\xff"\nreplace "other"\n(delete "new\/\d+"\n){25}Keys to create: 1, .*\n$/);
  t.regex(
    (await cluster.restore('--yes')).stdout,
    /^(delete "new\/\d+"\n){20}and 5 more to delete; --dry-run lists all\n/,
  );
  t.regex((await cluster.restore('--prefix=new/')).stderr, /^Warning: .* has no keys to restore with this prefix/);
  const mistaken = await cluster.restore('--prefix=config/');
  t.is(mistaken.exitCode, 1);
  t.regex(mistaken.stderr, /nothing below "config\/" can be restored; .* give "\/rollcall-kv\/data\/config\/"/);
});

test('at a terminal, only a yes or --yes deletes keys', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  await cluster.put({ old: '1' });
  await cluster.save();
  await cluster.put({ new: '1' });
  const verb = await cluster.restoreUntilAsked();
  t.regex(verb.stdout, /^delete "new"\n/);

  verb.input.end('\n');

  t.is((await verb.done).exitCode, 1);
  t.deepEqual(await cluster.keys(), { new: '1', old: '1' });
  t.is((await cluster.restoreAtTerminal('--yes').done).exitCode, 0);
  t.deepEqual(await cluster.keys(), { old: '1' });
});

test('without a terminal, a restore needs --yes to delete a key or to replace routing, but not to repair keys', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const policy = '/rollcall/routing/policies/web';
  await cluster.put({ 'shop/a': '1', 'shop/b': '1', [policy]: '{}' });
  await cluster.save();
  await cluster.deleteTree('shop/b');
  await cluster.put({ 'shop/a': '2', 'new/a': '1', [policy]: '{"preferZone":true}' });
  const before = await cluster.keys();

  const [deleting, routing] = [await cluster.restore('--prefix=new/'), await cluster.restore('--prefix=/rollcall/')];

  t.regex(deleting.stderr, /would delete keys, so it needs --yes; nothing was changed/);
  t.regex(routing.stderr, /would replace settings of routing, so it needs --yes/);
  t.deepEqual([deleting.exitCode, routing.exitCode, await cluster.keys()], [1, 1, before]);
  t.is((await cluster.restore('--prefix=shop/')).exitCode, 0);
  t.deepEqual(await cluster.keys('shop/'), { 'shop/a': '1', 'shop/b': '1' });
});

test('aliases and splits stay as they are where the backup would take a name from its instances', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const [aliases, rules] = ['/rollcall/routing/aliases/', '/rollcall/routing/rules/'];
  const to = (service) => JSON.stringify({ service });
  const only = (tag, other) =>
    JSON.stringify({
      split: [
        { tag, percent: 100 },
        { tag: other, percent: 0 },
      ],
    });
  const common = { [`${rules}*`]: only('v1', 'v2') };
  await cluster.put({
    [`${aliases}hiding`]: to('cart'),
    [`${aliases}astray`]: to('gone'),
    [`${aliases}lost`]: to('cart'),
    ...common,
  });
  await cluster.save();
  await cluster.deleteTree(aliases);
  const instance = (tag) => JSON.stringify({ address: '127.0.0.1', port: 80, tags: [tag] });
  const kept = {
    [`${aliases}basket`]: to('cart'),
    [`${aliases}astray`]: to('cart'),
    [`${rules}cart`]: only('v2', 'v1'),
  };
  await cluster.put({ ...kept, [`${aliases}unused`]: to('gone') });
  await cluster.put({ '/rollcall/services/cart/a': instance('v2'), '/rollcall/services/hiding/a': instance('v1') });

  const { exitCode, stderr } = await cluster.restore('--yes');

  t.is(exitCode, 0);
  t.deepEqual(await cluster.keys('/rollcall/routing/'), { ...kept, ...common, [`${aliases}lost`]: to('cart') });
  t.regex(stderr, /the alias basket is left as it is, because basket has no instance, but cart has/);
  t.is(stderr.match(/^Warning: /gm)?.length, 4);
});

test('a damaged file, and keys of a newer format on either side, change nothing', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const refuses = async (pattern: RegExp): Promise<void> => {
    const revision = await cluster.revision();
    const { exitCode, stderr } = await cluster.restore();
    t.regex(stderr, pattern);
    t.deepEqual([exitCode, await cluster.revision()], [1, revision]);
  };
  await refuses(/no such file/);
  await cluster.put({ key: 'saved' });
  await cluster.save();
  await cluster.deleteTree('');
  const whole = readFileSync(cluster.file);

  writeFileSync(cluster.file, whole.subarray(0, -4096 - 32));
  await refuses(/has no hash/);
  writeFileSync(cluster.file, Buffer.from(whole).fill('x', whole.indexOf('saved'), whole.indexOf('saved') + 1));
  await refuses(/is damaged: expected sha256/);
  writeFileSync(cluster.file, whole);
  await cluster.put({ '/rollcall/registry/format': '2', other: '1' });
  await refuses(/the keys in the cluster have format 2/);
  await cluster.save();
  await cluster.deleteTree('');
  await refuses(/backup.db have a newer format/);
});

test('flags of the other kind of restore, and a prefix that is never restored, are refused', async (t) => {
  const cases = [
    [['--online', '--data-dir=d'], '--data-dir cannot be used with --online'],
    [['--online', '--skip-hash-check'], '--skip-hash-check cannot be used with --online'],
    [['--prefix='], '--prefix requires --online'],
    [['--dry-run'], '--dry-run requires --online'],
    [['--online', '--prefix=/rollcall-join/tokens/'], 'describe the running cluster, and are never restored'],
  ] as const;
  for (const [flags, message] of cases) {
    const { exitCode, stderr } = await runToEnd(['snapshot', 'restore', 'absent.db', ...flags]);
    t.is(exitCode, 128);
    t.true(stderr.includes(message), stderr);
  }
});

test('ACLs come back only with their own prefix, and a mode that the cluster has stays', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const [old, newer] = [Object.fromEntries(holderRows('old')), Object.fromEntries(holderRows('newer'))];
  const enforced = Object.fromEntries([modeRow('enforce')]);
  await cluster.put({ ...old, ...Object.fromEntries([modeRow('off')]), other: '1' });
  await cluster.save();
  await cluster.deleteTree('');
  await cluster.put({ ...newer, ...enforced });

  for (const prefix of ['', '/rollcall/', '/rollcall/acl']) {
    t.regex((await cluster.restore(`--prefix=${prefix}`)).stderr, /the ACLs of the backup are left out/);
    t.deepEqual(await cluster.keys(), { ...newer, ...enforced, other: '1' });
  }
  t.is((await cluster.restore('--prefix=other')).stderr, '');
  t.regex((await cluster.restore('--prefix=/rollcall/acl/mode')).stderr, /never restored/);

  t.regex((await cluster.restore('--prefix=/rollcall/acl/', '--yes')).stderr, /brings back tokens/);
  t.deepEqual(await cluster.keys(), { ...old, ...enforced, [aclVersionRecord.key()]: 'enforce', other: '1' });
});

test('an offline restore says what becomes of the ACLs', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const warningWith = async (keys: Record<string, string>) => {
    await cluster.put(keys);
    await cluster.save();
    return (await offlineWarning(cluster.file)) ?? '';
  };
  t.is(await warningWith({ other: '1' }), '');
  t.regex(await warningWith({ '/rollcall/nodes/a': '10.0.0.1' }), /from before ACLs were enabled/);
  t.regex(await warningWith(Object.fromEntries([modeRow('off')])), /ACLs are off; all hosts will follow/);
});

test('a missing mode comes back with the records, unless hosts enforce a stricter one', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const [records, logged] = [Object.fromEntries(holderRows('old')), Object.fromEntries([modeRow('log-only')])];
  await cluster.put({ ...records, ...logged });
  await cluster.save();
  const lose = () => cluster.deleteTree('/rollcall/acl/');

  await lose();
  t.regex((await cluster.restore('--prefix=/rollcall/acl/')).stderr, /has no mode of the ACLs.*rollcall acl enable/);
  t.deepEqual(
    await cluster.keys(),
    { ...records, [aclVersionRecord.key()]: 'log-only' },
    'no host tells what it enforces',
  );

  await lose();
  const host = { '/rollcall/nodes/a': JSON.stringify({ address: '10.0.0.1', acls: { mode: 'log-only' } }) };
  await cluster.put(host, await cluster.lease());
  t.regex((await cluster.restore()).stderr, /has no mode of the ACLs.*repeat this command with --prefix/);
  t.deepEqual(await cluster.keys(), { ...host, [aclVersionRecord.key()]: 'log-only' });
  t.regex((await cluster.restore('--prefix=/rollcall/acl/')).stdout, /^Mode of the ACLs to bring back: log-only$/m);
  t.deepEqual(await cluster.keys(), { ...host, ...records, ...logged, [aclVersionRecord.key()]: 'log-only' });

  await lose();
  await cluster.put({ [aclVersionRecord.key()]: 'enforce' });
  t.regex((await cluster.restore('--prefix=/rollcall/acl/')).stderr, /has no mode of the ACLs.*rollcall acl enable/);
  t.deepEqual(await cluster.keys(), { ...host, ...records, [aclVersionRecord.key()]: 'enforce' });
});

test('a user who cannot see the notes of locks restores an overwritten key so that agents put its lock back', (t) => {
  const key = `${kvRecords.prefix}shop/leader`;
  const value = storedValue({ value: Buffer.from('saved'), flags: 0n, lockIndex: 3, holder: undefined });
  const current = { value: Buffer.from('careless'), lease: 0n, modRevision: 9 };
  const outcomeIf = (isNoted) => {
    const decision = decide(key, { saved: savedState(key, { ...current, value }), current, isNoted });
    return decision.action === 'replace' ? readStoredValue(restoredValue(decision, value)).lockIndex : decision.action;
  };
  t.deepEqual([true, false, undefined].map(outcomeIf), ['inUse', 3, 0]);
});
