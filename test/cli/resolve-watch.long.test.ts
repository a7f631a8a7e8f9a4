// `service resolve --watch` and the agent's routes for direct clients, with a real host.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { ResolvedList } from '../../registry/direct/resolved-list.ts';
import { holderRows, modeRow, putRows } from '../access/acl/records.ts';
import { eventually } from '../harness/eventually.ts';
import { spawnRollcall } from '../harness/rollcall.ts';
import { startXdsSite, type XdsSite } from '../proxy/xds/xds-site.ts';

async function siteWithWeb(t: ExecutionContext, flags: readonly string[] = []): Promise<XdsSite> {
  const site = await startXdsSite(t, flags);
  await site.put('web', 'a', { port: 1 });
  await site.put('web', 'canary', { address: 'fd00::2', port: 2, tags: ['canary'] });
  await site.must('service split web canary=10');
  return site;
}

/** The command appends each list to a file, and fails while the file `broken` exists. */
function watch(t: ExecutionContext, site: XdsSite, env: Record<string, string> = { CONSUL_HTTP_ADDR: site.api }) {
  const [log, broken] = [join(site.directory, 'lists'), join(site.directory, 'broken')];
  const command = ['sh', '-c', '! test -e "$2" && cat >> "$1"', 'sh', log, broken];
  const args = ['service', 'resolve', 'web', '--watch', '-w', 'json', `--endpoints=${site.endpoint}`, '--', ...command];
  const running = spawnRollcall(t, args, env);
  const lists = (): string[] =>
    (existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : []).map((line) =>
      (JSON.parse(line) as ResolvedList).instances
        .map(({ hostPort, share }) => `${hostPort}=${share}`)
        .sort()
        .join(' '),
    );
  const gets = (list: string) =>
    eventually(
      () => `${list}, and not ${lists()}`,
      () => lists().at(-1) === list,
    );
  const says = (text: string) =>
    eventually(
      () => `${text} in ${running.stderr}`,
      () => running.stderr.includes(text),
    );
  return { running, broken, lists, gets, says };
}

const both = '127.0.0.1:1=0.9 [fd00::2]:2=0.1';

test('a watch runs its command at once and after changes, gathers a burst, and passes a list that is really empty', async (t) => {
  const site = await siteWithWeb(t);
  const { gets, lists } = watch(t, site);
  await gets(both);

  await Promise.all(
    Array.from({ length: 30 }, (_, at) => site.put('web', 'a', { port: 1, weight: at + 1, tags: [`t${at}`] })),
  );
  await site.must('service split web canary=0');
  await gets('127.0.0.1:1=1');
  t.true(lists().length < 15, String(lists().length));
  await site.must('del /rollcall/services/web/a');
  await gets('');
});

