import test from 'ava';
import { nodeRows } from '../../cli/reads/node-rows.ts';
import { parseInstanceValue } from '../../registry/records/instances/instance-value.ts';
import { journalEntry } from '../../registry/records/journal/journal-entry.ts';

const node = (name: string) => ({ name, address: '10.0.0.1', meta: {} });
const end = (name: string, atMs: number, event: 'expired' | 'registered') =>
  journalEntry({ atMs, event, kind: 'node', name, cause: 'its lease expired' });

test('nodes are up, gone with the time, or without an agent', (t) => {
  const parsed = parseInstanceValue('{"address":"10.0.0.9","port":1,"node":"host-c"}', { service: 'web', id: 'web-1' });
  t.true('instance' in parsed);
  const rows = nodeRows({
    nodes: [node('host-a')],
    leases: [{ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 7 }],
    instances: 'instance' in parsed ? [parsed.instance] : [],
    entries: [end('host-a', 5, 'expired'), end('host-b', 6, 'expired')],
    nowMs: 10,
  });
  t.deepEqual(
    rows.map(({ node: name, status, since, total }) => [name, status, since, total]),
    [
      ['host-a', 'up', 7, 0],
      ['host-b', 'gone', 6, 0],
      ['host-c', 'no agent', undefined, 1],
    ],
  );
});

test('a node says why its instances are not answered, and a clock that is ahead does not count', (t) => {
  const maintenance = { id: '_node_maintenance', status: 'critical', output: 'new kernel' };
  const instanceOf = (node: string, checks: readonly object[]) => {
    const value = JSON.stringify({ address: '10.0.0.9', port: 1, node, status: 'critical', checks });
    const parsed = parseInstanceValue(value, { service: 'web', id: `web-${node}` });
    return 'instance' in parsed ? [parsed.instance] : [];
  };
  const rows = nodeRows({
    nodes: [node('host-a'), node('host-b')],
    leases: [{ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 3_600_000 }],
    instances: [
      ...instanceOf('host-a', [maintenance]),
      ...instanceOf('host-b', [{ id: 'http', status: 'critical', output: '500' }]),
    ],
    entries: [end('host-a', 5, 'registered')],
    nowMs: 10,
  });
  t.deepEqual(
    rows.map(({ since, cause }) => [since, cause]),
    [
      [5, 'node host-a is in maintenance: new kernel'],
      [undefined, 'web/web-host-b: http: 500'],
    ],
  );
});
