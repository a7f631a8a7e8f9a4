// The sentence at the top of the page: true in every state, and never better than what is known.

import test from 'ava';
import type { Update } from '../../../dashboard/messages.ts';
import { type Connection, headline, headlineAt } from '../../../dashboard/page/model/headline.ts';
import { emptyOverview, type Overview, withUpdate } from '../../../dashboard/page/model/overview.ts';
import { conditionOf, deliberateNote } from '../../../registry/overview/condition.ts';
import { flappingOf } from '../../../registry/overview/health.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';

const nowMs = new Date(2026, 11, 17, 17, 0).getTime();
const atSixteenFortySix = new Date(2026, 11, 17, 16, 46).getTime();
const live: Connection = { state: 'live', sinceMs: nowMs, problem: '' };

function service(name: string, states: string): ServiceRow {
  const nodes = [...states].map((_, index) => `host-${index + 1}`);
  const answered = [...states].filter((state) => state === 'p').length;
  const worst = states.search(/[^p]/);
  const problem = {
    id: `${name}-1`,
    node: nodes[worst] ?? '',
    state: 'critical',
    text: '',
    since: atSixteenFortySix,
  } as const;
  const row = { label: name, name, answered, total: states.length, ids: nodes, nodes, states, tags: [] };
  return worst === -1 ? row : { ...row, problem };
}

function overviewOf(services: readonly ServiceRow[], rest: Partial<Update> = {}): Overview {
  const update: Update = {
    ...{ at: nowMs, revision: 1, freshness: 'live', lostForMs: 0, unreadable: 0, isFull: true },
    ...{ services, goneServices: [], nodes: [], goneNodes: [] },
    ...rest,
  };
  return withUpdate(emptyOverview, update);
}

function say(overview: Overview, connection: Connection = live): string {
  const { tone, text, problems, more, caveat } = headline({ connection, overview, place: 'agent host-a', nowMs });
  const sentences = problems.map((problem) => `${problem.name}: ${problem.text}.`);
  return [`[${tone}]`, text, ...sentences, ...(more > 0 ? [`+${more}`] : []), caveat].filter(Boolean).join(' ');
}

test('it counts the services, and names the ones with problems', (t) => {
  const good = Array.from({ length: 23 }, (_, index) => service(`s${index}`, 'pp'));
  t.is(say(overviewOf(good)), '[good] 23 services available.');
  const withCart = [...good, service('cart', 'pcpp')];
  t.is(say(overviewOf(withCart)), '[bad] 24 services available. cart: 1 of 4 failing since 16:46 on host-2.');
  t.is(
    say(overviewOf([...withCart, service('db', 'cc'), service('jobs', 'pw'), service('old', 'pd')])),
    '[bad] 26 of 27 services available. db: none of 2 available since 16:46. ' +
      'cart: 1 of 4 failing since 16:46 on host-2. jobs: 1 of 2 with a warning since 16:46 on host-2.',
  );
  t.is(say(overviewOf(['a', 'b', 'c', 'd', 'e'].map((name) => service(name, 'pc')))).slice(-3), ' +2');
  t.is(say(overviewOf([service('web', 'p')])), '[good] 1 service available.');
  t.is(say(overviewOf([])), '[unknown] No service is registered yet.');
});

test('a service that has callers and no instance is down', (t) => {
  const vacant = { ...service('db', ''), vacantSince: atSixteenFortySix };
  t.is(
    say(overviewOf([service('web', 'p'), vacant])),
    '[bad] 1 of 2 services available. db: has callers, but no instance since 16:46.',
  );
});

test('a host that fell silent is one problem, not one of each of its services', (t) => {
  const services = [service('web', 'pg'), service('api', 'pg'), service('db', 'g')];
  const nodes = [{ name: 'host-2', address: '', gone: atSixteenFortySix }];
  t.is(
    say(overviewOf(services, { nodes })),
    '[bad] 2 of 3 services available. db: none of 1 available since 16:46 on host-1. ' +
      'host-2: failed since 16:46, with 2 instances.',
  );
  t.is(
    say(overviewOf([service('web', 'pg')])),
    '[warning] 1 service available. web: 1 of 2 missing since 16:46 on host-2.',
  );
});

test('services that are down because of a dead host are named with it, and not a second time', (t) => {
  const nodes = [{ name: 'host-1', address: '', gone: atSixteenFortySix }];
  const services = [service('db', 'g'), service('jobs', 'g'), service('mail', 'g'), service('web', 'hp')];
  t.is(
    say(overviewOf(services, { nodes })),
    '[bad] 1 of 4 services available. host-1: failed since 16:46, with 4 instances; db, jobs and 1 more are down.',
  );
  // Another instance fails for a reason of its own.
  t.regex(say(overviewOf([service('db', 'gc')], { nodes })), /db: none of 2 available/);
});

