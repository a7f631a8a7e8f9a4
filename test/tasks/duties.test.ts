// Every duty of a host, a keeper and a sync meets each fault, and recovers without a restart. The cases
// come from the table of keys, so a new kind of key is tried too.

import test from 'ava';
import { KubernetesError } from '../../common/kubernetes/api-client.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import { memberListRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { parseTaskProblem } from '../../registry/records/nodes/problem-list.ts';
import { kindOf, recordKinds } from '../../registry/records/record-kinds.ts';
import { subscriptionRecords, trafficRecords } from '../../registry/records/reports/proxy-reports.ts';
import { BusySite } from './busy-site.ts';

const minute = 60_000;
const faults = {
  PERMISSION_DENIED: () => apiError('permissionDenied'),
  UNAVAILABLE: () => new TransportError('connection refused', true),
  RESOURCE_EXHAUSTED: () => apiError('noSpace'),
};

/** Only a command, a client, a large fleet, an hour or a later release makes a host, a keeper or a sync write these. */
const notWritten = [
  '/rollcall/registry/notes/',
  '/rollcall/registry/drained/',
  '/rollcall/registry/drained-nodes/',
  '/rollcall/registry/tags/',
  '/rollcall/usage/looks/',
  '/rollcall/usage/retired/',
  '/rollcall/registry/format',
  '/rollcall/registry/backlog',
  '/rollcall/registry/summary',
  '/rollcall/registry/jitter',
  '/rollcall/registry/own-datacenter',
  '/rollcall/usage/well-known',
  '/rollcall/usage/calendar',
];
const kinds = recordKinds.filter(
  ({ prefix, writers }) =>
    writers.some((it) => ['agent', 'sync', 'keeper'].includes(it)) && !notWritten.includes(prefix),
);

async function run(prepare: (site: BusySite) => void): Promise<BusySite> {
  const site = new BusySite();
  prepare(site);
  await site.start();
  await site.clock.runFor(5_000);
  await site.work();
  await site.clock.runFor(minute);
  return site;
}

let calm: Promise<BusySite> | undefined;
const calmSite = () => (calm ??= run(() => {}));

