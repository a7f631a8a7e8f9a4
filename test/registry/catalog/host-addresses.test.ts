import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { HostNames } from '../../../registry/catalog/host-names.ts';
import { HostAddresses } from '../../../registry/resolve/host-addresses.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** Host addresses over a resolver whose answers a test sets: addresses, or an error. */
function following(...names: readonly string[]) {
  const clock = new SimulatedClock();
  const answers = new Map<string, readonly string[] | Error>();
  const asked: string[] = [];
  let asking = 0;
  let askingMax = 0;
  const hosts = new HostAddresses({
    clock,
    log: silentLogger,
    isOwn: (host) => host.endsWith('.rollcall.internal'),
    async lookup(host) {
      asked.push(host);
      askingMax = Math.max(askingMax, ++asking);
      await new Promise<void>((resolve) => clock.after(host.startsWith('silent') ? 10_000 : 1, resolve));
      asking--;
      const answer = answers.get(host) ?? [];
      if (answer instanceof Error) throw answer;
      return answer;
    },
  });
  const known = new HostNames();
  for (const name of names) known.count(name, 1);
  const texts = (host: string) => hosts.addresses(host);
  return { clock, answers, asked, hosts, known, texts, atOnceMax: () => askingMax };
}

test('a name is looked up when it appears, and again, and what is new moves the version', async (t) => {
  const { clock, answers, hosts, known, texts } = following('db.example.com');
  t.teardown(() => hosts.close());
  answers.set('db.example.com', ['10.0.0.2', '10.0.0.1', '10.0.0.1', 'fe80::1%eth0']);
  hosts.follow(known);
  t.is(texts('db.example.com'), undefined);
  await clock.runFor(10);
  t.deepEqual(texts('db.example.com'), ['10.0.0.1', '10.0.0.2']);
  const { version } = hosts;
  answers.set('db.example.com', ['10.0.0.1', '10.0.0.2']);
  await clock.runFor(20_000);
  t.is(hosts.version, version);
  answers.set('db.example.com', ['10.0.0.3']);
  await clock.runFor(6_000);
  t.deepEqual(texts('db.example.com'), ['10.0.0.3']);
  t.true(hosts.version > version);
});

test('the last known addresses stay when a look-up fails or finds nothing, until the name leaves the registry', async (t) => {
  const { clock, answers, hosts, known, texts } = following('db.example.com', 'nix.example.com', 'later.example.com');
  t.teardown(() => hosts.close());
  answers.set('db.example.com', ['10.0.0.1']);
  answers.set('later.example.com', new Error('EAI_AGAIN'));
  hosts.follow(known);
  await clock.runFor(1_000);
  t.deepEqual(texts('nix.example.com'), []);
  t.is(texts('later.example.com'), undefined);
  for (const trouble of [new Error('EAI_AGAIN'), []]) {
    answers.set('db.example.com', trouble);
    await clock.runFor(60_000);
    t.deepEqual(texts('db.example.com'), ['10.0.0.1']);
  }
  answers.set('later.example.com', ['10.0.0.9']);
  await clock.runFor(6_000);
  t.deepEqual(texts('later.example.com'), ['10.0.0.9']);
  known.count('db.example.com', -1);
  hosts.follow(known);
  t.is(texts('db.example.com'), undefined);
});

test('many names are looked up two at a time, new ones first, and refreshed at a bounded pace', async (t) => {
  const names = Array.from({ length: 300 }, (_, index) => `h${index}.example.com`);
  const { clock, asked, hosts, known, atOnceMax } = following(...names, 'x.node.rollcall.internal');
  hosts.follow(known);
  await clock.runFor(1_000);
  t.is(new Set(asked).size, 300);
  t.false(asked.includes('x.node.rollcall.internal'));
  t.is(atOnceMax(), 2);
  const before = asked.length;
  await clock.runFor(60_000);
  t.true(asked.length - before <= 1_220);
  t.is(new Set(asked.slice(before)).size, 300);
  hosts.close();
  await clock.runFor(10);
  t.is(clock.pendingTimers, 0);
});

test('a service with too many host names leaves room for another name of its domain', async (t) => {
  const leaked = Array.from({ length: 10_001 }, (_, at) => `job-${at}.example.com`);
  const { asked, clock, hosts, known } = following(...leaked, 'db.example.com');
  t.teardown(() => hosts.close());
  hosts.follow(known);
  for (const name of leaked.slice(0, -1)) known.count(name, -1);
  await clock.runFor(6_000);
  t.deepEqual([asked.includes('db.example.com'), asked.includes(leaked.at(-1)!)], [true, false]);
  hosts.follow(known);
  await clock.runFor(100);
  t.true(asked.includes(leaked.at(-1)!));
});

test('names whose server is silent leave a thread to the others, and a list waits only for its own names', async (t) => {
  const { clock, answers, hosts, known, texts } = following('silent-1.example', 'silent-2.example', 'silent-3.example');
  t.teardown(() => hosts.close());
  hosts.follow(known);
  await clock.runFor(45_000);
  const names = Array.from({ length: 100 }, (_, at) => `db-${at}.example`);
  for (const name of names) known.count(name, 1);
  answers.set(names.at(-1), ['10.0.0.1']);
  hosts.follow(known);

  const wait = hosts.firstLookups(names.slice(-1));
  await clock.runFor(3);

  t.deepEqual([texts(names.at(-1)), texts(names.at(-2))], [['10.0.0.1'], undefined]);
  t.true(await wait);
  t.is(hosts.firstLookups(names.slice(-1)), undefined);
});
