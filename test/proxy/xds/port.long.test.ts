// The xDS port of a real host, with clients that misbehave: bad requests, limits, rejections, tokens, and drains.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { holderRows, modeRow, policyRow, putRows } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { ads, assignmentsOf, framed, rawClient, slotsOf } from './raw-client.ts';
import { reaches, startXdsSite } from './xds-site.ts';

test('bad xDS requests are refused, and other streams of the same connection go on', async (t) => {
  const site = await startXdsSite(t);
  await site.put('web', 'a', { port: 1 });
  const client = rawClient(t, site.xdsPort);
  const good = client.subscribe(['web']);
  await good.accept();
  const endOf = (act: (stream: ReturnType<typeof client.open>) => void, method = ads): Promise<string> => {
    const stream = client.open(method);
    act(stream);
    return stream.status();
  };
  const names = (count: number, start: string) => Array.from({ length: count }, (_, at) => `${start}-${at}`);

  t.regex(await endOf((it) => it.write(framed(Buffer.from([0x12, 0x7f, 1])))), /^13 /);
  t.regex(await endOf((it) => it.write(framed(Buffer.alloc(0), 2 ** 30))), /^8 .*larger than max/);
  t.is(await endOf((it) => it.send({ resourceNames: ['web'] })), '3 the request has no type_url');
  const odd = rawClient(t, site.xdsPort);
  t.deepEqual(slotsOf(await odd.subscribe(['x'.repeat(254), '', '*', 'web']).accept()), ['a']);
  t.is((await odd.subscribe(names(1_001, 'g0')).accept()).resources.length, 1_000);
  odd.close();
  t.regex(await endOf((it) => it.send({}), { ...ads, path: ads.path.replace('Stream', 'Delta') }), /^12 /);
  t.is((await fetch(`http://127.0.0.1:${site.xdsPort}/`)).status, 505);

  const greedy = rawClient(t, site.xdsPort, { id: 'greedy' });
  for (let at = 0; at < 4; at++) await greedy.subscribe(names(1_000, `g${at}`)).accept();
  await greedy.subscribe(names(999, 'g4')).accept();
  t.true((await greedy.subscribe(['web', ...names(999, 'g5')]).accept()).resources.length < 1_000);
  t.deepEqual(slotsOf(await rawClient(t, site.xdsPort, { id: 'modest' }).subscribe(['new']).accept()), []);
  await eventually('doctor names the limit', async () =>
    /^(?=.*xDS names[^\n]*node greedy).*greedy[^\n]* gets no answer for some names/s.test(
      (await site.run('doctor')).stdout,
    ),
  );
  await site.put('web', 'b', { port: 2 });
  t.deepEqual(slotsOf(await good.accept()), ['a', 'b']);
});

test('a client that rejects its endpoints is named by doctor and by a drain, until it accepts them', async (t) => {
  const site = await startXdsSite(t);
  for (const [port, id] of ['a', 'b', 'c'].entries()) await site.put('web', id, { port: port + 1 });
  const stream = rawClient(t, site.xdsPort, { id: 'billing', userAgentName: 'raw' }).subscribe(['web']);
  await stream.accept();

  const drain = site.run('service drain web a --timeout 2s');
  stream.answer(await stream.next(), { errorDetail: { message: 'no \u001b[31mthanks' } });

  t.like(await drain, { code: 1 });
  t.regex((await drain).stderr, /not confirmed by billing \(raw at 127\.0\.0\.1:\d+\) through host on host-a/);
  const { stdout } = await eventually('the finding', async () => {
    const doctor = await site.run('doctor');
    return doctor.stdout.includes('the client ') && doctor;
  });
  t.regex(stdout, /billing .* rejects the endpoints of web, and keeps what it had: no \\u001b\[31mthanks/);
  await site.put('web', 'd', { port: 4 });
  t.deepEqual(slotsOf(await stream.accept()), ['b', 'c', 'd']);
  t.regex(
    (await site.must('service drain web a')).stderr,
    /cannot vouch for billing .* open requests cannot be counted/,
  );
  await eventually('no finding', async () => !(await site.run('doctor')).stdout.includes('the client '));
});

for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
  test(`after ${signal}, the next host confirms no drain until its client has returned and is idle`, async (t) => {
    const site = await startXdsSite(t, ['--lease-ttl=5s']);
    for (const [port, id] of ['a', 'b'].entries()) await site.put('web', id, { port: port + 1 });
    await site.put('db', 'a', { port: 3 });
    const { versionInfo } = await rawClient(t, site.xdsPort).subscribe(['web']).accept();
    await eventually('the list is saved', () => existsSync(join(site.directory, 'host/host-clients.json')));
    await site.host.end(signal);
    await site.startHost();

    await site.must('service drain db a');
    const stranger = rawClient(t, site.xdsPort);
    await stranger.subscribe(['web']).accept();
    stranger.close();
    t.regex((await site.run('service drain web a --timeout 1s')).stderr, /not confirmed by raw .*\(not reconnected\)/);
    const returned = rawClient(t, site.xdsPort);
    await returned.subscribe(['web'], { versionInfo }).accept();
    const report = returned.reportLoad('web');
    report({ a: 2, b: 1 });
    t.regex(
      (await site.run('service drain web a --timeout 2s')).stderr,
      /still in progress: 2 requests at web\/a from raw/,
    );
    report({ b: 1 });
    t.notRegex((await site.must('service drain web a')).stderr, /cannot vouch/);
  });
}

