// A real Prometheus scrapes a secured cluster with the configuration of docs/guides/monitoring.md. Only the ports
// and the interval differ.

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { peopleOf } from '../access/people.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { withConsulPrometheus } from '../harness/prometheus.ts';
import { spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';

const manual = readFileSync(join(import.meta.dirname, '../../docs/guides/monitoring.md'), 'utf8');

withConsulPrometheus('Prometheus finds and scrapes core nodes and hosts as the manual says', async (t) => {
  t.timeout(120_000);
  const [ofHost, ofServer, config, ownJob] = Array.from(manual.matchAll(/```yaml\n([^`]*)```/g), ([, text]) => text!);
  const [[core], [metrics, web]] = await Promise.all([foundCluster(t, 1), freePorts(2)]);
  const [services, directory] = [temporaryDirectory(t), temporaryDirectory(t)];
  writeFileSync(join(services, 'rollcall-host.yaml'), ofHost!.replace('9102', `${metrics}`));
  writeFileSync(join(services, 'rollcall-server.yaml'), ofServer!.replace('2379', core.endpoint.split(':')[1]!));
  for (const [name, status] of Object.entries({ shop: 'passing', broken: 'critical' })) {
    const definition = `{service: ${name}, port: ${metrics}, tags: [metrics], checks: [{ttl: 1h, status: ${status}}]}`;
    writeFileSync(join(services, `${name}.yaml`), definition);
  }
  const host = await hostNode(t, 'a');
  await host.start(await core.token(), `--config-dir=${services}`, `--listen-metrics-urls=http://127.0.0.1:${metrics}`);
  await core.run('user', 'add', 'prometheus:secret');
  writeFileSync(join(directory, 'rollcall.password'), 'secret\n');
  writeFileSync(join(directory, 'rollcall-ca.pem'), core.file('tls/ca.pem'));
  const rules = 'rollcall.rules.yml';
  copyFileSync(join(import.meta.dirname, '../../deploy/prometheus', rules), join(directory, rules));
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, (config! + ownJob).replaceAll('127.0.0.1:8500', host.endpoint).replace('15s', '2s'));
  const flags = [`--config.file=${file}`, `--storage.tsdb.path=${directory}/data`];
  spawnProgram(t, ['prometheus', ...flags, `--web.listen-address=127.0.0.1:${web}`]);

  const ofRollcall = ['etcd_server_has_leader{instance="a"}', 'rollcall_agent_has_lease{job="rollcall-host"}'];
  for (const query of [...ofRollcall, 'up{job="shop"}']) {
    const answer = () => fetch(`http://127.0.0.1:${web}/api/v1/query?${new URLSearchParams({ query })}`);
    await eventually(query, () =>
      answer().then(
        async (it) => (await it.text()).includes('"1"]'),
        () => false,
      ),
    );
  }
  const targets = await fetch(`http://127.0.0.1:${web}/api/v1/targets?state=active`);
  t.notRegex(await targets.text(), /broken/);
});

test('Basic authentication opens only /metrics, is paced like a login, and ends with the password', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  await core.run('user', 'add', 'prometheus:secret');
  const statusOf = async (password: string, path = '/metrics') =>
    (await peopleOf(core).visit({ auth: `prometheus:${password}` })(path)).status;
  t.is(await statusOf('secret'), 200);
  t.not(await statusOf('secret', '/version'), 200);

  const order: number[] = [];
  const wrong = statusOf('wrong').then((status) => order.push(status));
  await core.logs(/wrong user or password/);
  const startMs = performance.now();
  order.push(await statusOf('secret'));
  await wrong;
  t.deepEqual(order.toSorted(), [200, 401]);
  t.true(order[0] === 401 || performance.now() - startMs > 300, 'a remembered password waits for the wrong one');

  await core.run('user', 'delete', 'prometheus');
  await core.run('user', 'add', 'prometheus:other');
  t.deepEqual([await statusOf('secret'), await statusOf('other')], [401, 200]);
  await core.run('auth', 'passwords', 'off');
  t.not(await statusOf('other').catch(() => 0), 200);
});
