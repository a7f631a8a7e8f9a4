// What each interface of a real host answers for each form of a name.

import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { digShort } from '../../dns/harness/running-dns.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { spawnRollcall } from '../../harness/rollcall.ts';
import { startHttpInstance } from '../../proxy/xds/http-instance.ts';
import { assignmentsOf, rawClient } from '../../proxy/xds/raw-client.ts';
import { startXdsSite } from '../../proxy/xds/xds-site.ts';

/** The short name, the name in DNS, and the ports to which both lead. */
const forms = [
  ['db', 'db.service', ['a', 'b']],
  ['primary.db', 'primary.db.service', ['a']],
  ['V1.2.DB', 'V1.2.DB.service', ['b']],
  ['db.admin.port', 'db.service.admin.port', ['admin']],
  ['primary.old', 'primary.old.service.dc1', ['a']],
  ['b.db.instance', 'b.db.instance', ['b']],
] as const;

test('a name means the same in DNS, the proxy, xDS, both routes and the commands', async (t) => {
  t.timeout(240_000);
  const names = forms.flatMap(([short, inDns]) => [short, `${inDns}.consul`]);
  const [dns, http, ...routes] = await freePorts(2 + names.length);
  const site = await startXdsSite(t, [
    ...['--dns=true', `--dns-listen=127.0.0.1:${dns}`, '--domain=consul', `--proxy-http-listen=127.0.0.1:${http}`],
    ...names.map((name, at) => `--proxy-route=${routes[at]}=${name}`),
  ]);
  const [a, b, admin] = await Promise.all(['a', 'b', 'admin'].map((name) => startHttpInstance(t, name)));
  await site.put('db', 'a', { port: a.port, tags: ['primary'], ports: [{ name: 'admin', port: admin.port }] });
  await site.put('db', 'b', { port: b.port, tags: ['v1.2'] });
  await site.must('service alias set old db');
  const reached = (output: string) =>
    [a, b, admin].filter(({ port }) => RegExp(`\\b${port}\\b`).test(output)).map(({ name }) => name);
  const api = async (path: string) => (await fetch(`${site.api}/v1/rollcall/${path}`)).text();
  const through = async (port: number, host: string) => {
    const answers = new Set<string>();
    for (let count = 0; count < 4; count++) {
      const [response] = await nextEvent(
        request({ host: '127.0.0.1', port, path: '/0', headers: { host }, agent: false }).end(),
        'response',
      );
      answers.add(await text(response));
    }
    return [...answers].sort();
  };
  const watched = async (name: string) => {
    const watch = spawnRollcall(t, ['service', 'resolve', name, '--watch'], { CONSUL_HTTP_ADDR: site.api });
    await eventually(
      () => `a list in ${watch.output()}`,
      () => watch.stdout.includes('\n'),
    );
    await watch.end('SIGTERM');
    return watch.stdout;
  };
  const xds = rawClient(t, site.xdsPort);
  await eventually('the alias', async () => reached(await api('resolve/old')).length === 2);

  for (const [short, inDns, ports] of forms) {
    const full = `${inDns}.consul`;
    t.deepEqual(reached((await digShort(dns, full, 'SRV')).join()), ports, `DNS: ${full}`);
    t.deepEqual(await through(http, full), ports, `HTTP port: ${full}`);
    for (const name of [short, full]) {
      const answers = {
        route: await through(routes[names.indexOf(name)], 'any'),
        xds: reached(JSON.stringify(assignmentsOf(await xds.subscribe([name]).accept()))),
        resolve: reached(await api(`resolve/${name}`)),
        traefik: reached(await api(`traefik?service=${name}`)),
        command: reached((await site.must(`service resolve ${name}`)).stdout),
        watch: reached(await watched(name)),
      };
      for (const [way, answer] of Object.entries(answers)) t.deepEqual(answer, ports, `${way}: ${name}`);
    }
  }
  t.deepEqual(reached((await site.must('service wait primary.db.service.consul')).stdout), ['a']);
  t.deepEqual(reached((await site.must('service show db.service.consul')).stdout), ['a', 'b', 'admin']);
});

test('a name that cannot be meant is refused with the cause, and a service with dots can still be reached', async (t) => {
  const site = await startXdsSite(t);
  await site.put('orders.api', 'a', { port: 7 });
  const refusalOf = async (path: string) => {
    const response = await fetch(`${site.api}/v1/rollcall/${path}`);
    return `${response.status} ${await response.text()}`;
  };
  const foreign = /is not the name of a service: write .*NAME.service.rollcall.internal/;

  for (const path of ['resolve/', 'traefik?service=']) t.regex(await refusalOf(`${path}web.service.example`), foreign);
  for (const verb of ['resolve', 'resolve --watch', 'wait']) {
    const { code, stderr } = await site.run(`service ${verb} web.service.example`);
    t.is(code, 2);
    t.regex(stderr, foreign);
  }
  t.regex((await site.run('service split v2.web.service.consul a=1')).stderr, /says more than the name of a service/);
  t.regex(await refusalOf('resolve/geo.query.rollcall.internal'), /^400 .* is a prepared query/);
  t.regex(await refusalOf('resolve/orders.api'), /^400 .* write the service orders.api as orders-api/);
  for (const verb of ['resolve', 'wait']) t.regex((await site.must(`service ${verb} orders.api`)).stdout, /:7\n/);
  t.regex((await site.must('service wait orders-api.service.consul')).stdout, /:7\n/);
  const watch = spawnRollcall(t, ['service', 'resolve', 'orders.api', '--watch', `--endpoints=${site.endpoint}`]);
  await eventually('the advice', () => watch.stderr.includes('as orders-api'));
  t.is(watch.stdout, '');
  const [assignment] = assignmentsOf(await rawClient(t, site.xdsPort).subscribe(['web.service.example']).accept());
  t.deepEqual(assignment.endpoints, []);
  t.regex(
    await eventually('the finding', async () => /the client .*/.exec((await site.run('doctor')).stdout)?.[0]),
    foreign,
  );
});