test('a watch retries a command that fails, and a drain waits for its success', async (t) => {
  const site = await siteWithWeb(t);
  const { broken, gets, running, says } = watch(t, site);
  await gets(both);
  writeFileSync(broken, '');

  t.regex((await site.run('service drain web canary --timeout 2s')).stderr, /not confirmed by service resolve -- sh #/);
  await says('Warning: sh: exit status 1; trying again');
  await eventually('doctor', async () =>
    /-- sh .* has not accepted the last changes of web/.test((await site.run('doctor')).stdout),
  );
  rmSync(broken);
  t.regex((await site.must('service drain web canary')).stderr, /cannot vouch for service resolve -- sh #/);
  await gets('127.0.0.1:1=1');
  await eventually('the caller', async () => / watch /.test((await site.run('service callers web')).stdout));
  await running.end('SIGTERM');
  t.notRegex((await site.must('service drain web a')).stderr, /service resolve/);
});

test('a watch that is ended ends its command and delays no drain, and one with a wrong command fails', async (t) => {
  const site = await siteWithWeb(t);
  const start = (name: string, ...command: string[]) =>
    spawnRollcall(t, ['service', 'resolve', name, '--watch', ...command], { CONSUL_HTTP_ADDR: site.api });
  const busy = start('web', '--', 'sh', '-c', 'trap "echo ended; exit" TERM; echo begun; while sleep 0.1; do :; done');
  const [looking, mistyped, missing] = [start('web'), start('wbe'), start('web', '--', './nothing')];
  await Promise.all([busy.waitFor('begun'), looking.waitFor('127.0.0.1:1 900000\n'), mistyped.waitFor('\n')]);

  t.like(await busy.end('SIGTERM'), { code: 0 });

  t.is(busy.stdout, 'begun\nended\n');
  t.like(await missing.ended, { code: 1 });
  t.regex(mistyped.stderr, /wbe has no available instance/);
  t.notRegex((await site.must('service drain web a')).stderr, /service resolve/);
});

for (const way of ['an agent', 'the cluster']) {
  test(`a watch that reads ${way} passes no empty list while the cluster is away`, async (t) => {
    const site = await siteWithWeb(t, ['--data-dir=']);
    const { gets, lists, says } = watch(t, site, way === 'an agent' ? undefined : {});
    await gets(both);
    if (way === 'the cluster') await says('drains do not wait for it');

    await Promise.all([site.core.end('SIGKILL'), site.host.end('SIGKILL')]);
    await site.startHost();
    await says(way === 'an agent' ? 'cannot read the registry' : 'trying again');
    await site.startCore();
    await says('web is up to date again');
    await site.must('service split web canary=50');

    await gets('127.0.0.1:1=0.5 [fd00::2]:2=0.5');
    t.is(lists().length, 2);
  });
}

test('the routes for direct clients refuse a token that may not read the service, and list what it may', async (t) => {
  const site = await siteWithWeb(t);
  await site.put('db', 'a', { port: 3 });
  await putRows(site.endpoint, [modeRow('enforce'), ...holderRows('shop', 'read service web', 'read node *')]);
  const get = (path: string, token: string) =>
    fetch(`${site.api}/v1/rollcall/${path}`, { headers: { 'x-consul-token': token } });
  await eventually('ACLs', async () => (await get('resolve/web', '')).status === 403);

  for (const path of ['resolve/db', 'resolve/absent', 'traefik?service=web,db'])
    t.is((await get(path, 'shop')).status, 403, path);
  t.is((await get('traefik', '')).status, 403);
  t.like(await (await get('resolve/canary.web', 'shop')).json(), { instances: [{ id: 'canary', share: 1 }] });
  const { http } = (await (await get('traefik', 'shop')).json()) as { http: { services: object } };
  t.deepEqual(Object.keys(http.services), ['web']);
});

test('a drain warns of a client that has stopped asking, and fails for one whose requests are refused', async (t) => {
  const site = await siteWithWeb(t);
  await site.put('db', 'a', { port: 3 });
  const poll = async (service: string) =>
    (await fetch(`${site.api}/v1/rollcall/traefik?service=${service}&client=edge`)).status;
  t.deepEqual([await poll('web'), await poll('db')], [200, 200]);
  await putRows(site.endpoint, [modeRow('enforce')]);
  await eventually('ACLs', async () => (await poll('db')) === 403);
  const polls = setInterval(() => poll('db').catch(() => {}), 1_000);
  t.teardown(() => clearInterval(polls));

  t.regex((await site.must('service drain web a --timeout 50s')).stderr, /cannot vouch for edge .*\(stopped asking\)/);
  t.regex((await site.run('service drain db a --timeout 5s')).stderr, /not confirmed by edge at 127.0.0.1\b/);
});

test('service split and explain warn of a program that reads the complete list of instances', async (t) => {
  const site = await siteWithWeb(t);
  await fetch(`${site.api}/v1/health/service/web?policy`);
  await eventually('the caller', async () => / api /.test((await site.run('service callers web')).stdout));
  t.is((await site.must('service split web canary=20')).stderr, '');

  await fetch(`${site.api}/v1/health/service/web?passing`);

  const warning = /has no percentages: a program on host-a/;
  await eventually('the warning', async () => warning.test((await site.must('service split web canary=0')).stderr));
  t.regex((await site.must('explain web')).stdout, warning);
});
