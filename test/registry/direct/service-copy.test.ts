// A resolver that has only the copy of a service decides as the host does.

import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { CopiedSources } from '../../../registry/direct/copied-sources.ts';
import { formatOpenCalls, parseOpenCalls } from '../../../registry/direct/open-calls.ts';
import { ownZone, serviceCopyOf } from '../../../registry/direct/service-copy.ts';
import { allotmentsOf } from '../../../registry/resolve/allotments.ts';
import { selectorOf } from '../../../registry/resolve/name-selector.ts';
import { Resolver } from '../../../registry/resolve/resolver.ts';
import fc from '../../harness/fast-check.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function resolverOf(datacenters, zone) {
  const clock = new SimulatedClock();
  const sources = new CopiedSources();
  const resolver = new Resolver({ sources, zone, onChange: () => {}, clock, log: silentLogger });
  sources.load({ datacenters });
  resolver.update();
  return resolver;
}

const instances = fc.array(
  fc.record({
    status: fc.constantFrom('passing', 'passing', 'warning', 'critical', 'draining'),
    tags: fc.subarray(['canary', 'primary']),
    zone: fc.constantFrom('A', 'b'),
    priority: fc.integer({ min: 1, max: 2 }),
    weight: fc.integer({ min: 0, max: 3 }),
    ports: fc.constantFrom(undefined, [
      { name: 'main', port: 80, isDefault: true },
      { name: 'admin', port: 81 },
    ]),
  }),
  { maxLength: 5 },
);
const policies = fc.record({
  preferZone: fc.boolean(),
  failover: fc.subarray(['dc2']),
  minInstances: fc.integer({ min: 1, max: 2 }),
  warning: fc.constantFrom('skip', 'last', 'use'),
});
const names = fc.record({
  service: fc.constantFrom('web', 'www'),
  tag: fc.constantFrom(undefined, 'canary', 'primary'),
  portName: fc.constantFrom(undefined, 'admin'),
  datacenter: fc.constantFrom(undefined, undefined, 'dc2'),
});

test('the copy of a service gives each instance the priority and the share that the host gives it', (t) => {
  const row = (key, value) => [`/rollcall/${key}`, JSON.stringify(value)];
  const rowsOf = (all) => all.map((it, at) => row(`services/web/i${at}`, { ...it, address: `10.0.0.${at}`, port: 80 }));
  const shown = (resolution) =>
    allotmentsOf(resolution).map(({ instance: it, priority, share }) => [
      it.datacenter,
      it.id,
      it.port,
      priority,
      share,
    ]);
  let found = 0;
  fc.assert(
    fc.property(instances, instances, policies, names, fc.constantFrom(0, 10), (near, far, policy, name, percent) => {
      const rules = [
        row('routing/policies/web', policy),
        row('routing/rules/web', { split: [{ tag: 'canary', percent }] }),
        row('routing/aliases/www', { service: 'web' }),
      ];
      const host = resolverOf([{ rows: [...rules, ...rowsOf(near)] }, { name: 'dc2', rows: rowsOf(far) }], 'a');
      const query = { service: name.service, datacenter: name.datacenter, selector: selectorOf(name) };
      const ofHost = host.resolve(query, false);
      const copy = resolverOf(serviceCopyOf(host, query, ofHost).datacenters, ownZone);
      const ofCopy = copy.resolve({ service: name.service, selector: selectorOf({ tag: name.tag }) }, false);
      found += Number(ofHost.kind === 'found');
      if (JSON.stringify(shown(ofCopy)) !== JSON.stringify(shown(ofHost)))
        throw new Error(`${shown(ofCopy)} | ${shown(ofHost)}`);
    }),
    { numRuns: 300 },
  );
  t.true(found > 50);
});

test('a report of open calls says when it lacks some instances', (t) => {
  const open = (count) =>
    Array.from({ length: count }, (_, at) => ({ service: 'a,b', slot: `${at}`, requests: at, connections: 1 }));
  const [few, many] = [2, 50].map((count) => parseOpenCalls(formatOpenCalls(open(count))));
  t.deepEqual([few.open.get('/a,b/1'), few.idle.get('/a,b/0'), few.isPartial], [1, 1, false]);
  t.deepEqual([many.open.get('/a,b/49'), many.isPartial], [49, true]);
});
