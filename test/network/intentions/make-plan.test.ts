import test from 'ava';
import { callsViaOf, checkCallsVia } from '../../../network/intentions/calls-via.ts';
import type { KnownService, MachineFacts } from '../../../network/intentions/facts.ts';
import { containerGaps } from '../../../network/intentions/gaps.ts';
import { outsideRefusals } from '../../../network/intentions/guard/outside-peers.ts';
import { rulesetOf } from '../../../network/intentions/guard/ruleset.ts';
import { lostEndpoints } from '../../../network/intentions/known-services.ts';
import { makePlan } from '../../../network/intentions/make-plan.ts';
import { checkedPlan, type Sender, tokenOf } from '../../../network/intentions/plan.ts';
import { nextClaims, type Offer } from '../../../network/intentions/port-claims.ts';
import { Verdicts } from '../../../network/intentions/verdict.ts';

const [own, second, remote] = ['10.0.0.1', '10.0.1.1', '10.0.0.2'];
const [ofDb, ofBilling, ofNobody] = ['172.17.0.2', '172.17.0.3', '172.17.0.4'];
const senders = [0, 1001, 1002, ofBilling, ofNobody, remote];
const offer = (more: Partial<Offer> = {}): Offer => ({
  service: 'db',
  host: own,
  port: 5432,
  isTrusted: true,
  ...more,
});

/** The intention of db allows billing, which is one user and one container of this machine. */
function planned(offers: readonly Offer[], known: Partial<KnownService> = {}, listeners = [], facts = {}) {
  const [addresses, innerAddresses] = [
    [own, second],
    [ofDb, ofBilling, ofNobody],
  ];
  const claims = nextClaims([], {
    offers,
    nowMs: 0,
    hasIntention: () => true,
    innerAddresses: new Set(innerAddresses),
    localAddressesOf: (host) => (host === remote ? [] : [host]),
  });
  const machine: MachineFacts = {
    ...{
      node: 'a',
      addresses,
      innerAddresses,
      claims,
      offers,
      published: [own],
      outward: [own],
      shared: ['172.17.0.0/16'],
      gaps: [],
      leads: [],
      tolerated: [],
      probers: [],
      stamped: [],
      trusted: [0],
    },
    callers: [{ name: 'billing', isWhole: false, users: [1001], containers: [ofBilling] }],
    listeners,
    reserved: [
      { address: '', port: 22 },
      { address: '127.0.0.1', port: 8500 },
    ],
    ...facts,
  };
  const intention = { mode: 'enforce', callers: ['billing'], networks: [], revision: 5 } as const;
  const { effects, plan } = makePlan(machine, [{ service: 'db', intention, callers: [], places: [], ...known }]);
  const verdicts = new Verdicts(checkedPlan(plan), addresses);
  const admitted = (address: string, port = 5432): Sender[] =>
    senders.filter((it) => !verdicts.refusal(it, { address, port }));
  return { admitted, effects, plan, verdicts };
}

test('a container is guarded at its published port and at its own address', (t) => {
  const { admitted, effects } = planned([offer({ port: 15_432 }), offer({ host: ofDb, isAside: true })]);
  t.deepEqual(admitted(own, 15_432), [0, 1001, ofBilling]);
  t.deepEqual(admitted(ofDb), [0, 1001, ofBilling]);
  t.deepEqual([admitted(own), admitted(ofNobody)], [senders, senders]);
  t.deepEqual(effects.placeKeys, ['/rollcall/guard/places/db/a~10.0.0.1~15432']);
});

test('a calling machine filters its users and containers at the places of other machines', (t) => {
  const places = [{ node: 'b', address: remote, port: 5432, revision: 7 }];
  const { admitted, effects } = planned([], { callers: undefined, calledBy: 'programs', places });
  t.deepEqual(admitted(remote), [0, 1001, ofBilling]);
  t.like(effects.filters, [{ caller: 'billing', service: 'db', revision: 7 }]);
});

