import test from 'ava';
import { type Claim, holdersOf, lingerMs, nextClaims, type Offer } from '../../../network/intentions/port-claims.ts';

const offer = (service: string, more: Partial<Offer> = {}): Offer => ({
  service,
  host: '10.0.0.1',
  port: 5432,
  isTrusted: false,
  ...more,
});
const guarded = new Set(['db']);
const [db, web, cache] = [offer('db'), offer('web'), offer('cache')];

function next(before: readonly Claim[], offers: readonly Offer[], nowMs = 0, inner: readonly string[] = []): Claim[] {
  const facts = { localAddressesOf: (host: string) => [host], hasIntention: (service: string) => service === 'db' };
  return nextClaims(before, { ...facts, offers, nowMs, innerAddresses: new Set(inner) });
}

/** The holder of the port after each step, which has a time and all offers. */
function holders(...steps: readonly [number, ...Offer[]][]): string {
  let claims: Claim[] = [];
  const found = steps.map(([nowMs, ...offers]) => {
    claims = next(claims, offers, nowMs);
    return holdersOf(claims, guarded).ofPorts.get(5432)?.service ?? 'nobody';
  });
  return found.join(' ');
}

test('a port stays with its first service for ten minutes after the deregistration', (t) => {
  t.is(holders([0, db], [1], [lingerMs], [lingerMs + 1]), 'db db db nobody');
  t.is(holders([0, db], [1, web, db], [2, web], [lingerMs + 2, web]), 'db db db web');
});

test('a successor gets a port at once, also if the clock went back, and yields only to a guarded service', (t) => {
  t.is(holders([90, db], [100], [5, web], [6, web, db]), 'db db web db');
  t.is(holders([0, web], [1, db], [2, db, web]), 'web db db');
});

test('a service that arrived while the port was in use never overtakes a successor', (t) => {
  t.is(holders([0, db], [1, db, cache], [2, cache, web], [lingerMs + 2, cache, web]), 'db db web web');
});

test('a service keeps its port when its address changes', (t) => {
  const moved = offer('db', { host: '10.0.0.2' });
  t.is(holders([0, db, web], [1, web, moved], [lingerMs + 1, web, moved]), 'db db db');
});

test('an offer without an address keeps its earlier claim, and gets one if it has none', (t) => {
  const before = next([], [db]);
  t.deepEqual(next(before, [offer('db', { host: '' })]), next(before, [db]));
  t.like(next(before, [offer('db', { host: '', port: 5433 })]), [{ port: 5432 }, { port: 5433 }]);
});

test('only root can give the same port at another address to another service', (t) => {
  const others = [offer('web', { host: '10.0.0.2' }), offer('cache', { host: '10.0.0.3', isTrusted: true })];
  t.deepEqual([...holdersOf(next([], [db, ...others]), guarded).ofClaims.values()], ['db', 'db', 'cache']);
});

test('the claim of a container ends with its address', (t) => {
  const claims = next([], [offer('db', { host: '172.17.0.2' })], 0, ['172.17.0.2']);
  t.like(claims, [{ isInner: true }]);
  t.deepEqual(next(claims, []), []);
});

test('many deregistrations do not push out the claim of a service with an intention', (t) => {
  const many = Array.from({ length: 3_000 }, (_, at) => offer('web', { port: 10_000 + at }));
  const claims = next(next([], [db, ...many]), []);
  t.is(claims.length, 2_000);
  t.is(holdersOf(claims, guarded).ofPorts.get(5432)?.service, 'db');
});

test('a service that waits for a port has it while one without an intention is away', (t) => {
  t.is(holders([0, web], [1, web, db], [2, db], [3, db, web]), 'web web db web');
});

test('a service that is rolled back has its port at once, until its guarded successor returns', (t) => {
  t.is(holders([0, cache], [1, db], [2, cache], [3, cache, db]), 'cache db cache db');
  t.is(holders([0, cache], [1, db], [2, db, cache], [3, cache]), 'cache db db db');
  const moved = offer('cache', { host: '10.0.0.2' });
  t.is(holders([0, cache], [1, moved], [2, db], [3, moved], [4, moved, db]), 'cache cache db cache db');
});
