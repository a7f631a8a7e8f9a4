// What crosses the bridge while a host runs both agents, and the order of the writes to Consul.

import test from 'ava';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import type { ConsulEntry } from '../../../sync/consul/consul-rows.ts';
import { exportPlan } from '../../../sync/consul/exports.ts';
import { crossingOf } from '../../../sync/consul/twins.ts';

const marks = { 'external-source': 'rollcall', 'rollcall-sync': 'consul.sync' };

function ours(status: Instance['status'], more: Partial<Instance> = {}): Instance {
  const node = more.node ?? 'host-a';
  const place = { service: 'web', id: 'web', slot: `${node}~web~x`, node, address: '10.0.0.1', port: 80 };
  return { ...place, protocol: 'tcp', tags: [], meta: {}, weight: 1, priority: 1, checks: [], status, ...more };
}

function theirs(failing: readonly string[], node = 'HOST-A', Meta = {}): ConsulEntry {
  const check = { Node: node, Status: 'critical', ServiceID: '', ServiceName: '', ModifyIndex: 1 };
  return {
    Node: { Node: node, Address: '10.0.0.1' },
    Service: { ID: 'web', Service: 'web', Meta },
    Checks: failing.map((CheckID) => ({ ...check, CheckID })),
  };
}

function crosses(instance: Instance, entry: ConsulEntry, handedOver: string[] = []): string {
  const { exports, imports } = crossingOf({ ours: [instance], theirs: [entry] }, new Set(handedOver));
  return [...imports.map(() => 'import'), ...exports.map(() => 'export')].join(' and ') || 'nothing';
}

test('a twin crosses only if it serves and the other fails by accident', (t) => {
  t.is(crosses(ours('passing'), theirs([])), 'nothing');
  t.is(crosses(ours('critical'), theirs(['ttl'])), 'nothing');
  t.is(crosses(ours('critical'), theirs([])), 'import');
  t.is(crosses(ours('passing'), theirs(['serfHealth'])), 'export');
  t.is(crosses(ours('draining'), theirs([])), 'import');
  t.is(crosses(ours('passing'), theirs(['_node_maintenance'])), 'import');
  t.is(crosses(ours('passing'), theirs(['_node_maintenance', 'serfHealth'])), 'export');
});

test('a hand-over copies twins, but undoes no drain', (t) => {
  t.is(crosses(ours('passing'), theirs([]), ['host-a']), 'import and export');
  t.is(crosses(ours('passing'), theirs([]), ['host-b']), 'nothing');
  t.is(crosses(ours('draining'), theirs([]), ['host-a']), 'import and export');
});

test('copies are not copied back', (t) => {
  const imported = ours('passing', { node: 'consul.sync', sourceNode: 'vm' });
  t.is(crosses(imported, theirs([], 'other-rollcall', marks)), 'nothing');
});

const context = {
  syncNode: 'consul.sync',
  ids: ['abcdef', 'unmarked'],
  hasNamesake: () => false,
  ourNode: () => undefined,
  theirNode: () => undefined,
  theirService: () => undefined,
};

test('Consul gets an instance that serves before it loses one', (t) => {
  const instances = [ours('draining'), ours('passing', { node: 'host-b' })];
  const { afterwards, first } = exportPlan(instances, [theirs([], 'host-c-rollcall', marks)], context);
  t.like(first, [{ body: { Node: 'host-b-rollcall' } }]);
  t.like(afterwards, [
    { body: { Node: 'host-a-rollcall', Check: { Status: 'critical' } } },
    { path: 'catalog/deregister', body: { Node: 'host-c-rollcall', ServiceID: 'web' } },
  ]);
});

test('the bridge leaves alone what others have written in Consul', (t) => {
  const another = theirs([], 'host-c-rollcall', { ...marks, 'rollcall-sync': 'other.sync' });
  const theirNode = (Node: string) => ({ Node, Address: '10.0.0.9' });
  t.deepEqual(exportPlan([ours('passing')], [another, theirs([])], { ...context, theirNode }), {
    first: [],
    afterwards: [],
    stale: [],
    problems: ['cannot export it: Consul has a node "host-a-rollcall" that this bridge has not written'],
  });
});