test('a machine is admitted only at the places that it filters', (t) => {
  const places = [7, 9].map((revision) => ({ node: 'a', address: own, port: 5000 + revision, revision }));
  const filters = [{ service: 'db', revision: 7 }];
  const callers = [{ node: 'b', addresses: [remote], isWhole: false, filters, revision: 8 }];
  const { admitted } = planned(
    places.map(({ port }) => offer({ port })),
    { callers, places },
  );
  t.true(admitted(own, 5007).includes(remote));
  t.false(admitted(own, 5009).includes(remote));
  t.false(admitted(second, 5007).includes(remote));
});

test('a guarded port is spared at the addresses where Rollcall or another service has it', (t) => {
  const { admitted } = planned([offer({ port: 8500 }), offer({ service: 'web', host: second, port: 8500 })]);
  t.deepEqual(admitted(own, 8500), [0, 1001, ofBilling]);
  t.deepEqual([admitted('127.0.0.1', 8500), admitted(second, 8500)], [senders, senders]);
});

test('a port that cannot be guarded gets no door, and the confirmation says why', (t) => {
  const { effects, plan } = planned([offer({ service: 'web' }), offer(), offer({ port: 22 }), offer({ host: remote })]);
  t.deepEqual([plan.doors, effects.placeKeys, effects.guarded], [[], [], []]);
  t.deepEqual(effects.confirmed[0]!.gaps, [
    '10.0.0.2 is not an address of this machine, of its containers, or of another guarded instance',
    'port 22 belongs to SSH or Rollcall',
    'port 5432 belongs to web',
  ]);
});

test('the user of a listener passes only where that listener answers', (t) => {
  const listener = (address, port, user, isUdp = false) => ({ address, port, user, isUdp });
  const { admitted, plan } = planned([offer({}), offer({ port: 9999 }), offer({ host: second })], {}, [
    listener('::', 5432, 1002),
    listener(second, 5432, 1002),
    listener(own, 5432, 105),
    listener('::', 9999, 1002),
    listener('::', 9999, 1002, true),
  ]);
  const passes = (address, port) => admitted(address, port).includes(1002);
  t.deepEqual([passes(own, 9999), passes('127.0.0.1', 9999), passes(second, 5432)], [true, true, true]);
  t.deepEqual([passes(own, 5432), passes('127.0.0.1', 5432)], [false, false]);
  t.deepEqual(plan.tcpOnly, [5432]);
});

test('a machine keeps its open connections to a new place until it filters that', (t) => {
  const places = [{ node: 'a', address: own, port: 5432, revision: 7 }];
  const doorAfter = (revision: number) => {
    const callers = [{ node: 'b', addresses: [remote], isWhole: false, filters: [{ service: 'db', revision }] }];
    const [{ kept, sources }] = planned([offer()], { callers, places }).plan.doors;
    return [kept.includes(remote), sources.includes(remote)];
  };
  t.deepEqual([0, 7].map(doorAfter), [
    [true, false],
    [false, true],
  ]);
});

test('a place that a restore has lost is filtered until it returns, or for ten minutes', (t) => {
  const place = { address: '10.0.0.5', port: 5432, node: 'late', revision: 9 };
  const before = { calledBy: 'programs', clusterId: 'a', places: [place] };
  const restored = { clusterId: 'b', places: [] };
  t.deepEqual(lostEndpoints(before, { ...restored, clusterId: 'a' }, 0), [], 'its host has deleted it');
  const after = { ...before, ...restored, places: lostEndpoints(before, restored, 0) };
  t.like(lostEndpoints(after, restored, 599_000), [{ address: '10.0.0.5', port: 5432, revision: 0 }]);
  t.deepEqual(lostEndpoints(after, restored, 600_000), []);
  t.deepEqual(lostEndpoints(after, { ...restored, places: [place] }, 1), []);
});

