import test from 'ava';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { ClusterLoadAssignment } from '../../../proxy/xds/generated/messages.ts';
import { endpointsOf } from '../../../proxy/xds/resources.ts';
import { directList, resolveDirect } from '../../../registry/direct/direct-list.ts';
import { type DirectQuery, queryOfName } from '../../../registry/direct/direct-name.ts';
import { type AllotmentOptions, allotmentsOf } from '../../../registry/resolve/allotments.ts';
import type { Known } from '../../../registry/resolve/resolution.ts';
import fc from '../../harness/fast-check.ts';
import { countOf, Registry } from '../../proxy/routes/registry.ts';

const allotted = (registry: Registry, name = 'web', options?: AllotmentOptions) =>
  allotmentsOf(registry.resolver.resolve(queryOfName(name, []) as DirectQuery, false) as Known, options);
const rowsOf = (registry: Registry, name?: string) =>
  allotted(registry, name)
    .map(({ instance, priority, share }) => `${priority} ${instance.id}:${instance.port} ${share.toFixed(2)}`)
    .sort();

const sourcesOf = ({ hosts, resolver }: Registry) => ({
  resolver,
  hosts: { addresses: (host: string) => hosts.get(host), firstLookups: () => undefined },
});
const listed = (registry: Registry) =>
  directList(sourcesOf(registry), registry.resolver.resolve({ service: 'web' }, false) as Known);

const sites = fc.record({
  instances: fc.array(
    fc.record({
      address: fc.constantFrom('10.0.0.1', '10.0.0.2', '10.0.0.3', 'fd00::1', 'both.example'),
      port: fc.constantFrom(0, 80, 80, 81),
      weight: fc.integer({ min: 1, max: 5 }),
      priority: fc.constantFrom(0, 0, 3, 7),
      tags: fc.subarray(['blue', 'green']),
      status: fc.constantFrom('passing', 'passing', 'passing', 'critical', 'draining'),
    }),
    { maxLength: 10 },
  ),
  percents: fc.constantFrom([], [10], [0], [100], [0, 100], [30, 70], [20, 0]),
});

function registryOf({ instances, percents }: typeof sites extends fc.Arbitrary<infer Site> ? Site : never): Registry {
  const registry = new Registry();
  registry.hosts.set('both.example', ['10.0.0.1', '10.0.0.4', 'fd00::1']);
  registry.set(Object.fromEntries(instances.map((fields, at) => [`web/i${at}`, fields])));
  registry.setRules({ web: { split: percents.map((percent, at) => ({ tag: ['blue', 'green'][at], percent })) } });
  return registry;
}

test('the list for direct clients has the shares with which the proxy chooses', async (t) => {
  await fc.assert(
    fc.property(sites, (site) => {
      const registry = registryOf(site);
      const best = allotted(registry).filter(({ priority }) => priority === 0);
      const picked = Array.from({ length: 500 }, () => registry.pick()).flatMap((it) => it?.instance.id ?? []);
      const counts = countOf(picked);
      t.deepEqual(Object.keys(counts).sort(), best.map(({ instance }) => instance.id).sort());
      for (const { instance, share } of best) t.true(Math.abs(counts[instance.id]! - 500 * share) < 6);
    }),
    { numRuns: 60 },
  );
});

test('endpoints have each address once, priorities without gaps, and the whole weight at the best one', async (t) => {
  await fc.assert(
    fc.property(sites, (site) => {
      const bytes = endpointsOf('web', listed(registryOf(site)), false);
      const { endpoints } = decode(ClusterLoadAssignment, bytes);
      const places = endpoints
        .flatMap(({ lbEndpoints }) =>
          lbEndpoints.flatMap(({ endpoint }) => [endpoint, ...endpoint.additionalAddresses]),
        )
        .map((it) => JSON.stringify(it.address));
      const priorities = [...new Set(endpoints.map(({ priority }) => priority))];
      const weight = endpoints.reduce((sum, it) => sum + (it.priority === 0 ? it.loadBalancingWeight!.value : 0), 0);
      t.is(new Set(places).size, places.length);
      t.deepEqual(priorities, [...priorities.keys()]);
      t.true(endpoints.length === 0 || Math.abs(weight - 1_000_000) < 10);
    }),
  );
});