test('without faults, each kind of key is written as it is declared, and no task fails', async (t) => {
  const site = await calmSite();
  t.deepEqual(site.failing, []);
  const stored = new Set([...site.etcd.rows.keys()].map(kindOf));
  t.deepEqual(
    kinds.filter((kind) => !stored.has(kind)).map(({ prefix }) => prefix),
    [],
  );
  for (const [key, { lease, value }] of site.etcd.rows) {
    const kind = kindOf(key);
    t.truthy(kind, `${key} is of a declared kind`);
    const text = value.toString();
    t.is(text === '' ? 'empty' : /^[[{]/.test(text) ? 'JSON' : 'text', kind?.encoding, key);
    if (!notWritten.includes(kind!.prefix) && kind!.prefix !== '/rollcall/registry/syncs/')
      t.is(lease !== 0n, kind?.lifetime.by === 'lease', key);
  }
});

for (const kind of kinds) {
  for (const [code, error] of Object.entries(faults)) {
    test(`writes of ${kind.prefix} fail with ${code}, and are made once they work`, async (t) => {
      const site = await run((it) => {
        it.fault = (written) => (written.includes(kind) ? error() : undefined);
      });
      // Most hosts may not be the keeper, and only a denial fails an election. `doctor` finds the vacancy.
      // A keeper also leaves its office if it has no room for what follows from an expiry.
      const stepsDown = code === 'RESOURCE_EXHAUSTED' && /\/(held|failed|progress)/.test(kind.prefix);
      const isVacancy =
        stepsDown ||
        kind.prefix === '/rollcall/registry/keeper' ||
        (kind.prefix === '/rollcall/registry/syncs/' && code !== 'PERMISSION_DENIED');
      if (!isVacancy)
        t.true(
          site.failing.some((text) => text.endsWith(code)),
          `failing: ${site.failing}`,
        );
      site.fault = () => undefined;
      await site.clock.runFor(2 * minute);
      t.deepEqual(site.failing, []);
      // Only a keeper that has seen the expiry holds its instances. A successor sees it only after saved progress.
      const missesExpiry =
        kind.prefix === '/rollcall/registry/keeper' || (stepsDown && kind.prefix.includes('progress'));
      const expected = (await calmSite()).keys.filter(
        (key) => !missesExpiry || !/held|failed|vacant|\/db|label-hashes|0a000003/.test(key),
      );
      t.deepEqual(
        expected.filter((key) => !site.keys.includes(key)),
        [],
      );
      await site.stop();
    });
  }

  test(`a stop during a write of ${kind.prefix} ends all tasks`, async (t) => {
    const site = new BusySite();
    let isWriting = false;
    site.fault = (written) => {
      if (!written.includes(kind)) return undefined;
      isWriting = true;
      return new Promise((resolve) => site.clock.after(500, resolve));
    };
    await site.start();
    await site.work();
    for (let step = 0; step < 600 && !isWriting; step++) await site.clock.runFor(100);
    t.true(isWriting);
    await site.stop();
    await site.clock.runFor(minute);
    t.is(site.clock.pendingTimers, 0);
    t.deepEqual([...site.hostTasks.all(), ...site.syncTasks.all()], []);
  });
}

test('after an outage of the whole cluster, everything is written, and no host has written a complaint', async (t) => {
  const site = await run(() => {});
  site.fault = faults.UNAVAILABLE;
  site.etcd.down = faults.UNAVAILABLE();
  site.etcd.cut();
  await site.clock.runFor(5 * minute);
  site.etcd.down = undefined;
  site.fault = () => undefined;
  await site.clock.runFor(2 * minute);
  t.deepEqual(site.failing, []);
  const expected = (await calmSite()).keys.filter((key) => !/held|\/db|label-hashes|0a000003/.test(key));
  t.deepEqual(
    expected.filter((key) => !site.keys.includes(key)),
    [],
  );
  t.false(site.etcd.history.some(({ kv }) => kv!.value.includes('UNAVAILABLE')));
  await site.stop();
});

test('with a full disk, the tasks that save fail, and save everything once there is room', async (t) => {
  const site = await run((it) => {
    it.disk.state = 'full';
  });
  for (const name of ['a copy of the registry', 'the ACLs', 'checks.json', 'registrations.log']) {
    t.true(site.failing.includes(`save ${name}: ENOSPC`), `${name} in ${site.failing}`);
  }
  const problems = () =>
    JSON.parse(site.etcd.values[nodeKey('a')]!).problems.flatMap((text) => parseTaskProblem(text) ?? []);
  t.deepEqual(
    problems()
      .map(({ task }) => task)
      .sort(),
    ['save a copy of the registry', 'save the ACLs'],
  );
  site.disk.state = 'sound';
  await site.clock.runFor(minute + 1_000);
  t.deepEqual([site.failing, problems()], [[], []]);
  const files = (it: BusySite) => it.clock.outcome(it.disk.of(it.clock as never).list('/data'));
  t.deepEqual((await files(site)).sort(), (await files(await run(() => {}))).sort());
  await site.stop();
});

test('a host that may not read the optional keys reads them after a grant', async (t) => {
  const site = new BusySite();
  const { range } = site.etcd.service;
  const isOptional = (key: Buffer) => [memberListRecord.key(), subscriptionRecords.prefix].includes(key.toString());
  let denials = 0;
  site.etcd.service.range = (request, call) =>
    denials < 4 && isOptional(request.key) && ++denials
      ? Promise.reject(apiError('permissionDenied'))
      : range(request, call);
  await site.start();
  await site.work();
  await site.clock.runFor(20_000);
  t.is(denials, 2, 'it does not ask again at once');
  await site.clock.runFor(2 * minute);
  t.true(site.keys.includes(memberListRecord.key()) && site.keys.includes(`${trafficRecords.prefix}a~…`));
  await site.stop();
});

test('a sync whose source denies it, or is away, goes on when that ends', async (t) => {
  for (const error of [new KubernetesError(403, 'forbidden'), new Error('connect ECONNREFUSED')]) {
    const site = await run((it) => {
      it.kube.fails = () => error;
    });
    t.true(site.failing.some((text) => text.startsWith('read the services of Kubernetes')));
    site.kube.fails = () => undefined;
    await site.clock.runFor(minute);
    t.deepEqual([site.failing, site.keys], [[], (await calmSite()).keys]);
    await site.stop();
  }
});