const placeAt = (address, more = {}) => ({ node: 'a', address, port: 5432, revision: 7, ...more });
const callerAt = (revision, more = {}) => ({
  ...{ node: 'b', addresses: [remote], isWhole: false, filters: [{ service: 'db', revision }], revision: 8 },
  ...more,
});

test('a port is a place at each address of its machine, and its instance waits until callers filter them all', (t) => {
  const places = [placeAt(own), placeAt(second, { revision: 9 })];
  const after = (revision) =>
    planned([offer()], { places, callers: [callerAt(revision)] }, [], { outward: [own, second] });
  t.deepEqual(
    after(7).effects.placeKeys,
    [own, second].map((it) => `/rollcall/guard/places/db/a~${it}~5432`),
  );
  t.deepEqual([after(7).effects.awaited, after(9).effects.awaited], [[`db ${own} 5432`], []]);
  t.deepEqual(
    [7, 9].map((revision) => after(revision).admitted(second).includes(remote)),
    [false, true],
  );
});

test('only listed networks and whole machines pass where NAT leads them from a port that nobody filters', (t) => {
  const passes = (caller, port) => {
    const { verdicts } = planned([offer()], { places: [placeAt(own)], callers: [caller] });
    return !verdicts.refusal(remote, { address: own, port }, { address: own, port: 5432 });
  };
  t.deepEqual(
    [passes(callerAt(7), 5432), passes(callerAt(7), 80), passes(callerAt(7, { isWhole: true }), 80)],
    [true, false, true],
  );
});

test('a container of another machine admits no container of this one that has its address', (t) => {
  const callers = [callerAt(7, { addresses: [ofNobody, remote], routed: [ofNobody] })];
  t.deepEqual(planned([offer()], { places: [placeAt(own)], callers }).admitted(own), [0, 1001, ofBilling, remote]);
});

test('an instance at an address that its machine lacks is guarded only while another machine has it', (t) => {
  const floating = '10.0.0.100';
  const effectsWith = (other) =>
    planned([offer({ host: floating })], { scope: 'all', places: [placeAt(floating), placeAt(floating, other)] })
      .effects;
  t.like(effectsWith({ node: 'b' }), {
    guarded: [`db ${floating} 5432`],
    standbyKeys: [`/rollcall/guard/places/db/a~${floating}~5432`],
  });
  for (const other of [{ node: 'b', isStandby: true }, { node: '' }]) t.deepEqual(effectsWith(other).guarded, []);
});

test('a former address of an instance is no place any more', (t) => {
  const claims = [{ ...offer({ host: '10.0.0.9' }), address: '10.0.0.9', isInner: false, isLate: false, goneMs: 0 }];
  const { admitted, effects } = planned([], {}, [], { claims });
  t.deepEqual([effects.placeKeys, admitted('10.0.0.9'), admitted(own)], [[], senders, [0, 1001, ofBilling]]);
});

test('a gap is always reported, and withdraws its instance unless it was found late', (t) => {
  const gaps = [{ service: 'db', text: 'it is in a macvlan network', instance: { host: '', port: 5432 } }];
  const outcomeOf = (facts) => {
    const { confirmed, guarded } = planned([offer()], { places: [placeAt(own)] }, [], facts).effects;
    return [guarded.length, confirmed[0].exposed, confirmed[0].gaps.length];
  };
  t.deepEqual(outcomeOf({}), [1, [], 0]);
  t.deepEqual(outcomeOf({ gaps }), [0, [`${own} 5432`], 1]);
  t.deepEqual(outcomeOf({ gaps, tolerated: [`db ${own} 5432`] }), [1, [`${own} 5432`], 1]);
  t.deepEqual(outcomeOf({ leads: [{ token: tokenOf('db'), port: 8080 }] }), [1, [`${own} 5432`], 1]);
});

