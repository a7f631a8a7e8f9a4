// Callers, errors and traffic with real processes: on etcd with least rights, under ACLs, with containers,
// and beside a real Prometheus.

import { writeFileSync } from 'node:fs';
import { createServer, get, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { holderRows, modeRow, putRows, tokenRow } from '../../access/acl/records.ts';
import { startFakeEngine } from '../../agent/docker/fake-engine.ts';
import { Etcd } from '../../harness/etcd.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { withConsulPrometheus } from '../../harness/prometheus.ts';
import { memoryDirectory, spawnProgram, spawnRollcall } from '../../harness/rollcall.ts';
import { withEtcd } from '../../harness/tools.ts';
import { commands, startCore, startHost, startWeb } from '../sites/real-sites.ts';

async function serve(t: ExecutionContext, listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  t.teardown(() => server.close().closeAllConnections());
  await nextEvent(server, 'listening');
  return (server.address() as AddressInfo).port;
}

type Commands = ReturnType<typeof commands>;

const outputWith = (cli: Commands, line: string, pattern: RegExp) =>
  eventually(`${line} to show ${pattern}`, async () => {
    const { stdout } = await cli.run(line);
    return pattern.test(stdout) ? stdout : undefined;
  });

withEtcd('a broken canary is found on etcd, by hosts with least rights', async (t) => {
  const { endpoint } = await Etcd.launch(t);
  const directory = join(memoryDirectory(t), 'users');
  const open = commands(t, endpoint);
  await open.ok(`auth setup --dir ${directory}`);
  for (const node of ['a', 'b']) await open.ok(`auth setup --dir ${directory} --agent ${node} --services web`);
  await open.ok(`auth setup --dir ${directory} --keeper a`);
  await open.ok('auth enable');
  const user = (name: string) => [`--user=${name}`, `--password-file=${join(directory, name)}`];
  const [reader, ofB] = [
    commands(t, endpoint, ...user('rollcall-reader')),
    commands(t, endpoint, ...user('rollcall-agent-b')),
  ];
  const delivered: unknown[] = [];
  const hook = await serve(t, async (request, response) => {
    delivered.push(...((await json(request)) as { entries: unknown[] }).entries);
    response.end();
  });
  const hooks = [`--webhook=http://127.0.0.1:${hook}/`, '--webhook-on=errors'];
  const a = await startHost(t, endpoint, '--node=a', ...hooks, ...user('rollcall-agent-a'));
  const b = await startHost(t, endpoint, '--node=b', ...user('rollcall-agent-b'));
  const watchErrors = ['service', 'watch', 'web', '--on=errors', `--endpoints=${endpoint}`, ...user('rollcall-reader')];
  const watch = spawnRollcall(t, watchErrors);
  const runner = spawnRollcall(t, [...watchErrors, '--', 'env']);
  let count = 0;
  const canary = await serve(t, (_, response) => response.writeHead(count++ % 3 === 0 ? 500 : 200).end());
  await a.api('/v1/agent/service/register', { Name: 'web', ID: 'web-1', Port: await startWeb(t, 'ok') });
  await b.api('/v1/agent/service/register', { Name: 'web', ID: 'web-2', Port: canary, Tags: ['canary'] });
  const load = setInterval(() => [a, b].map((host) => host.through('web.service').catch(() => {})), 25);
  t.teardown(() => clearInterval(load));

  const seen = /passing, but 2 of 2 hosts see errors: \d+ % 5xx/;
  t.regex(await outputWith(reader, 'explain web', seen), /web-2 at [^\n]+\n[^\n]+\n {2}passing, but/);
  for (const line of ['service list', 'service show web']) t.regex(await reader.ok(line), seen);
  t.regex(await reader.ok('explain'), /\nweb +errors +2\/2 +web-2 on b: passing, but/);
  t.regex((await reader.run('doctor')).stdout, /\nwarning {2}traffic: web\/web-2 on b is passing, but/);
  await outputWith(reader, 'service history web', /errors +web\/web-2 +b +- +\d of 2 hosts see/);
  await eventually('the watch', () => / errors +web\/web-2 /.test(watch.stdout));
  await eventually('the command', () => /^ROLLCALL_EVENT_STATUS=$/m.test(runner.stdout));
  await eventually('the webhook', () => delivered.length > 0);
  t.like(delivered, [{ event: 'errors', kind: 'traffic', service: 'web', name: 'web-2' }]);
  t.regex(await reader.ok('service callers web'), /\na +web +- +proxy +any +dc1 .+\nb +web +- +proxy/);

  const traffic = await eventually('traffic of both hosts', async () => {
    const table = JSON.parse(await ofB.ok('service traffic web --duration 3s -w json'));
    return table.hosts === 2 && table.instances[1].failed > 0 ? table : undefined;
  });
  t.like(traffic.instances, [
    { id: 'web-1', failed: 0, hosts: 2 },
    { id: 'web-2', tags: ['canary'] },
  ]);
  t.true(traffic.instances[0].perSecond > 0 && traffic.instances[0].p99Ms >= traffic.instances[0].p50Ms);
  await reader.refused('service traffic web', /permission denied.*write \/rollcall\/usage\/looks\//);
  for (const key of ['callers/a~host', 'traffic/a~host']) await ofB.refused(`put /rollcall/usage/${key} x`, /denied/);
});

test('an instance that hangs is reported where it is registered, although its clients are elsewhere and give up', async (t) => {
  const [dc1, dc2] = [await startCore(t), await startCore(t)];
  const [here, there] = [commands(t, dc1), commands(t, dc2)];
  await here.ok(`datacenter add dc2 --urls=${dc2}`);
  await there.ok(`datacenter add dc1 --urls=${dc1}`);
  await here.ok(`put /rollcall/services/web/web-1 127.0.0.1:${await startWeb(t, 'ok')}`);
  await here.ok(`put /rollcall/services/web/web-2 127.0.0.1:${await serve(t, () => {})}`);
  const far = await startHost(t, dc2, '--node=far', '--datacenter=dc2');
  const port = far.args
    .find((arg) => arg.startsWith('--proxy-http-listen'))!
    .split(':')
    .at(-1);
  const request = { host: '127.0.0.1', port, headers: { host: 'web.service.dc1.rollcall.internal' } };
  const send = () => get({ ...request, signal: AbortSignal.timeout(900) }, (it) => it.resume()).on('error', () => {});
  const load = setInterval(send, 100);
  t.teardown(() => clearInterval(load));

  const text = await outputWith(
    here,
    'explain web',
    /web-2 at [^\n]+\n[^\n]+\n {2}passing, but the only host that calls it sees errors: 100 %/,
  );
  t.regex(text, /seen by far \(dc2\)/);
  t.regex(await here.ok('service callers web'), /\nfar \(dc2\) +- +- +proxy +any +dc1/);
  t.regex(await there.ok('service traffic web --duration 2s'), /\nweb-2 +- \(dc1\) .+ 100\.0 %/);
});

test('tokens, routes and containers name a caller, and ACLs filter what the API shows', async (t) => {
  const core = await startCore(t);
  const cli = commands(t, core);
  const engine = await startFakeEngine(t);
  engine.set({ name: 'cart', ports: { '80/tcp': '0.0.0.0:8080' }, env: ['SERVICE_NAME=cart'], address: '127.0.0.9' });
  const identity = { serviceIdentities: [{ name: 'billing', datacenters: [] }] };
  const narrow = holderRows('narrow', 'read service db', 'read service billing', 'read node *');
  const rights = [...narrow, ...holderRows('nodeless', 'read service *'), tokenRow('billing', identity)];
  await putRows(core, [...rights, modeRow('enforce')]);
  await cli.ok(`put /rollcall/services/db/db-1 127.0.0.1:${await startWeb(t, 'ok')}`);
  const route = await freePort();
  const flags = [`--docker=unix://${engine.path}`, `--proxy-route=${route}=db?caller=reports`];
  const host = await startHost(t, core, '--node=a', ...flags);
  const read = (path: string, token: string) => fetch(host.url + path, { headers: { 'X-Consul-Token': token } });

  await read('/v1/health/service/db', 'billing');
  const socket = connect(route, '127.0.0.1');
  t.teardown(() => socket.destroy());
  const [response] = await nextEvent(
    get(`${host.url}/v1/catalog/service/db`, { localAddress: '127.0.0.9' }),
    'response',
  );
  response.resume();
  await outputWith(
    cli,
    'service callers db',
    /cart +billing \(token\) +api.+cart \(container\) +api.+reports \(route\) +proxy/s,
  );

  const shown = await (await read('/v1/rollcall/callers/db', 'narrow')).json();
  t.deepEqual(
    (shown as { caller?: { service: string }; hostServices: string[] }[]).map((row) => [
      row.caller?.service,
      row.hostServices,
    ]),
    [
      ['billing', []],
      [undefined, []],
      [undefined, []],
    ],
  );
  t.deepEqual(await (await read('/v1/rollcall/callers/db', 'nodeless')).json(), []);
  t.is((await read('/v1/rollcall/callers/cart', 'narrow')).status, 403);
});

withConsulPrometheus('Prometheus makes no service used, and the commands say what they know', async (t) => {
  const core = await startCore(t);
  const cli = commands(t, core);
  t.regex(await cli.ok('service callers --unused 7d'), /No host has reported yet/);
  const port = await startWeb(t, '');
  for (const name of ['web', 'db', 'old']) await cli.ok(`put /rollcall/services/${name}/one 127.0.0.1:${port}`);
  const host = await startHost(t, core, '--node=a');
  await startHost(t, core, '--node=quiet', '--report-usage=false');
  const directory = memoryDirectory(t);
  const scrape = { job_name: 'all', consul_sd_configs: [{ server: new URL(host.url).host }] };
  writeFileSync(join(directory, 'config.yml'), JSON.stringify({ scrape_configs: [scrape] }));
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--config.file=${directory}/config.yml`, `--storage.tsdb.path=${directory}`];
  spawnProgram(t, ['prometheus', ...flags, `--web.listen-address=${address}`]);
  await eventually('three targets', async () => {
    const metrics = await fetch(`http://${address}/metrics`).then(
      (response) => response.text(),
      () => '',
    );
    return /^prometheus_sd_discovered_targets\{config="all".*\} 3$/m.test(metrics);
  });
  await host.api('/v1/health/service/web?passing');
  await host.ports('db.service');
  await host.ports('wbe.service');
  await host.api('/v1/health/service/we.b');
  await host.api(`/v1/health/service/web?tag=${encodeURIComponent('\x1b[2J')}`);

  const missing = await outputWith(cli, 'service callers --missing', /\[2j/);
  t.regex(missing, /\nwbe +- +web +dns +a /);
  t.regex(missing, /\nwe\.b +- +web +api +a /);
  t.false(missing.includes('\x1b'));
  const unused = await cli.ok('service callers --unused 7d');
  t.regex(unused, /^SERVICE +INSTANCES +LAST\nold +1 +no use is known\n\n1 host reports.+less than the time/);
  t.regex(unused, /missing or incomplete: quiet\.\n.+whole registry.+ on a\.\n/);
  t.like(JSON.parse(await cli.ok('service callers old -w json')), { callers: [], notReporting: ['quiet'] });
  await cli.refused('service callers odl', /does not exist.*did you mean old/);
  await cli.refused('service callers web --missing', /needs one of these/);
  await cli.refused('service callers --unused soon', /is not a time/);
  await cli.refused('service traffic odl', /has no instance; did you mean old/);
});