test('a service that fails again and again is a problem also while it passes', (t) => {
  const flapping = { ...service('web', 'pp'), flapsSince: atSixteenFortySix };
  t.is(say(overviewOf([flapping])), '[warning] 1 service available. web: fails again and again since 16:46.');
  const minuteMs = 60_000;
  const changes = [5, 4, 3, 2].flatMap((minutes) => [
    [nowMs - minutes * minuteMs, 'failing'] as const,
    [nowMs - minutes * minuteMs + 1, 'ok'] as const,
  ]);
  t.is(flappingOf([[0, 'ok'], ...changes], nowMs)?.sinceMs, nowMs - 5 * minuteMs);
  t.is(flappingOf([[0, 'ok'], ...changes.slice(2)], nowMs), undefined, 'three times');
  const earlier = [nowMs - 30 * minuteMs, 'down'] as const;
  t.is(flappingOf([earlier, ...changes], nowMs)?.sinceMs, nowMs - 5 * minuteMs, 'that was another time');
  t.is(flappingOf(changes, nowMs + minuteMs + 1), undefined, 'nothing has happened for three minutes');
});

test('problems come in the order of the list, and no name can hide or reverse the sentence', (t) => {
  const text = say(overviewOf([service('db-10', 'c'), service('db-9', 'c')]));
  t.true(text.indexOf('db-9') < text.indexOf('db-10'), text);
  const hostile = { ...service('web', 'c'), nodes: [`\u202e${'x'.repeat(100)}`] };
  t.regex(say(overviewOf([hostile])), /on \\u202ex+…\.$/);
});

test('the past is told as the past', (t) => {
  const services = new Map([['web', service('web', 'pc')]]);
  t.is(headlineAt({ services, nodes: new Map() }, atSixteenFortySix, nowMs).text, 'At 16:46: 1 service was available.');
});

test('it reports nothing as good that nobody knows', (t) => {
  const good = [service('web', 'pp')];
  const lost: Connection = { state: 'lost', sinceMs: nowMs - 12_000, problem: 'gone' };
  t.is(say(emptyOverview, { state: 'connecting', sinceMs: 0, problem: '' }), '[unknown] Connecting…');
  t.is(say(emptyOverview, lost), '[bad] No connection to agent host-a for 12 s.');
  t.is(
    say(overviewOf(good), lost),
    '[bad] No connection to agent host-a for 12 s. Below is what it reported at 17:00.',
  );
  t.is(
    say(overviewOf(good, { freshness: 'stale', lostForMs: 180_000 })),
    '[bad] The cluster has been unavailable for 3 min. This is the last known state; changes since then are missing.',
  );
  t.is(say(overviewOf([], { freshness: 'loading' })), '[unknown] Reading the registry…');
  t.is(
    say(overviewOf([], { freshness: 'loading', problem: 'permission denied' })),
    '[bad] The registry cannot be read. permission denied',
  );
});

test('a member of the cluster that is silent comes first, whatever the services do', (t) => {
  const member = { id: 'a', name: 's1', role: 'follower', url: '' } as const;
  const silent = { ...member, id: 'b', name: 's2', role: 'silent', silentSince: atSixteenFortySix } as const;
  const cluster = { at: nowMs, members: [member, silent], leader: 's1', alarms: [], spare: 0 };
  t.is(
    say(overviewOf([service('web', 'pp'), service('db', 'c')], { cluster })),
    '[bad] 1 of 2 services available. s2: core member unreachable since 16:46; the cluster can lose no other member. ' +
      'db: none of 1 available since 16:46 on host-1.',
  );
  const third = { ...silent, id: 'c', name: 's3', silentSince: nowMs };
  t.is(
    say(overviewOf([service('web', 'pp')], { cluster: { ...cluster, members: [member, silent, third], spare: -1 } })),
    '[bad] 1 service available. s2, s3: core members unreachable since 17:00; there is no majority, so nothing can be changed.',
  );
  const full = { ...cluster, members: [member], alarms: ['NOSPACE on s1'] };
  t.is(say(overviewOf([], { cluster: full })), '[bad] No service is registered yet. Alarm: NOSPACE on s1.');
});

test('it says when nothing is recorded', (t) => {
  t.is(
    say(overviewOf([service('web', 'pp')], { isUnkept: true })),
    '[warning] 1 service available. Journal: nothing is recorded, because no process keeps the registry.',
  );
});

test('instances that somebody keeps out on purpose are no problem, unless they are all', (t) => {
  t.is(say(overviewOf([service('web', 'pdm')])), '[good] 1 service available.');
  t.regex(say(overviewOf([service('old', 'd')])), /^\[warning\] 0 of 1 service available. old: none of 1 available/);
  t.deepEqual(['pdp', 'pm', 'd', 'pdm'].map(deliberateNote), [
    '1 draining',
    '1 in maintenance',
    '1 draining',
    '2 kept out',
  ]);
  t.deepEqual(
    ['pd', 'dm', 'pdc', 'dc'].map((letters) => conditionOf(letters)),
    ['ok', 'paused', 'failing', 'down'],
  );
  t.deepEqual([conditionOf('w', 0), conditionOf('w', 1)], ['down', 'warning'], 'a policy may admit a warning');
});
