import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Catalog } from '../../../registry/catalog/catalog.ts';
import { Datacenter } from '../../../registry/follow/datacenter.ts';
import { openRegistryCopy } from '../../../registry/follow/registry-copy.ts';
import { skydnsLayout } from '../../../registry/records/layouts/foreign-layouts.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { eventually } from '../../harness/eventually.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const minuteMs = 60_000;
const skydns = '/skydns/';

interface Host {
  readonly dataDir: string;
  readonly clock: SimulatedClock;
  readonly etcd: ModelEtcd;
  readonly log: RecordingLogger;
}

async function host(t: ExecutionContext): Promise<Host> {
  const dataDir = await mkdtemp(join(tmpdir(), 'rollcall-copy-'));
  t.teardown(() => rm(dataDir, { recursive: true, force: true }));
  const clock = new SimulatedClock();
  return { dataDir, clock, etcd: new ModelEtcd(clock), log: new RecordingLogger() };
}

/** A process that follows the registry. `clusterId` is what its client knows. */
async function begin(
  { dataDir, clock, etcd, log }: Host,
  {
    endpoint = 'http://10.0.0.1:2379',
    prefix = skydns,
    clusterId = 7n as bigint | undefined,
    follow = 'all' as 'all' | 'used',
  } = {},
) {
  const values = { dataDir, staleFor: 24 * minuteMs, endpoints: [endpoint], discoverySrv: '' };
  const service = { ...etcd.service, clusterId };
  const copy = (await openRegistryCopy({ service, values, clock, random: seededRandom(1), log }))!;
  const feed = new Datacenter({
    name: 'dc1',
    follow,
    layouts: [rollcallLayout(), skydnsLayout(prefix)],
    copy: Promise.resolve(copy),
    staleForMs: values.staleFor,
    clock,
    random: seededRandom(1),
    log,
  });
  const { catalog } = feed;
  feed.connect(etcd.service);
  const restored = () =>
    eventually('the copy was read', async () => {
      await clock.runFor(10);
      return feed.freshness === 'stale';
    });
  const end = async (): Promise<void> => {
    await copy.close();
    feed.close();
  };
  return { copy, catalog, feed, restored, end };
}

/** An earlier process that has saved the registry; the cluster is away now. */
async function savedHost(t: ExecutionContext): Promise<Host> {
  const saved = await host(t);
  saved.etcd.put('/rollcall/services/web/web-1', '10.0.0.1:80');
  const first = await begin(saved);
  await saved.clock.runFor(100);
  await first.end();
  saved.etcd.down = new Error('no route');
  return saved;
}

