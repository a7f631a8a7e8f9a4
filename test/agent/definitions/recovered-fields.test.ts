import test from 'ava';
import { recoveredFields } from '../../../agent/definitions/recovered-fields.ts';
import { restore } from '../../../agent/state/restore.ts';
import { entryKey } from '../../../agent/store/registration-store.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { parseInstanceValue } from '../../../registry/records/instances/instance-value.ts';

const nowMs = 1_000_000;

function statusAfter(heldMs: number | undefined): unknown {
  const checks = [{ id: 'alive', type: 'ttl', status: 'passing', output: '', ttlMs: 25_000 }];
  const parsed = parseInstanceValue(JSON.stringify({ address: '10.0.0.1', checks }), { service: 'jobs', id: 'jobs-1' });
  const { instance } = parsed as { readonly instance: Instance };
  const hold = heldMs === undefined ? {} : { hold: { sinceMs: nowMs - heldMs, untilMs: nowMs, reason: '' } };
  const fields = recoveredFields({ ...instance, ...hold }, { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs });
  return (fields.checks as readonly { readonly status: string }[])[0]?.status;
}

test('a recovered TTL check waits for a report if its agent was silent for longer than the TTL', (t) => {
  t.deepEqual([undefined, 5_000, 11_000].map(statusAfter), ['passing', 'passing', 'critical']);
});

test('only the agent that has recovered a service begins with the status that it had then', (t) => {
  const fields = { recovered: true, service: 'web', port: 80, checks: [{ tcp: ':80', status: 'passing' }] };
  const entries = new Map([[entryKey('service', 'web'), JSON.stringify({ ...fields, id: 'web' })]]);
  const initialStatus = (inherited: ReadonlyMap<string, string>) =>
    restore(entries, { node: 'a' }, inherited).parts.get('web')?.api?.definition.checks[0]?.schedule.initialStatus;
  t.deepEqual([new Map(), entries].map(initialStatus), ['passing', 'critical']);
});

test('the port of a recovered service is checked often, because the interval of the lost check is unknown', (t) => {
  const parsed = parseInstanceValue(JSON.stringify({ address: '10.0.0.1', port: 80 }), { service: 'web', id: 'web-1' });
  const fields = recoveredFields(parsed.instance, { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs });
  t.like(fields.checks[0], { tcp: ':80', interval: '2s' });
});
