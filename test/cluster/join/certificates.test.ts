// Certificates that renew themselves, and a CA that is replaced, while clients work.

import { X509Certificate } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import test from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { foundCluster, hostNode, type Machine, steadyLoad } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

const endOf = (machine: Machine): number => Date.parse(new X509Certificate(machine.file('tls/cert.pem')).validTo);

test('certificates renew themselves, and machines that were off for longer come back', async (t) => {
  t.timeout(180_000);
  const [first, , third] = (await foundCluster(t, 3, '--cert-lifetime=25s')) as [Machine, Machine, Machine];
  const token = await first.token('--uses=2');
  const [running, off] = await Promise.all(
    ['host-4', 'host-5'].map(async (name) => (await hostNode(t, name)).start(token)),
  );
  await Promise.all([third.process.end('SIGTERM'), off!.process.end('SIGINT')]);
  const load = steadyLoad(t, first);
  const lastEndMs = Math.max(...[first, third, running!, off!].map(endOf));
  await eventually('all certificates have expired', () => Date.now() > lastEndMs + 1_000);
  t.true(endOf(running!) > lastEndMs);
  await Promise.all([third.start(), off!.start(token)]);
  await Promise.all([running!.register('web'), off!.register('web')]);
  await third.hasInstances('web/host-4', 'web/host-5');
  t.deepEqual((await load.stop()).failures, []);
  t.notRegex(running!.process.output(), /cannot renew|expires soon|lease lost/);
});

test('the CA is replaced while the cluster serves, and machines that missed it come back', async (t) => {
  t.timeout(240_000);
  const [first, , third] = (await foundCluster(t, 3)) as [Machine, Machine, Machine];
  const token = await first.token();
  const [running, off] = await Promise.all(
    ['host-4', 'host-5'].map(async (name) => (await hostNode(t, name)).start(token)),
  );
  const copied = memoryDirectory(t);
  cpSync(`${first.directory}/tls`, copied, { recursive: true });
  await Promise.all([third.process.end('SIGTERM'), off!.process.end('SIGINT')]);
  const load = steadyLoad(t, first);
  t.regex(await first.run('cert', 'rotate'), /when they return: core-3, host-5\nThe old CA is not accepted any more/);
  const oldRoot = [`--cacert=${copied}/ca.pem`, `--cert=${copied}/root-cert.pem`, `--key=${copied}/root-key.pem`];
  await eventually('the old certificate of root is refused', async () => {
    const { stderr } = await runToEnd([`--endpoints=${first.endpoint}`, ...oldRoot, 'get', 'a']);
    return /does not accept the client certificate/.test(stderr);
  });
  // The token names the old CA.
  const late = await hostNode(t, 'host-6');
  await Promise.all([third.start(), off!.start(), late.start(token)]);
  for (const host of [running!, off!, late]) await host.register('web');
  await third.hasInstances('web/host-4', 'web/host-5', 'web/host-6');
  t.deepEqual((await load.stop()).failures, []);
  for (const machine of [third, running!, off!]) {
    await eventually('it trusts only the new CA', () => machine.file('tls/ca.pem') === first.file('tls/ca.pem'));
  }
  t.false(first.file('tls/machine.json').includes(JSON.stringify(readFileSync(`${copied}/ca-key.pem`, 'utf8'))));
});
