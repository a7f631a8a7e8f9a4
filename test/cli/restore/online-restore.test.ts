// `snapshot restore --online` on our server and on etcd, each with its own backup.

import { etcdEndpoint, rollcallEndpoint } from '../../harness/endpoints.ts';
import { testUnless, withEtcd } from '../../harness/tools.ts';
import { BackedUpCluster, numberedKeys } from './backed-up-cluster.ts';

const servers = [
  { name: 'rollcall', declare: testUnless(undefined).serial, start: rollcallEndpoint },
  { name: 'etcd', declare: withEtcd.serial, start: etcdEndpoint },
] as const;

for (const { name, declare, start } of servers) {
  declare(`${name}: a deleted tree comes back while a client works, and a repeat writes nothing`, async (t) => {
    const cluster = new BackedUpCluster(t, await start(t));
    await cluster.put({ ...numberedKeys('tree/', 5_200), 'tree/\xff\x00\n': '\x00\xfe', 'tree/empty': '' });
    await cluster.put({ 'tree/0001': 'newer', 'tree/gone': 'soon' });
    await cluster.deleteTree('tree/gone');
    for (const n of [1, 2, 3]) await cluster.put({ [`tree/large-${n}`]: `${n}`.repeat(1_400_000) });
    const before = await cluster.keys();
    await cluster.save();
    await cluster.deleteTree('tree/');
    await cluster.put({ 'tree/0002': 'wrong', 'tree/gone': 'again', outside: 'stays' });
    const lease = await cluster.lease();
    let isRestoring = true;
    const client = (async () => {
      while (isRestoring) await cluster.put({ busy: 'yes' }, lease);
    })();

    const first = await cluster.restore('--yes', '--prefix=tree/');
    isRestoring = false;
    await t.notThrowsAsync(client);

    t.is(first.exitCode, 0, first.stderr);
    t.is(
      first.stdout,
      'delete "tree/gone"\nKeys to create: 5204, to replace: 1, to delete: 1, already equal: 0\n' +
        'Keys created: 5204, replaced: 1, deleted: 1\n',
    );
    t.deepEqual(await cluster.keys(), { ...before, outside: 'stays', busy: 'yes' });
    const revision = await cluster.revision();
    t.regex(
      (await cluster.restore('--yes', '--prefix=tree/')).stdout,
      /already equal: 5205\nKeys created: 0, replaced: 0/,
    );
    t.is(await cluster.revision(), revision);
  });

  declare(`${name}: a split from the middle of a deploy is left out if it would hide every instance`, async (t) => {
    const cluster = new BackedUpCluster(t, await start(t));
    const split = JSON.stringify({
      split: [
        { tag: 'v1', percent: 100 },
        { tag: 'v2', percent: 0 },
      ],
    });
    await cluster.put({ '/rollcall/routing/rules/web': split, '/rollcall/routing/rules/api': split });
    await cluster.save();
    await cluster.deleteTree('/rollcall/routing/');
    const tagged = (tag) => JSON.stringify({ address: '127.0.0.1', port: 80, tags: [tag] });
    const instances = { '/rollcall/services/web/a': tagged('v2'), '/rollcall/services/api/a': tagged('v1') };
    await cluster.put(instances);

    const { exitCode, stderr } = await cluster.restore('--yes');

    t.is(exitCode, 0);
    t.regex(stderr, /rules of web are left out, because their split \(v1=100 v2=0\) hides/);
    t.deepEqual(await cluster.keys(), { ...instances, '/rollcall/routing/rules/api': split });
  });

  declare(`${name}: leases, coordination and newer registrations stay; configuration comes back`, async (t) => {
    const cluster = new BackedUpCluster(t, await start(t));
    const lease = await cluster.lease();
    const coordination = ['/rollcall/registry/', '/rollcall/journal/', '/rollcall/answering/', '/rollcall-join/'];
    const own = (names: readonly string[], value: string): Record<string, string> =>
      Object.fromEntries([...coordination, '/rollcall-kv/delays/'].flatMap((at) => names.map((n) => [at + n, value])));
    const configuration = {
      '/rollcall/routing/policies/web': 'policy',
      '/rollcall/routing/rules/web': 'rules',
      '/rollcall/routing/datacenters/dc2': 'datacenter',
      '/rollcall/services/db/static': '10.0.0.9:5432',
      '/rollcall/nodes/rds': 'node',
    };
    await cluster.put({ ...configuration, ...own(['changed', 'deleted'], 'old'), taken: 'old' });
    await cluster.put({ '/rollcall/services/web/ended': 'old', 'lock/ended': '' }, lease);
    await cluster.save();
    await cluster.deleteTree('');
    const leased = { taken: 'new', 'lock/new': '', '/rollcall/services/web/live': 'new' };
    const unleased = { ...own(['changed', 'added'], 'new'), '/rollcall/services/db/new': 'new', '/skydns/db': 'new' };
    await cluster.put(leased, lease);
    await cluster.put({ ...unleased, '/rollcall/routing/policies/db': 'new' });

    const { exitCode, stdout } = await cluster.restore('--yes', '--skydns-prefix=/skydns/');

    t.is(exitCode, 0);
    t.deepEqual(await cluster.keys(), { ...configuration, ...leased, ...unleased });
    t.regex(stdout, /^delete "\/rollcall\/routing\/policies\/db"\nkeep "taken"\n/);
    t.regex(stdout, /kept for their lease or lock: 1\n.*left out: 2\n/);
  });

  declare(`${name}: keys that clients change after the plan are reported, and not overwritten`, async (t) => {
    const cluster = new BackedUpCluster(t, await start(t));
    await cluster.put({ absent: 'saved', differs: 'saved', locked: 'saved', quiet: 'saved' });
    await cluster.save();
    await cluster.deleteTree('');
    await cluster.put({ differs: 'wrong', extra: 'wrong', 'quiet-extra': 'wrong' });
    const verb = await cluster.restoreUntilAsked();
    await cluster.put({ absent: 'client', differs: 'client', extra: 'client' });
    await cluster.put({ locked: 'saved' }, await cluster.lease());

    verb.input.end('yes\n');
    const { exitCode, stdout, stderr } = await verb.done;

    t.is(exitCode, 1);
    const left = { absent: 'client', differs: 'client', extra: 'client', locked: 'saved' };
    t.deepEqual(await cluster.keys(), { ...left, quiet: 'saved' });
    t.deepEqual(stdout.match(/(?<=^changed ")\w+/gm), ['absent', 'differs', 'locked', 'extra']);
    t.regex(stderr, /incomplete: clients changed 4 of the keys/);
  });
}
