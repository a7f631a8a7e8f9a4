import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { dayMs, MemoryFile, TableWorld } from './table-world.ts';

const names = (count: number, prefix = 's'): string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

test('all spellings of a name share one address, and each selection has its own', async (t) => {
  const { table } = await new TableWorld('198.18.0.0/16').start();
  const selections = [
    {},
    { tag: 'v1.2' },
    { id: 'v1-2' },
    { portName: 'v1-2' },
    { datacenter: 'v1-2' },
    { isQuery: true as const },
  ];
  for (const selection of selections) await table.allocate({ service: 'web-a', ...selection });
  t.is(new Set(selections.map((selection) => table.peek({ service: 'web-a', ...selection }))).size, selections.length);
  const address = table.peek({ service: 'Web!!a', tag: 'V1-2' })!;
  t.deepEqual(table.nameAt(address), { service: 'web-a', tag: 'v1-2' });
});

test('a name has no address until both files have it', async (t) => {
  const world = await new TableWorld('198.18.0.0/16').start();
  for (const file of [world.ledger, world.saved!]) {
    file.isFull = true;
    await t.throwsAsync(world.table.allocate({ service: 'db' }), { code: 'ENOSPC' });
    t.is(world.table.addressOf({ service: 'db' }), undefined);
    file.isFull = false;
  }
  const saving = world.table.allocate({ service: 'db' });
  t.is(world.table.addressOf({ service: 'db' }), undefined);
  await saving;
  t.deepEqual([...world.saved!.entries.keys()], [world.table.addressOf({ service: 'db' })]);
});

test('only a full range reclaims an address: the longest unused one, after 35 days', async (t) => {
  const world = await new TableWorld('10.9.0.0/30').start();
  const [a, b] = [await world.lookUp('a'), await world.lookUp('b')];
  t.deepEqual([a, b].sort(), ['10.9.0.1', '10.9.0.2']);
  await world.clock.advance(35 * dayMs);
  await t.throwsAsync(world.table.allocate({ service: 'c' }), { code: 'RANGE_FULL' });
  // A connection is a use.
  world.table.nameAt(a!);
  await world.clock.advance(2 * dayMs);
  await world.start();
  t.is(await world.lookUp('c'), b);
  t.is(await world.lookUp('b'), undefined);
  t.is(await world.lookUp('a'), a);
});

test('a jump of the wall clock frees no address', async (t) => {
  const world = new TableWorld('10.9.0.0/30');
  world.skewMs = -1000 * dayMs;
  await world.start();
  for (const name of ['a', 'b']) await world.lookUp(name);
  world.skewMs = 0;
  t.is(await world.lookUp('c'), undefined);
  for (const name of ['a', 'b']) await world.lookUp(name);
  await world.clock.settle();
  await world.start();
  t.is(await world.lookUp('c'), undefined);
});

test('after the table is lost, its addresses fail, and only their own names get them', async (t) => {
  const world = await new TableWorld('10.9.0.0/28').start();
  const old = await Promise.all(names(10).map((name) => world.lookUp(name)));
  world.saved = new MemoryFile();
  await world.start();
  t.deepEqual(
    old.map((address) => world.table.nameAt(address!)),
    Array(10).fill(undefined),
  );
  const others = await Promise.all(names(10, 'other').map((name) => world.lookUp(name)));
  t.is(others.filter(Boolean).length, 4);
  t.false(others.some((address) => old.includes(address)));
  t.is(await world.lookUp('s3'), old[3]);
});

test('the names of templates leave room for services', async (t) => {
  const world = await new TableWorld('10.9.0.0/24').start();
  const allocate = (service: string) => world.table.allocate({ service, isQuery: true }, { isOfTemplate: true });
  await Promise.allSettled(names(1_000).map(allocate));
  t.is(world.saved!.entries.size, 64);
  await world.start();
  await t.throwsAsync(allocate('more'), { code: 'TEMPLATES' });
  t.truthy(await world.lookUp('db'));
});

test('at the limit of templates, the query that has been unused longest loses its address after 35 days', async (t) => {
  const world = await new TableWorld('10.9.0.0/28').start();
  const nameOf = (service: string) => ({ service, isQuery: true as const });
  const allocate = (service: string) => world.table.allocate(nameOf(service), { isOfTemplate: true });
  const db = await world.lookUp('db');
  await world.table.allocate(nameOf('deleted'));
  await world.clock.advance(dayMs);
  for (const name of names(3)) await allocate(name);
  const old = world.table.peek(nameOf('deleted'))!;
  await world.clock.advance(34 * dayMs);
  await t.throwsAsync(allocate('new'), { code: 'TEMPLATES' });
  await world.clock.advance(dayMs);
  await allocate('new');
  await t.throwsAsync(allocate('newer'), { code: 'TEMPLATES' });
  await world.start();
  t.deepEqual([world.table.nameAt(old), world.table.peek({ service: 'db' })], [undefined, db]);
  for (let release = 0; release < 20; release++) {
    await world.clock.advance(12 * dayMs);
    await allocate(`release-${release}`);
  }
  t.deepEqual([world.table.size, world.saved!.entries.size, world.ledger.entries.size], [5, 5, 5]);
});

