import test from 'ava';
import { recoveredFields, withoutRecoveredCheck } from '../../../agent/definitions/recovered-fields.ts';
import { recoveredEntries, restore } from '../../../agent/state/restore.ts';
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

test('a lost check that did not pass keeps its status, until the service is registered again', (t) => {
  const recovered = (check: object, port = 80, nodeCheckIds = new Set<string>()) => {
    const checks = [
      { id: 'alive', type: 'ttl', status: 'passing' },
      { id: 'a', type: 'http', status: 'critical', ...check },
    ];
    const value = JSON.stringify({ address: '10.0.0.1', port, checks });
    const { instance } = parseInstanceValue(value, { service: 'web', id: 'web-1' });
    return recoveredFields(instance, { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs, nodeCheckIds });
  };
  const unprobed = ({ checks }) => checks.flatMap(({ id, status, ttl }) => (ttl && id !== 'alive' ? status : []));
  t.deepEqual(unprobed(recovered({})), ['critical']);
  t.deepEqual(unprobed(recovered({}, 0)), ['critical']);
  t.deepEqual(unprobed(recovered({ status: 'warning' })), ['warning']);
  t.deepEqual(unprobed(recovered({ ofNode: true })), ['critical']);
  t.deepEqual(unprobed(recovered({ ofNode: true }, 80, new Set(['a']))), []);
  t.deepEqual(unprobed(recovered({ status: 'passing' })), []);
  t.deepEqual(
    withoutRecoveredCheck(recovered({})).checks.map(({ id }) => id),
    ['alive'],
  );
  const entries = new Map([[entryKey('service', 'web-1'), JSON.stringify(recovered({}))]]);
  const { parts, problems } = restore(entries, { node: 'a' });
  t.deepEqual([problems, parts.get('web-1').api.definition.checks[1].target.isQuiet], [[], true]);
});

test('an outdated registration on the disk does not replace a check that failed', (t) => {
  const value = JSON.stringify({
    address: '10.0.0.1',
    port: 80,
    checks: [{ id: 'a', type: 'http', status: 'critical' }],
  });
  const { instance } = parseInstanceValue(value, { service: 'web', id: 'web-1' });
  const idsAfter = (checks: readonly object[]) => {
    const row = {
      id: 'web-1',
      api: { fields: { service: 'web', id: 'web-1', address: '10.0.0.1', port: 80, checks } },
    };
    const losses = { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs, changed: new Set(), isDamaged: true };
    return JSON.parse(recoveredEntries(instance, row, losses)[0][1]).checks.map(({ id }) => id);
  };
  t.deepEqual(idsAfter([{ id: 'a', http: '/' }]), ['a']);
  t.deepEqual(idsAfter([]), ['recovered:web-1', 'recovered-result:web-1']);
});
