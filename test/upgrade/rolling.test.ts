// The rolling upgrade of docs/guides/upgrade.md, from the last release to this build, in a cluster without TLS or users.

import { networkClient } from '../../common/client/network-client.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { lastRelease, missingRelease } from '../harness/releases.ts';
import { rollcallBin, type Scope } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { fill, lostFrom, observe, observeCommands, undoOldChanges } from './rolling-data.ts';
import { oldBin, oldCore, RollingSite, startHost } from './rolling-site.ts';

async function startSite(t: Scope): Promise<RollingSite> {
  const names = ['core-1', 'core-2', 'core-3'];
  const machines = await Promise.all(names.map((name) => oldCore(t, name, 'http')));
  const peers = machines.map(({ args }, i) => `${names[i]}=${/--listen-peer-urls=(\S+)/.exec(args.join(' '))![1]}`);
  const cores = machines.map((machine, i) => ({ name: names[i]!, machine, flags: [`--initial-cluster=${peers}`] }));
  await Promise.all(cores.map(({ machine, flags }) => machine.start(...flags)));
  const endpoints = machines.map(({ endpoint }) => `http://${endpoint}`);
  const flags = [`--endpoints=${endpoints}`];
  const hosts = await Promise.all([startHost(t, 'host-a', flags), startHost(t, 'host-b', flags)]);
  const parts = { clock: realClock, random: systemRandom, log: silentLogger };
  const client = networkClient({ ...parts, endpoints, connectTimeoutMs: 20_000 });
  t.teardown(() => client.close());
  return new RollingSite(t, { cores, hosts, access: { client, flags, token: '' } });
}

testUnless(missingRelease(lastRelease))(
  'a cluster of the last release is upgraded under requests, and keeps its data and its answers',
  async (t) => {
    t.timeout(600_000);
    const site = await startSite(t);
    const [first, second] = site.hosts;
    const filled = await fill(site);
    const before = await observe(site, filled);
    const printed = await observeCommands(site, oldBin);
    await site.startClients();

    await site.upgradeCores();
    t.deepEqual(lostFrom(before, await observe(site, filled)), [], 'with old hosts');
    t.regex(await site.admin(oldBin, 'service', 'list'), /web/);
    await site.upgradeHost(first);
    await site.upgradeHost(second);

    t.deepEqual(await site.stopClients(), []);
    t.deepEqual(lostFrom(before, await observe(site, filled)), []);
    t.deepEqual(lostFrom(printed, await observeCommands(site, rollcallBin)), []);
    await undoOldChanges(site, filled);
  },
);
