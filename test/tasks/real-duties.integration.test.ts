// The duties that duties.test.ts cannot simulate, because they need certificates or a real Consul.

import { X509Certificate } from 'node:crypto';
import { mkdirSync, renameSync, rmdirSync } from 'node:fs';
import test from 'ava';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode, type Machine } from '../harness/joined-cluster.ts';
import { withTools } from '../harness/tools.ts';
import { bridgeRules, startBridgedSite } from '../sync/consul/bridged-site.ts';

const endOf = (machine: Machine): number => Date.parse(new X509Certificate(machine.file('tls/cert.pem')).validTo);

/** Not even root can replace a directory with a file. Returns what ends the fault. */
function refuseWrites(path: string): () => void {
  renameSync(path, `${path}.kept`);
  mkdirSync(path);
  return () => {
    rmdirSync(path);
    renameSync(`${path}.kept`, path);
  };
}

test('machines that cannot save a certificate use it from memory, and save it once they can', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1, '--cert-lifetime=25s');
  const host = await (await hostNode(t, 'a')).start(await core.token());
  const allowAll = [core, host].map((machine) => refuseWrites(`${machine.directory}/tls/cert.pem`));
  const latestEndMs = Date.now() + 26_000;
  for (const machine of [core, host]) await machine.logs(/cannot save the certificate of this machine/);
  await eventually('the saved certificates have expired', () => Date.now() > latestEndMs);
  // The right to a new service takes a new connection.
  await host.register('web');
  await host.logs(/registered .*services\/web\/a~/);
  for (const allow of allowAll) allow();
  await eventually('both have new certificates', () => [core, host].every((machine) => endOf(machine) > Date.now()));
  await eventually('the host is connected', async () => (await fetch(`http://${host.endpoint}/readyz`)).ok);
  await core.hasInstances('web/a');
  t.pass();
});

withTools('consul')('a bridge goes on after Consul has denied its writes, and in a full cluster', async (t) => {
  t.timeout(240_000);
  const site = await startBridgedSite(t, '--quota-backend-bytes=1000000');
  const [host, bridge] = await Promise.all([site.host('host-1'), site.bridge('--export')]);
  await site.setBridgeRules(bridgeRules.replaceAll('write', 'read'));
  await host.put('agent/service/register', { Name: 'web', Port: 81 });
  await eventually('the export fails', async () => (await bridge.failing()).includes('export to Consul'));
  await site.setBridgeRules(bridgeRules);
  await site.consulHas('web', 'host-1-rollcall web');

  let puts = 0;
  await eventually('the cluster is full', async () => {
    return /space exceeded/.test((await site.rollcall('put', `ballast/${puts++}`, 'x'.repeat(120_000))).stderr);
  });
  await site.register('vm-a', 'db', 'passing');
  await host.has('db', 'vm-a db');
  await eventually('no task fails', async () => (await bridge.failing()).length === 0);
  t.is(await bridge.running.end('SIGTERM').then(() => bridge.running.child.exitCode), 0);
});