test('an xDS stream sees what its token may read at each moment', async (t) => {
  const site = await startXdsSite(t);
  const put = (...rows: Parameters<typeof putRows>[1]) => putRows(site.endpoint, rows);
  await site.serve('web', 'a~1~x');
  await site.put('db', 'a~1~x', { port: 1 });
  await put(modeRow('enforce'), ...holderRows('shop', 'read service web', 'read node *'));
  await eventually('ACLs', async () => (await fetch(`${site.api}/v1/agent/self`)).status === 403);
  const client = rawClient(t, site.xdsPort);
  const withToken = (token: string) => client.subscribe(['web', 'db'], { headers: { 'x-consul-token': token } });
  const counts = async (stream: ReturnType<typeof withToken>) =>
    assignmentsOf(await stream.accept()).map(({ clusterName, endpoints }) => `${clusterName} ${endpoints.length}`);

  t.deepEqual(await counts(withToken('')), ['web 0', 'db 0']);
  t.is(await withToken('unknown').status(), '16 ACL not found');
  const stream = withToken('shop');
  t.deepEqual(await counts(stream), ['web 1', 'db 0']);
  writeFileSync(join(site.directory, 'token'), 'shop\n');
  await reaches(await site.dial('node', 'web', `--token-file=${site.directory}/token`), ['a~1~x']);
  await put(policyRow('shop', 'read service db', 'read node *'));
  t.deepEqual(await counts(stream), ['web 0', 'db 1']);
  await site.must('del /rollcall/acl/tokens/shop');
  t.deepEqual(await counts(stream), ['db 0']);
});

test('a host that cannot know sends nothing, and answers when its cluster is back', async (t) => {
  const site = await startXdsSite(t, ['--data-dir=']);
  await site.put('web', 'a', { port: 1 });
  await Promise.all([site.core.end('SIGTERM'), site.host.end('SIGKILL')]);
  await site.startHost();
  const client = rawClient(t, site.xdsPort);
  const streams = [client.subscribe(['web']), client.subscribe(['web'], { kind: 'listener' })];
  // This refusal shows that the requests before it have arrived.
  const bad = client.open(ads);
  bad.send({});
  await bad.status();
  t.deepEqual(
    streams.flatMap(({ responses }) => responses),
    [],
  );

  await site.startCore();

  t.deepEqual(slotsOf(await streams[0]!.accept()), ['a']);
  t.is((await streams[1]!.accept()).resources.length, 1);
});

test('a gRPC client gets 100 instances with the shares of the split, and Envoy gets all', async (t) => {
  const site = await startXdsSite(t);
  await Promise.all(Array.from({ length: 150 }, (_, at) => site.put('web', `i${at}`, { port: at + 1 })));
  await site.put('web', 'canary', { port: 999, tags: ['canary'] });
  await site.must('service split web canary=10');
  const endpointsFor = (userAgentName: string) =>
    eventually('the split', async () => {
      const [assignment] = assignmentsOf(
        await rawClient(t, site.xdsPort, { userAgentName }).subscribe(['web']).accept(),
      );
      return assignment!.endpoints.some((it) => it.loadBalancingWeight.value === 100_000) && assignment!.endpoints;
    });

  t.deepEqual([(await endpointsFor('gRPC Go')).length, (await endpointsFor('envoy')).length], [100, 151]);
});