function contents(catalog: Catalog): unknown {
  return Array.from(catalog.entries()).toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

test('a process that starts without the cluster knows what the last one knew, then the new state at once', async (t) => {
  const here = await host(t);
  const { clock, etcd, log } = here;
  etcd.putAll([
    ['/rollcall/nodes/häst-a', '{"address":"10.0.0.9","meta":{"zone":"ä"},"problems":["its clock is wrong"]}'],
    ['/rollcall/services/web/web-1', '10.0.0.1:80'],
    ['/rollcall/services/web/web-2', '{"address":"10.0.0.2","port":80,"status":"critical","checks":[{"id":"c"}]}'],
    ['/rollcall/services/db/a~db~x', '{"localId":"db","address":"db.example.com","port":5,"tags":["a"],"weight":7}'],
    ['/rollcall/registry/drained/db/a~db~x', '{"since":5}'],
    ['/rollcall/registry/held/web/web-3', '{"sinceMs":1,"untilMs":2,"reason":"it answers","value":"10.0.0.3:80"}'],
    ['/skydns/east/api/1', '{"host":"10.0.0.4","port":1,"ttl":3}'],
    ['/rollcall/services/web/bad', '{'],
  ]);
  const first = await begin(here);
  await clock.runFor(100);
  t.is(first.feed.freshness, 'live');
  await first.end();

  etcd.down = new Error('no route');
  const second = await begin(here);
  await second.restored();
  t.deepEqual(contents(second.catalog), contents(first.catalog));
  t.is(second.catalog.revision, first.catalog.revision);
  t.is(second.catalog.silent?.heldCount, 1);
  t.is(log.of('warn', 'the registry cannot be read yet: using its saved copy').length, 1);

  const seen = new Set<string>();
  second.catalog.changes.subscribe('web', () => {
    const members = [...second.catalog.service('web')!.whole().members()];
    seen.add(
      members
        .map(({ instance }) => instance.address)
        .toSorted()
        .join(' '),
    );
  });
  etcd.delete('/rollcall/services/web/web-2');
  etcd.put('/rollcall/services/web/web-4', '10.0.0.5:80');
  etcd.down = undefined;
  await clock.runFor(20_000);
  t.is(second.feed.freshness, 'live');
  t.is(second.feed.lostForMs, 0);
  // The old state is still there when the other layout has been read.
  const [old, fresh] = ['10.0.0.1 10.0.0.2 10.0.0.3', '10.0.0.1 10.0.0.3 10.0.0.5'];
  t.deepEqual(
    [...seen].filter((each) => each !== old),
    [fresh],
  );
  await second.end();
  t.is(clock.pendingTimers, 0);
});

test('the age of a copy counts across restarts, and it ends when the last known state would', async (t) => {
  const here = await savedHost(t);
  for (let restart = 1; restart <= 2; restart++) {
    const process = await begin(here);
    await process.restored();
    await here.clock.runFor(10 * minuteMs);
    await process.end();
  }
  const last = await begin(here);
  await last.restored();
  t.true(last.feed.lostForMs >= 20 * minuteMs && last.feed.lostForMs < 21 * minuteMs, `${last.feed.lostForMs}`);
  await here.clock.runFor(4 * minuteMs);
  t.is(last.feed.freshness, 'expired');
  await last.end();
  const late = await begin(here);
  t.is(await late.copy.read('/rollcall/'), undefined);
  t.regex(here.log.texts.at(-1)!, /^warn: ignoring the saved copy .* longer than --stale-for/);
  await late.end();
});

test('a copy that is damaged, or of another version or cluster, is ignored with one message', async (t) => {
  const here = await savedHost(t);
  const path = join(here.dataDir, 'registry.gz');
  const good = await readFile(path);
  const [header = '', ...lines] = gunzipSync(good).toString().split('\n');
  const other = gzipSync([header.replace('"format":1', '"format":0'), ...lines].join('\n'));
  const cases: [string, Buffer, RegExp, Parameters<typeof begin>[1]?][] = [
    ['half', good.subarray(0, good.length / 2), /unexpected end of file/],
    ['changed', Buffer.from(good).fill(0, 60, 64), /./],
    ['empty', Buffer.alloc(0), /./],
    ['another format', other, /another version/],
    ['other endpoints', good, /the cluster at 10\.0\.0\.1:2379/, { endpoint: 'http://10.9.9.9:2379' }],
    ['other cluster', good, /of the cluster 7, but .* cluster 8/, { clusterId: 8n }],
  ];
  for (const [name, content, reason, settings] of cases) {
    await writeFile(path, content);
    here.log.lines.length = 0;
    const process = await begin(here, settings);
    const ignored = await eventually(name, async () => {
      await here.clock.runFor(10);
      return here.log.of('warn', 'ignoring the saved copy of the registry')[0];
    });
    t.regex(String(ignored.fields.reason), reason, name);
    await here.clock.runFor(10_000);
    t.is(here.log.of('warn', 'ignoring the saved copy of the registry').length, 1, name);
    t.is(process.feed.freshness, 'loading', name);
    await process.end();
    t.deepEqual(await readFile(path), content, 'a process without a registry saves none');
  }
  await writeFile(path, good);
  const process = await begin(here, { endpoint: 'https://10.0.0.1:2379', clusterId: undefined });
  await process.restored();
  await process.end();
});

test('a copy that lacks the layout of another system gives the known services, and no denial', async (t) => {
  const { feed, restored, end } = await begin(await savedHost(t), { prefix: '/other/' });
  await restored();
  t.is(feed.obstacleTo({ service: 'web' }), undefined);
  t.like(feed.doubtAbout({ service: 'api' }, true), { cause: 'unread' });
  await end();
});

test('changes cost a save every ten seconds, and a disk that fails one message', async (t) => {
  const here = await host(t);
  const { clock, dataDir, etcd, log } = here;
  const { catalog, end } = await begin(here);
  let saves = 0;
  const entries = catalog.entries.bind(catalog);
  catalog.entries = () => {
    saves++;
    return entries();
  };
  let port = 0;
  const changeFor = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      etcd.put('/rollcall/services/web/web-1', `10.0.0.1:${++port}`);
      await clock.runFor(1_000);
    }
  };
  await changeFor(300);
  t.true(saves <= 31, `${saves} saves`);
  await eventually('the last change is saved', async () => {
    await clock.runFor(5_000);
    return gunzipSync(await readFile(join(dataDir, 'registry.gz'))).includes(`"port":${port},`);
  });
  await rm(dataDir, { recursive: true });
  const failures = () => log.lines.filter(({ message }) => message.startsWith('cannot save a copy'));
  await eventually('saving fails three times', async () => {
    await changeFor(1);
    return failures().length >= 3;
  });
  await changeFor(100);
  await end();
  t.is(failures().filter(({ level }) => level !== 'debug').length, 1);
  await t.throwsAsync(stat(dataDir), { code: 'ENOENT' });
});

