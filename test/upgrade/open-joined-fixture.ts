// `open-joined-fixture.ts DIRECTORY`: starts this build on an unpacked joined fixture, and uses the
// cluster. It fails if something no longer works, and prints what the cluster has stored, which
// fixtures.test.ts compares. That test runs it in a network namespace.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { withScope } from './installation.ts';
import { type JoinedExpected, JoinedSite, type Secrets } from './joined-site.ts';

async function keepsRights(site: JoinedSite, { app, management }: Secrets): Promise<void> {
  await site.answered(200, 1, 'GET /v1/kv/app/color', app);
  await site.answered(403, 1, 'GET /v1/kv/secret', app);
  await site.answered(403, 1, 'GET /v1/kv/app/color', '');
  // The host's join token allows `bill-*`, but not `db`.
  await site.answered(200, 1, 'PUT /v1/agent/service/register', management, { Name: 'bill-new', Port: 80 });
  await site.resolves(1, 'bill-new.service', ['127.0.0.21']);
  await site.answered(403, 1, 'PUT /v1/agent/service/register', management, { Name: 'db', Port: 80 });
}

/** A new copy of the sync continues the lease of the old one, and writes only what has changed. */
async function continuesSync(site: JoinedSite, { sync }: Secrets): Promise<void> {
  const instances = async () => (await site.read('--prefix', '/rollcall/services/cart-shop/')).kvs ?? [];
  await site.resolves(1, 'cart-shop.service', ['127.0.1.1', '127.0.1.2']);
  const [kept] = await instances();
  await site.startSync(sync, ['127.0.1.1', '127.0.1.3']);
  await site.resolves(1, 'cart-shop.service', ['127.0.1.1', '127.0.1.3']);
  const [first, added] = await instances();
  assert.ok(kept?.lease);
  assert.deepEqual([first, added?.lease], [kept, kept.lease]);
}

/** The old token admits a new host, but not the one that was removed. */
async function admitsHosts(site: JoinedSite, { host, management }: Secrets): Promise<void> {
  await site.startHost(3, `--join=${host}`);
  await site.resolves(3, 'front.query', ['127.0.0.21']);
  await site.startHost(2, `--join=${host}`);
  const readiness = async (): Promise<string> => (await site.request(2, 'GET /readyz', management)).text;
  await eventually('the removed host is refused', async () => /removed/.test(await readiness()));
}

const directory = process.argv[2]!;
const { revision, secrets } = JSON.parse(readFileSync(join(directory, 'expected.json'), 'utf8')) as JoinedExpected;
await withScope(async (t) => {
  const site = await JoinedSite.at(t, { bin: rollcallBin, directory });
  await Promise.all([1, 2, 3].map((number) => site.startCore(number, '--cert-lifetime=24h')));
  const ofCores = await site.coreData(revision);
  // Its certificate has expired, and it has no token: its key must be enough.
  await site.startHost(1);
  await site.answered(200, 1, 'GET /readyz', secrets.management);
  await site.resolves(1, 'front.query', ['127.0.0.21']);
  const ofHost = await site.hostData(secrets);
  await keepsRights(site, secrets);
  await continuesSync(site, secrets);
  await admitsHosts(site, secrets);
  console.log(JSON.stringify({ ofCores, ofHost }));
});