test('a service whose last host stops is an alarm everywhere, until it is retired', async (t) => {
  const core = await startCore(t);
  const cli = commands(t, core);
  const user = await startHost(t, core, '--node=user');
  const owner = await startHost(t, core, '--node=owner');
  for (const Name of ['ledger', 'probed'])
    await owner.api('/v1/agent/service/register', { Name, Port: await startWeb(t, 'ok') });
  await outputWith(cli, 'service list', /ledger.*probed/s);
  await owner.running.end('SIGINT');
  const ask = (name: string, agent: string) =>
    fetch(`${user.url}/v1/health/service/${name}`, { headers: { 'user-agent': agent } });
  await ask('probed', 'rollcall-agent');
  for (const name of ['legder', 'ledger']) await ask(name, 'billing');

  const findings = await outputWith(
    cli,
    'doctor',
    /PROBLEM {2}services: ledger has no instance since .* callers on user/,
  );
  t.notRegex(findings, /legder|probed/);
  await outputWith(cli, 'service history ledger', /no-instance +service ledger .* callers on user/);
  const metrics = async (): Promise<string> => (await user.api('/metrics')).text();
  t.regex(await metrics(), /^rollcall_service_without_instance\{service="ledger"\} 1$/m);
  const page = get(`${user.url}/ui/data/stream`);
  t.teardown(() => page.destroy());
  let sent = '';
  page
    .on('error', () => {})
    .on('response', (response) => response.on('error', () => {}).on('data', (chunk) => (sent += chunk)));
  await eventually('the row', () => /"name":"ledger"[^}]*"vacantSince"/.test(sent));
  t.is((await user.api('/ui/data/service/ledger')).status, 200);

  await cli.refused('service retire legder', /not known to have had an instance/);
  await cli.ok('service retire ledger');
  t.notRegex((await cli.run('doctor')).stdout, /ledger/);
  await outputWith(cli, 'service history ledger', /no-instance-ended .* it was retired/);
  await eventually('the end of the row', () => sent.includes('"goneServices":["ledger"]'));
  t.notRegex(await metrics(), /^rollcall_service_without_instance\{/m);
  await cli.ok('service retire ledger --undo');
  t.regex((await cli.run('doctor')).stdout, /ledger has no instance/);
});
