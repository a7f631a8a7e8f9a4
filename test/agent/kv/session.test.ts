import test from 'ava';
import { isKeptByAgent, leaseTtlMs, readSettings } from '../../../agent/kv/session.ts';
import type { SessionSettings } from '../../../registry/records/kv/kv-records.ts';

function settings(body: object): SessionSettings {
  const read = readSettings(body, 'host-a');
  if ('problem' in read) throw new Error(read.problem);
  return read.settings;
}

test('a session lives for twice its TTL, as long as the agent of its node, or until it is destroyed', (t) => {
  const year = 365 * 86_400_000;
  t.is(leaseTtlMs(settings({ TTL: '15s' })), 30_000);
  t.true(isKeptByAgent(settings({})));
  t.true(leaseTtlMs(settings({})) < 60_000);
  for (const endless of [settings({ NodeChecks: [] }), { ...settings({}), isAgentless: true as const }]) {
    t.false(isKeptByAgent(endless));
    t.true(leaseTtlMs(endless) > year);
  }
});

test('fields are read as in Consul: without regard to case, and with old names', (t) => {
  t.like(settings({ lockdelay: '15000ms', BEHAVIOR: 'delete', Checks: ['a'] }), {
    ...{ delayMs: 15_000, behavior: 'delete', node: 'host-a', nodeChecks: ['a'] },
  });
  t.is(settings({ LockDelay: 5 }).delayMs, 5_000, 'seconds');
  t.is(settings({ LockDelay: 5_000_000_000 }).delayMs, 5_000, 'nanoseconds');
  t.deepEqual(settings({ ServiceChecks: [{ ID: 'a', Namespace: '' }], Name: null }).serviceChecks, ['a']);
});
