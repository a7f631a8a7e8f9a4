// What the map and the list of callers claim, and how large they get.

import test from 'ava';
import { nodeText } from '../../../dashboard/page/model/usage-text.ts';
import { drawnEdgesMax, drawnNodesMax } from '../../../dashboard/usage/map-drawing.ts';
import type { Listed, Relation, ServiceMap } from '../../../dashboard/usage/usage-messages.ts';
import { calledBy, dns, largeSite, shop } from '../page/used-site.ts';
import { viewOf } from '../site-view.ts';

function edgesOf({ drawing }: ServiceMap): string[] {
  const names = new Map(drawing!.nodes.map((node) => [node.id, nodeText(node)]));
  return drawing!.edges.map(({ from, kind, to }) => `${names.get(from)} ${kind} ${names.get(to)}`).sort();
}

function relationsOf({ first }: Listed<Relation>): string[] {
  return first.map(
    ({ isCertain, node, through }) => `${nodeText(node)}${isCertain ? '' : '?'}${through ? ` > ${through}` : ''}`,
  );
}

test('an arrow starts at a service only on evidence, and otherwise at the hosts that run the same', async (t) => {
  const view = await viewOf({
    hosts: [
      { node: 'host-1', runs: ['api', 'worker'], uses: [dns('db')] },
      { node: 'host-2', runs: ['worker', 'api'], uses: [dns('db')] },
      { node: 'host-3', runs: ['web', 'db'], uses: [calledBy('web', 'api')], scanners: ['Prometheus'] },
    ],
  });
  t.deepEqual(edgesOf(view.map('')), ['2 hosts: api, worker asks db', 'web calls api']);
  t.deepEqual(edgesOf(view.map('api')), [
    '2 hosts: api, worker asks db',
    'api runs 2 hosts: api, worker',
    'web calls api',
  ]);
  t.deepEqual(view.map('').mostUsed.first, [
    ['db', 2],
    ['api', 1],
  ]);
  t.deepEqual(view.map('').limits.scanners.first, [{ host: 'host-3', program: 'Prometheus' }]);
});

test('a dependency is certain only if every step has evidence', async (t) => {
  const view = await viewOf(shop);
  const db = view.map('db').neighborhood!;
  t.deepEqual(relationsOf(db.direct), ['payments', 'catalog?', 'reports?']);
  t.deepEqual(relationsOf(db.indirect), ['cart > payments', 'web? > cart', 'gateway? > web']);
  t.deepEqual(db.callingHosts.first.map(nodeText), ['3 hosts: cart, catalog', 'jobs-1: reports']);
  t.deepEqual(relationsOf(view.map('cart').neighborhood!.uses), ['payments', 'sessions', 'db?']);
  t.is(view.map('unknown').neighborhood, undefined);
});

test('in a circle, no service depends on itself', async (t) => {
  const uses = [calledBy('a', 'b'), calledBy('b', 'a'), calledBy('a', 'a'), dns('a')];
  const { neighborhood } = (await viewOf({ hosts: [{ node: 'host-1', runs: ['a', 'b'], uses }] })).map('a');
  t.deepEqual([neighborhood!.direct, neighborhood!.indirect, neighborhood!.uses].map(relationsOf), [['b'], [], ['b']]);
});

test('wrong names, wrong tags and other datacenters are nodes of their own', async (t) => {
  const uses = [{ ...dns('web'), datacenter: 'dc2' }, { ...dns('removed'), hoursAgo: 5 }, calledBy('cron', 'web')];
  const missing = [dns('wbe'), { ...dns('web'), tag: 'v2' }];
  const view = await viewOf({
    hosts: [
      { node: 'host-1', runs: ['web'] },
      { node: 'laptop', runs: [], uses, missing },
    ],
  });
  t.deepEqual(edgesOf(view.map('')), [
    'cron calls web',
    'laptop: no service asks v2.web',
    'laptop: no service asks wbe',
    'laptop: no service asks web in dc2',
  ]);
  t.like(view.map('wbe').neighborhood!.node, { kind: 'missing', nearest: 'web' });
});

test('a few hosts with many services are drawn without their ties', async (t) => {
  const hosts = [0, 1, 2].map((host) => ({
    node: `host-${host}`,
    runs: Array.from({ length: 25 }, (_, index) => `svc-${host + index}`),
    uses: [dns('svc-0')],
  }));
  const { drawing } = (await viewOf({ hosts })).map('');
  t.deepEqual([drawing!.nodes.length, drawing!.edges.length, drawing!.edgesLeftOut], [4, 3, 0]);
});

test('the whole map draws hosts with one service as that service, and no second arrow beside a known call', async (t) => {
  const hosts = [
    { node: 'host-1', runs: ['web'], uses: [dns('api'), dns('web')] },
    { node: 'host-2', runs: ['api', 'db'], uses: [dns('db'), calledBy('api', 'db')] },
  ];
  t.deepEqual(edgesOf((await viewOf({ hosts })).map('')), ['api calls db', 'web asks api']);
});

test('callers in use and with evidence come first', async (t) => {
  const { first } = (await viewOf(shop)).callers('db').callers;
  t.deepEqual(
    first.map(({ caller, host }) => caller?.service ?? host),
    ['payments', 'payments', 'app-1', 'app-2', 'app-3', 'jobs-1'],
  );
  t.like(first.at(-1), { isInUse: false, tags: { first: ['v1'] }, hostServices: { first: ['reports'] } });
});

test('answers stay small however many hosts there are, and say what they leave out', async (t) => {
  const view = await viewOf(largeSite({ services: 500, hosts: 500, servicesPerHost: 20 }));
  const { drawing, neighborhood } = view.map('svc-0');
  const ids = new Set(drawing!.nodes.map(({ id }) => id));
  t.is(view.map('').drawing, undefined);
  t.true(ids.size <= drawnNodesMax && drawing!.edges.length <= drawnEdgesMax);
  t.true(drawing!.edges.every(({ from, to }) => ids.has(from) && ids.has(to)));
  t.true(neighborhood!.nodesLeftOut > 500);
  t.true(view.callers('svc-0').callers.total > 400);
  for (const answer of [view.map(''), view.map('svc-0'), view.callers('svc-0')]) {
    t.true(JSON.stringify(answer).length < 50_000);
  }
});