test('without a usable directory the process starts, and saves once the directory can be made', async (t) => {
  const here = await host(t);
  await writeFile(join(here.dataDir, 'file'), '');
  const dataDir = join(here.dataDir, 'file', 'dns');
  const values = { dataDir, staleFor: minuteMs, endpoints: ['127.0.0.1:1'], discoverySrv: '' };
  const options = {
    service: { ...here.etcd.service, clusterId: 7n },
    clock: here.clock,
    random: seededRandom(1),
    log: here.log,
  };
  const copy = await openRegistryCopy({ ...options, values });
  t.regex(
    here.log.texts.join('\n'),
    /^warn: cannot save a copy of the registry.*the directory .* cannot be written.*$/,
  );
  t.is(await copy?.read('/rollcall/'), undefined);
  t.is(await openRegistryCopy({ ...options, values: { ...values, dataDir: '' } }), undefined);
  t.is(here.log.lines.length, 1);
  const { catalog, end } = await begin(here);
  const subscriptions = { services: () => [] };
  copy?.keep({
    catalog,
    subscriptions,
    coverage: { isWhole: true, labels: [] },
    isLoading: false,
    ageMs: () => 0,
  } as never);
  await rm(join(here.dataDir, 'file'));
  await eventually('the copy is saved', async () => {
    await here.clock.runFor(10_000);
    return (await stat(join(dataDir, 'registry.gz')).catch(() => undefined)) !== undefined;
  });
  await end();
});

/** A keeper has listed all names and decided about everything, so a reader has no doubt that delays a save. */
const keeperRows = [
  ['/rollcall/registry/names/', ''],
  ['/rollcall/registry/progress', '100'],
  ['/rollcall/registry/keeper', '{"name":"a"}'],
] as const;

for (const follow of ['all', 'used'] as const) {
  test(`the last readable rules outlast a restart beside a working cluster, with --follow ${follow}`, async (t) => {
    const here = await host(t);
    const { clock, etcd } = here;
    const until = (what: string, isMet: () => boolean) => eventually(what, () => clock.runFor(10).then(isMet));
    etcd.putAll(keeperRows);
    for (const name of ['web', 'gone']) etcd.put(`/rollcall/routing/rules/${name}`, '{"balance":"least"}');
    const first = await begin(here, { follow });
    await until('the first process is live', () => first.feed.freshness === 'live');
    await first.end();
    etcd.put('/rollcall/routing/rules/web', '{');
    etcd.delete('/rollcall/routing/rules/gone');

    const { catalog, end, feed } = await begin(here, { follow });
    t.teardown(end);

    await until('the rules', () => feed.freshness === 'live' && catalog.routing.rules.own.has('web'));
    t.deepEqual([...catalog.routing.rules.own], [['web', { balance: 'least' }]]);
  });

  test(`a change of rules alone is saved at once, with --follow ${follow}`, async (t) => {
    const here = await host(t);
    const { clock, etcd } = here;
    const key = '/rollcall/routing/rules/web';
    etcd.putAll(keeperRows);
    const { copy, end } = await begin(here, { follow });
    t.teardown(end);
    for (const value of ['{"balance":"least"}', '{"balance":"source"}', undefined]) {
      if (value === undefined) etcd.delete(key);
      else etcd.put(key, value);
      // Other changes are saved every ten seconds.
      const untilMs = clock.monotonicMs() + 5_000;
      await eventually('the copy has the change', async () => {
        await clock.runFor(clock.monotonicMs() < untilMs ? 100 : 0);
        const saved = await copy.read('/rollcall/', true);
        return saved !== undefined && new Map(saved.routing).get(key) === value;
      });
    }
    t.is((await copy.read('/rollcall/', true))?.isWhole, follow === 'all');
  });
}