test('an instance that a file has registered at the address of a macvlan container has its gap', (t) => {
  const claims = [{ ...offer({ host: 'vault' }), address: ofDb, isInner: true }];
  const container = { addresses: [ofDb], callers: [], offers: [], isRouted: false };
  t.deepEqual(containerGaps([container], claims), []);
  t.deepEqual(containerGaps([{ ...container, bypass: 'macvlan' }], claims), [
    { service: 'db', text: 'macvlan', instance: { host: 'vault', port: 5432 } },
  ]);
});

test('127.0.0.1 admits the programs of a standby only to its own instance', (t) => {
  const floating = '10.0.0.100';
  const intention = { mode: 'enforce', callers: ['billing'], networks: ['127.0.0.1'], revision: 5 };
  const { admitted } = planned([offer({ host: floating })], { intention });
  t.deepEqual(admitted(floating), [0, 1001, ofBilling]);
  t.deepEqual(admitted(own), [0, 1001, 1002, ofBilling, ofNobody]);
});

/** `own` is on wg0, unless `vpn` says otherwise. */
function viaWg0({ vpn = [own], published = [own], isIgnored = false } = {}) {
  const byName = new Map(Object.entries({ wg0: vpn, eth0: [second], br0: [], docker0: ['172.17.0.1'] }));
  const addresses = [...vpn, second];
  return callsViaOf(['wg0'], { addresses, outward: [own, second], published, byName }, isIgnored);
}
const placed = { places: [{ node: 'a', address: own, port: 5432, revision: 7 }] };

test('with --calls-via, each door of the machine judges the interface first, and the host confirms that', (t) => {
  const { effects, plan, verdicts } = planned([offer()], placed, [], { via: viaWg0() });
  const { chains } = rulesetOf(plan);
  t.true(plan.doors.length > 1);
  for (const at of plan.doors.keys())
    t.is(chains.get(`machines_${at}`)![0], `iifname != { "docker0", "wg0" } goto outside_${at}`);
  t.deepEqual(effects.confirmed[0]!.via, { interfaces: ['wg0'], outside: [second] });
  t.is(effects.guarded.length, 1);
  const [dialed, reached] = [
    { address: second, port: 80 },
    { address: own, port: 5432 },
  ];
  t.is(verdicts.viaDoor(dialed, reached)?.id, plan.doors[0]!.via!.id);
  t.is(verdicts.viaDoor(dialed, dialed), undefined);
  t.notRegex(JSON.stringify(planned([offer()], placed)), /"via"/);
});

test('an open connection is denied if its answers would leave by another interface, but not without a route', async (t) => {
  const place = { address: own, port: 5432 };
  const door = planned([offer()], placed, [], { via: viaWg0() }).verdicts.viaDoor(place, place)!;
  const routes = new Map(Object.entries({ [remote]: own, '10.0.1.2': second }));
  const ifOutside = outsideRefusals({
    interfaces: () => new Map(Object.entries({ wg0: [own], eth0: [second] })),
    sourceTo: async (peer) => routes.get(peer),
  });
  const refusals = await Promise.all([remote, '10.0.1.2', '10.0.9.9'].map((peer) => ifOutside(door, peer)));
  t.deepEqual(refusals, [undefined, door, undefined]);
});

test('a host says why --calls-via refuses the callers that follow the registry', (t) => {
  t.is(viaWg0()!.problem, undefined);
  t.regex(viaWg0({ vpn: [] })!.problem!, /wg0 has no address/);
  t.regex(viaWg0({ published: [second] })!.problem!, /the advertised address is not on wg0/);
});

test('neither the host nor the guard takes anything but names for --calls-via', (t) => {
  const { plan } = planned([offer()]);
  t.notThrows(() => checkCallsVia(['wg0', 'eth0.100', 'br-0123456789ab']));
  for (const name of ['', 'wg*', 'wg0" accept', '10.8.0.4', '10.8.0.0/24', 'a-very-long-name']) {
    t.throws(() => checkCallsVia([name]), { message: /--calls-via .*name of a network interface/ });
    t.throws(() => checkedPlan({ ...plan, doors: [{ ...plan.doors[0], via: { interfaces: [name], id: 1 } }] }));
  }
});
