// The pure rules for addresses, waiting instances and restores. intentions/machines.integration.test.ts has the packets.

import test from 'ava';
import { confirmationsOf } from '../../../network/intentions/host-records.ts';
import { nextWeakened } from '../../../network/intentions/knowledge.ts';
import { ReportedGuards } from '../../../network/intentions/reported-guards.ts';
import { nextAddresses } from '../../../network/intentions/survey.ts';

const none = { addresses: [], published: [], sighted: new Map() };
const reading = (host, ...interfaces) => ({
  interfaces: [['127.0.0.1'], ...interfaces],
  shared: ['172.17.0.0/16', '192.168.122.0/24'],
  advertised: { host, addresses: [host] },
});

test('a machine is all its addresses, except those that many machines have', (t) => {
  const interfaces = [
    ['10.0.0.2', 'fd00::2', 'fe80::1'],
    ['10.1.0.2', '169.254.1.1'],
    ['172.17.0.1'],
    ['192.168.122.1'],
  ];
  t.like(nextAddresses(none, reading('10.0.0.2', ...interfaces), 0), {
    published: ['10.0.0.2'],
    outward: ['10.0.0.2', '10.1.0.2', 'fd00::2'],
  });
  t.true(nextAddresses(none, reading('192.168.122.1', ...interfaces), 0).outward.includes('192.168.122.1'));
});

test('an address that has left counts for four more seconds, and a failed reading changes nothing', (t) => {
  const first = nextAddresses(none, reading('10.0.0.2', ['10.0.0.2'], ['10.1.0.100']), 0);
  const without = (nowMs) => nextAddresses(first, reading('10.0.0.2', ['10.0.0.2']), nowMs);
  t.deepEqual([without(3_999).outward, without(3_999).addresses], [first.outward, ['10.0.0.2']]);
  t.deepEqual(without(4_000).outward, ['10.0.0.2']);
  t.deepEqual(nextAddresses(first, { ...reading('10.0.0.2'), interfaces: [] }, 9_000), first);
});

test('a new instance waits five seconds at most for its callers, and one that is offered waits for nobody', (t) => {
  const reported = new ReportedGuards();
  reported.set(['old']);
  const choose = (awaited, nowMs, view = 'current') =>
    reported.choose({ guarded: ['new', 'old'], awaited }, view, nowMs);
  t.deepEqual(choose(['new', 'old'], 1_000), ['old']);
  t.deepEqual([choose(['new'], 5_999), reported.dueAtMs], [['old'], 6_000]);
  t.deepEqual([choose(['new'], 6_000), reported.dueAtMs], [['new', 'old'], Number.POSITIVE_INFINITY]);
  t.deepEqual(choose([], 6_000, 'away'), ['old']);
});

test('an instance that restarts at its port waits for nobody, unless it had no guard before', (t) => {
  const reported = new ReportedGuards();
  reported.set(['restarts']);
  reported.set(reported.choose({ guarded: [], lingering: ['exposed', 'restarts'] }, 'current', 0));
  t.deepEqual(reported.all, ['restarts']);
  t.deepEqual(reported.choose({ guarded: ['restarts'], awaited: ['restarts'] }, 'away', 1), ['restarts']);
});

test('a connection that cannot be closed holds back the confirmation of its own service only', (t) => {
  const at = (revision) => ['cache', 'db'].map((service) => ({ service, revision, callersRevision: 0, gaps: [] }));
  const [cache, db] = confirmationsOf({ confirmed: at(9) }, at(4), ['db']);
  t.deepEqual([cache.revision, cache.obstacle, db.revision], [9, undefined, 4]);
  t.regex(db.obstacle, /CONFIG_INET_DIAG_DESTROY/);
});

test('an intention that a restore has weakened is reported until it is enforced again, or for a week', (t) => {
  const intention = (revision, mode = 'enforce', callers = []) => ({ mode, callers, networks: [], revision });
  const read = (was, is, isOtherCluster = false) => ({
    before: was ? [['db', was]] : [],
    after: new Map(is ? [['db', is]] : []),
    isOtherCluster,
  });
  const changes = (...given) => nextWeakened([], read(...given), 0).map(({ text }) => /: (.*);/.exec(text)[1]);
  t.deepEqual(changes(intention(9), intention(4, 'log')), ['mode log (was enforce)']);
  t.deepEqual(changes(intention(9), intention(4, 'enforce', ['batch'])), ['allowed batch']);
  t.deepEqual(changes(intention(9), undefined, true), ['removed']);
  t.deepEqual(
    [changes(intention(9), intention(12, 'log')), changes(intention(9), undefined)],
    [[], []],
    'by an operator',
  );

  const found = nextWeakened([], read(intention(9), undefined, true), 0);
  t.regex(found[0].text, /it had allowed nobody/);
  t.deepEqual(nextWeakened(found, read(undefined, intention(5, 'log')), 1), found);
  t.deepEqual(nextWeakened(found, read(undefined, intention(5)), 1), []);
  t.deepEqual(nextWeakened(found, read(), 7 * 86_400_000), []);
});
