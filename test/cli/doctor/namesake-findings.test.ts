import test from 'ava';
import { namesakeFindings } from '../../../cli/doctor/namesake-findings.ts';
import type { LeaseRecord } from '../../../registry/records/leases/lease-record.ts';

const nowMs = 1_000_000;
const older = { node: 'db1', holder: 'agent', ttlSeconds: 15, since: 0, address: '10.0.0.1', hostName: 'db1.east' };
const texts = (newer: Partial<LeaseRecord>, first: LeaseRecord = older): string[] =>
  namesakeFindings([{ ...first, since: nowMs - 1_000, ...newer }, first], nowMs).map(({ text }) => text);

test('agents with one name on different machines are reported at once', (t) => {
  t.deepEqual(texts({ address: '10.0.0.2', node: 'DB1' }), [
    '2 agents use the node name db1: db1.east at 10.0.0.1, db1.east at 10.0.0.2',
  ]);
  t.is(texts({ hostName: 'db1.west' }).length, 1);
});

test('the lease of the last agent, other names and other processes are no namesakes', (t) => {
  t.deepEqual(texts({}), []);
  t.deepEqual(texts({ node: 'db1.west', address: '10.0.0.2' }), []);
  t.deepEqual(texts({ holder: 'run', since: 1 }), []);
});

test('an older lease that outlives its TTL has an agent, of whatever version', (t) => {
  t.is(texts({ since: nowMs - 30_000 }).length, 1);
  t.is(texts({ since: nowMs - 30_000 }, { node: 'db1', holder: 'agent', ttlSeconds: 15, since: 0 }).length, 1);
});