test('an address with an open connection stays with its name, and for 35 days after that', async (t) => {
  const world = await new TableWorld('10.9.0.0/30').start();
  const [a, b] = [await world.lookUp('a'), await world.lookUp('b')];
  const [closeA, closeB] = [world.table.connected(a!), world.table.connected(b!)];
  world.table.connected(a!)();
  await world.clock.advance(100 * dayMs);
  t.is(await world.lookUp('c'), undefined);
  await world.clock.advance(100 * dayMs);
  closeA();
  await world.clock.advance(35 * dayMs);
  t.is(await world.lookUp('c'), undefined);
  await world.clock.advance(dayMs);
  t.is(await world.lookUp('c'), a);
  closeB();
});

test('a name that is used all the time is written once a day', async (t) => {
  const world = await new TableWorld('198.18.0.0/16').start();
  for (let hour = 0; hour < 72; hour++) {
    await world.lookUp('db');
    await world.clock.advance(dayMs / 24);
  }
  t.is(world.saved!.writes, 4);
});

for (const hasDataDir of [true, false]) {
  test(`no fault makes an address lead to another name within 35 days of its use, ${hasDataDir ? 'with' : 'without'} a data directory`, async (t) => {
    const counts = { answers: 0, connections: 0, reclaims: 0 };
    for (let seed = 0; seed < 20; seed++) {
      const random = seededRandom(seed);
      const world = new TableWorld('10.9.0.0/27');
      if (!hasDataDir) world.saved = undefined;
      await world.start();
      /** What the programs on the machine remember. */
      const cached = new Map<string, { name: string; usedMs: number }>();
      const isRecent = (usedMs: number) => world.clock.wallMs() - usedMs < 35 * dayMs;
      let backup = new Map<string, string>();
      const faults = [
        () => world.start(),
        () => world.clock.advance(random.below(10 * dayMs)),
        async () => {
          world.writesLeft = random.below(3);
          await ask();
          await world.start();
        },
        () => world.saved && Object.assign(world.saved, { isFull: random.below(3) === 0 }),
        () => (backup = new Map(world.saved?.entries)),
        () => {
          world.saved?.entries.clear();
          for (const [key, value] of backup) if (random.below(4) > 0) world.saved?.entries.set(key, value);
          return world.start();
        },
        () => {
          // A reboot.
          if (random.below(5) > 0) return undefined;
          cached.clear();
          world.ledger = new MemoryFile();
          return world.start();
        },
      ];
      const ask = async () => {
        const name = `s${random.below(60)}`;
        const address = await world.lookUp(name);
        if (address === undefined || world.writesLeft < 0) return;
        const before = cached.get(address);
        if (before !== undefined && before.name !== name) {
          counts.reclaims++;
          if (isRecent(before.usedMs)) t.fail(`seed ${seed}: ${name} got ${address} of ${before.name}`);
        }
        counts.answers++;
        cached.set(address, { name, usedMs: world.clock.wallMs() });
      };
      for (let step = 0; step < 500; step++) {
        await (random.below(4) === 0 ? faults[random.below(faults.length)]!() : ask());
        const [address, known] = [...cached][random.below(cached.size + 1)] ?? [];
        const reached = known && isRecent(known.usedMs) && world.table.nameAt(address!);
        if (reached && reached.service !== known.name) t.fail(`seed ${seed}: ${address} leads to ${reached.service}`);
        if (reached) known.usedMs = world.clock.wallMs();
        counts.connections += Number(Boolean(reached));
        await world.clock.settle();
      }
    }
    t.true(
      Object.values(counts).every((count) => count > 10),
      JSON.stringify(counts),
    );
  });
}

test('a name that exists keeps its address while a departed one has any, or while that is not known', async (t) => {
  const world = await new TableWorld('10.9.0.0/29').start();
  const standings = { matched: 'matched', gone: 'departed', late: 'departed' };
  world.standingOf = ({ service }) => standings[service] ?? 'exists';
  const addresses = {};
  for (const name of ['oldest', 'older', 'old', 'matched', 'gone', 'late']) {
    addresses[name] = await world.lookUp(name);
    await world.clock.advance(dayMs);
  }
  await world.clock.advance(40 * dayMs);
  await world.lookUp('late');
  t.is(await world.lookUp('a'), addresses.gone);
  t.is(await world.lookUp('b'), undefined);
  await world.clock.advance(1_000);
  standings.late = 'unread';
  t.is(await world.lookUp('b'), undefined);
  await world.clock.advance(1_000);
  standings.late = 'exists';
  t.deepEqual([await world.lookUp('b'), await world.lookUp('c')], [addresses.matched, addresses.oldest]);
});

test('a template never takes the address of a stored query', async (t) => {
  const world = await new TableWorld('10.9.0.0/29').start();
  world.standingOf = ({ service }) => (service.startsWith('release') ? 'matched' : 'exists');
  const allocate = (service: string) =>
    world.table.allocate({ service, isQuery: true }, { isOfTemplate: service.startsWith('release') });
  for (const name of ['books', 'release-1', 'release-2']) {
    await allocate(name);
    await world.clock.advance(40 * dayMs);
  }
  await allocate('orders');
  await t.throwsAsync(allocate('release-3'), { code: 'TEMPLATES' });
  t.truthy(world.table.peek({ service: 'books', isQuery: true }));
});