test('a reserve comes between its own priority and the next, and hidden instances come nowhere', (t) => {
  const registry = new Registry();
  registry.set({
    'web/green': { tags: ['green'] },
    'web/blue': { tags: ['blue'] },
    'web/big': { weight: 3 },
    'web/small': { weight: 1 },
    'web/late': { priority: 9 },
  });
  registry.setRules({
    web: {
      split: [
        { tag: 'green', percent: 100 },
        { tag: 'blue', percent: 0 },
      ],
    },
  });

  t.deepEqual(rowsOf(registry), ['0 green:80 1.00', '1 big:80 0.75', '1 small:80 0.25', '2 late:80 1.00']);
  t.deepEqual(rowsOf(registry, 'blue.web'), ['0 blue:80 1.00']);
});

test('a subset keeps the share of each tag, and different clients together use all instances', (t) => {
  const registry = new Registry();
  const many = Array.from({ length: 40 }, (_, at) => [`web/i${at}`, {}]);
  registry.set({ ...Object.fromEntries(many), 'web/canary': { tags: ['canary'] } });
  registry.setRules({ web: { split: [{ tag: 'canary', percent: 10 }] } });

  const subsets = Array.from({ length: 60 }, (_, at) =>
    allotted(registry, 'web', { subset: { client: at * 7_919, count: 10 } }),
  );

  for (const subset of subsets) {
    t.is(subset.length, 10);
    t.is(subset.find(({ instance }) => instance.id === 'canary')?.share, 0.1);
  }
  t.is(new Set(subsets.flat().map(({ instance }) => instance.id)).size, 41);
});

test('a direct name may have a tag with dots, a named port, or the number of a port', (t) => {
  const registry = new Registry();
  const ports = [
    { name: 'main', port: 80, isDefault: true },
    { name: 'admin', port: 90 },
  ] as const;
  registry.set({ 'web/a': { ports, tags: ['v1.2'] }, 'web/b': {}, 'port/c': { tags: ['x'] }, 'a.b/d': {} });

  t.deepEqual(rowsOf(registry, 'v1.2.WEB'), ['0 a:80 1.00']);
  t.deepEqual(rowsOf(registry, 'v1-2.web.admin.port'), ['0 a:90 1.00']);
  t.deepEqual(rowsOf(registry, 'web:90'), ['0 a:90 0.50', '0 b:80 0.50']);
  t.deepEqual(rowsOf(registry, 'x.port'), ['0 c:80 1.00']);
  t.deepEqual(rowsOf(registry, 'a-b'), ['0 d:80 1.00']);
});

test('the addresses of a host name divide its share, and those of IPv6 are only alternates', (t) => {
  const registry = new Registry();
  registry.set({
    'web/a': { address: 'Canary.example', tags: ['canary'] },
    'web/b': {},
    'web/c': { address: 'unknown.example' },
  });
  registry.hosts.set('canary.example', ['10.1.0.1', '10.1.0.2', 'fd00::1']);
  registry.setRules({ web: { split: [{ tag: 'canary', percent: 10 }] } });

  t.deepEqual(
    listed(registry)
      .map(({ address, alternate, share }) => [address, alternate, share])
      .sort(),
    [
      ['10.0.0.2', undefined, 0.9],
      ['10.1.0.1', 'fd00::1', 0.05],
      ['10.1.0.2', undefined, 0.05],
    ],
  );
});

test('a name whose only host name cannot be looked up is unknown, and one that has no address is empty', (t) => {
  const registry = new Registry();
  const resolution = () => resolveDirect(sourcesOf(registry), { service: 'web' }, true);
  registry.set({ 'web/a': { address: 'db.example' } });
  t.like(resolution(), { kind: 'unavailable', obstacle: { cause: 'unresolved', problem: 'db.example' } });

  registry.hosts.set('db.example', []);

  t.deepEqual([resolution().kind, listed(registry)], ['found', []]);
});

test('a list has at most 5,000 instances, and no priority that Envoy rejects', (t) => {
  const registry = new Registry();
  const fill = (count: number, priorityOf: (at: number) => number) =>
    registry.set(
      Object.fromEntries(
        Array.from({ length: count }, (_, at) => [
          `web/i${at}`,
          { address: '10.0.0.1', port: at + 1, priority: priorityOf(at) },
        ]),
      ),
    );

  fill(130, (at) => at);
  t.is(listed(registry).at(-1)?.priority, 128);
  fill(5_001, () => 0);
  t.is(listed(registry).length, 5_000);
});
