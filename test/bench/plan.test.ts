import test from 'ava';
import { planOf, usage } from './plan.ts';
import type { Suite } from './suite.ts';

const suite = (name: string, more: Partial<Suite> = {}): Suite => ({
  name,
  title: name,
  ceiling: false,
  limitMs: 1_000,
  run: async () => {},
  ...more,
});
const suites = [
  suite('first'),
  suite('second'),
  suite('long', { onlyWhenNamed: true, lastsMinutes: true, roundsMax: 1 }),
];

test('without arguments, all suites run except those that must be named', (t) => {
  const plan = planOf([], suites);
  t.deepEqual(plan, {
    chosen: suites.slice(0, 2),
    rounds: 3,
    minutes: 10,
    hosts: 1_000,
    quick: false,
    profile: false,
    publish: false,
    on: undefined,
    profileDir: undefined,
    jobs: undefined,
    fleet: {
      isSecure: false,
      isJoined: false,
      changesPerSecond: [100],
      spreadSeconds: 0,
      until: 'kill',
      jsonFile: undefined,
    },
  });
});

test('suites, rounds, minutes and hosts are chosen', (t) => {
  const plan = planOf(['--only', 'long,first', '--rounds=2', '--minutes=60', '--hosts=50', '--quick'], suites);
  t.deepEqual(plan, {
    chosen: [suites[0]!, suites[2]!],
    rounds: 2,
    minutes: 60,
    hosts: 50,
    quick: true,
    profile: false,
    publish: false,
    on: undefined,
    profileDir: undefined,
    jobs: undefined,
    fleet: {
      isSecure: false,
      isJoined: false,
      changesPerSecond: [100],
      spreadSeconds: 0,
      until: 'kill',
      jsonFile: undefined,
    },
  });
});

test('a joined fleet has a phase for each rate, and ends with the rotation', (t) => {
  t.like(planOf(['--joined', '--changes=100,2000'], suites), {
    fleet: { isJoined: true, changesPerSecond: [100, 2000], until: 'rotate' },
  });
});

test('a suite with tables is published with the others, or alone', (t) => {
  const all = [...suites, suite('dns'), suite('own', { onlyWhenNamed: true, tables: [] })];
  t.like(planOf(['--publish'], all), { chosen: all.slice(-2) });
  t.like(planOf(['--publish', '--only', 'own'], all), { chosen: all.slice(-1) });
  t.like(planOf(['--publish', '--only', 'results'], all), { chosen: all.slice(-2, -1) });
});

test('a wrong command line is refused with the reason', (t) => {
  for (const [args, wrong] of [
    [['--only', 'first,third'], '--only: no suite is called third'],
    [['--changes', '100,'], '--changes:  is not a whole number from 1 to 20000'],
    [['--until', 'rotate'], '--until rotate needs --joined'],
    [['--publish', '--only', 'first'], '--publish with --only: first has no tables of its own'],
    [['--publish', '--jobs', 'kv'], '--publish excludes --jobs'],
    [['--rounds', '0'], '--rounds: 0 is not a whole number from 1 to 100'],
    [['--minutes', '1.5'], '--minutes: 1.5 is not a whole number from 1 to 120'],
  ] as const)
    t.deepEqual(planOf([...args], suites), { wrong });
  t.is(planOf(['--help'], suites), 'help');
  t.true(usage(suites).includes('default all but long'));
});
