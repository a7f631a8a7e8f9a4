// `status`, `doctor`, `service list`, the dashboard and the metrics agree about each kind of trouble, and
// about its end, on a secured cluster.

import { rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { serverMetrics } from '../../common/client/server-facts.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { conditionOfRow } from '../../registry/overview/condition.ts';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode, type Machine } from '../harness/joined-cluster.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { runToEnd } from './verb-run.ts';

interface Verdict {
  /** Of the service `web`; `none` if it is not listed. */
  readonly condition: string;
  readonly available: string;
  readonly failedHosts?: number;
}

const doctorWords = { missing: 'missing an instance', paused: 'drained' };

/** What each of the five must say. */
function expected({ available, condition, failedHosts = 0 }: Verdict) {
  const isWell = condition === 'ok' || condition === 'none';
  const state = condition === 'down' ? 'problem' : 'warning';
  return {
    status: {
      exitCode: available.startsWith('0') ? 1 : 0,
      web: isWell ? [] : [`${condition} ${available}`],
      failedHosts,
    },
    doctor: {
      web: isWell ? [] : [`${state}: web is ${doctorWords[condition] ?? condition}, ${available}`],
      failedHosts,
    },
    list: available,
    dashboard: { condition, available, failedHosts },
    metrics: { conditions: condition === 'none' ? [] : [`${condition} 1`], failedHosts },
  };
}

/** The overview as a page has it that stays open. */
function openPage(t, host: Machine) {
  const [services, nodes] = [new Map(), new Map()];
  const request = get(`http://${host.endpoint}/ui/data/stream`).on('error', () => {});
  t.teardown(() => request.destroy());
  request.on('response', (response) => {
    let rest = '';
    response
      .on('error', () => {})
      .on('data', (chunk) => {
        const lines = (rest + chunk).split('\n');
        rest = lines.pop()!;
        for (const line of lines.filter((each) => each.includes('"goneServices"'))) {
          const update = JSON.parse(line.slice(line.indexOf('{')));
          for (const row of update.services) services.set(row.label, row);
          for (const row of update.nodes) nodes.set(row.name, row);
          for (const label of update.goneServices) services.delete(label);
          for (const name of update.goneNodes) nodes.delete(name);
        }
      });
  });
  return () => {
    const row = services.get('web');
    const failedHosts = [...nodes.values()].filter(({ gone }) => gone !== undefined).length;
    return {
      condition: row ? conditionOfRow(row) : 'none',
      available: row ? `${row.answered} of ${row.total}` : '',
      failedHosts,
    };
  };
}

async function askAll(core: Machine, page: ReturnType<typeof openPage>) {
  const json = async (...argv: string[]) => {
    const { exitCode, stdout } = await runToEnd([...core.flags(), ...argv, '-w', 'json']);
    return [JSON.parse(stdout), exitCode];
  };
  const [[status, exitCode], [findings], [list]] = [
    await json('status'),
    await json('doctor'),
    await json('service', 'list'),
  ];
  const file = (name: string): string => `${core.directory}/tls/${name}.pem`;
  const tls = readClientTls({
    cacert: file('ca'),
    cert: file('root-cert'),
    key: file('root-key'),
    insecureSkipTlsVerify: false,
  });
  const metrics = await serverMetrics(`https://${core.endpoint}`, tls);
  const about = (subject: string) => findings.filter((it) => it.subject === subject && it.state !== 'ok');
  return {
    status: {
      exitCode,
      web: [...status.services.failing, ...status.services.drained].map(
        (it) => `${it.condition} ${it.passing} of ${it.total}`,
      ),
      failedHosts: status.hosts.failed.length,
    },
    doctor: {
      web: about('services').map(({ state, text }) => `${state}: ${/^.*? \d+ of \d+/.exec(text)?.[0] ?? text}`),
      failedHosts: about('nodes').length,
    },
    list: list.map(({ passing, total }) => `${passing} of ${total}`).join(),
    dashboard: page(),
    metrics: {
      conditions: Array.from(
        metrics.matchAll(/^rollcall_registry_services\{condition="(\w+)"\} ([1-9])/gm),
        (it) => `${it[1]} ${it[2]}`,
      ),
      failedHosts: Number(/^rollcall_registry_hosts\{state="failed"\} (\d+)/m.exec(metrics)?.[1]),
    },
  };
}

async function site(t) {
  t.timeout(300_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const start = async (name: string) => (await hostNode(t, name)).start(token, '--lease-ttl=5s');
  const [a, b, viewer] = await Promise.all([start('a'), start('b'), start('viewer')]);
  const api = async (host: Machine, path: string, body?: object) => {
    const response = await fetch(`http://${host.endpoint}/v1/agent/${path}`, {
      method: 'PUT',
      body: JSON.stringify(body),
    });
    t.true(response.ok, await response.text());
  };
  const register = (host: Machine) =>
    api(host, 'service/register', { Name: 'web', Port: 1, Tags: ['blue'], Check: { TTL: '1h' } });
  const report = (host: Machine, result: string) => api(host, `check/${result.replace(/\?|$/, '/service:web$&')}`);
  const page = openPage(t, viewer);
  async function agree(title: string, verdict: Verdict, from = page) {
    let said: unknown;
    const isAgreed = async () => {
      said = await askAll(core, from);
      return isDeepStrictEqual(said, expected(verdict));
    };
    await eventually(title, isAgreed).catch((error) => t.log(error));
    t.deepEqual(said, expected(verdict), title);
  }
  return { a, agree, api, b, core, register, report, start };
}

const well = { condition: 'ok', available: '2 of 2' };

test.serial('all five agree about checks, drains and splits, and about their repair', async (t) => {
  const { a, agree, api, b, core, register, report } = await site(t);
  const all = (act) => () => Promise.all([a, b].map(act));
  const run = (line: string) => () => core.run(...line.split(' '));
  const table: [string, () => Promise<unknown>, Verdict][] = [
    ['no report yet', () => register(a), { condition: 'down', available: '0 of 1' }],
    ['a failure without a note', () => report(a, 'fail'), { condition: 'down', available: '0 of 1' }],
    ['a pass', () => report(a, 'pass'), { condition: 'ok', available: '1 of 1' }],
    ['a second instance without a report', () => register(b), { condition: 'unchecked', available: '1 of 2' }],
    ['its first pass', () => report(b, 'pass'), well],
    ['a warning', () => report(b, 'warn?note=slow'), { condition: 'warning', available: '1 of 2' }],
    ['one failure', () => report(b, 'fail'), { condition: 'failing', available: '1 of 2' }],
    ['two failures', () => report(a, 'fail?note=broken'), { condition: 'down', available: '0 of 2' }],
    ['their repair', all((host) => report(host, 'pass')), well],
    ['one drain', run('node drain a'), { condition: 'ok', available: '1 of 2' }],
    ['maintenance of the rest', () => api(b, 'maintenance?enable=true'), { condition: 'paused', available: '0 of 2' }],
    ['their end', () => api(b, 'maintenance?enable=false').then(run('node drain a --undo')), well],
    ['a split that hides all', run('service split web blue=0 --force'), { condition: 'down', available: '0 of 2' }],
    ['its removal', run('service split remove web'), well],
    ['a deregistration', all((host) => api(host, 'service/deregister/web')), { condition: 'none', available: '' }],
  ];
  for (const [title, act, verdict] of table) {
    await act();
    await agree(title, verdict);
  }
});

test.serial('all five agree about failed hosts, for as long as the API lists them', async (t) => {
  const { a, agree, b, core, register, report, start } = await site(t);
  for (const host of [a, b]) await register(host).then(() => report(host, 'pass'));
  await agree('at first', well);
  await b.process.end('SIGKILL');
  await agree('a failed host', { condition: 'missing', available: '1 of 2', failedHosts: 1 });
  await b.start('--lease-ttl=5s');
  await report(b, 'pass');
  await agree('its return', well);
  await b.process.end('SIGKILL');
  await agree('its second failure', { condition: 'missing', available: '1 of 2', failedHosts: 1 });
  rmSync(`${b.directory}/registrations.log`);
  await b.start('--lease-ttl=5s', '--advertise=127.0.0.2');
  await agree('its return without the instance', { condition: 'ok', available: '1 of 1' });
  await register(b).then(() => report(b, 'pass'));
  await agree('a new instance', well);
  await b.process.end('SIGKILL');
  await agree('its last failure', { condition: 'missing', available: '1 of 2', failedHosts: 1 });
  await core.run('node', 'forget', 'b');
  await agree('node forget', { condition: 'ok', available: '1 of 1' });
  await a.process.end('SIGKILL');
  const down = { condition: 'down', available: '0 of 1', failedHosts: 1 };
  await agree('the last instance', down);
  await eventually('the entry', async () => /expired +web\/web +a /.test(await core.run('service', 'history')));
  // As after a day, or in a busy cluster: only the API still knows of the failure.
  await core.run('del', '--prefix', '/rollcall/journal/');
  const page = openPage(t, await start('second-viewer'));
  await agree('without the journal', down, page);
  t.regex((await runToEnd([...core.flags(), 'explain', 'web'])).stdout, /the host a has failed/);
  await core.run('node', 'forget', 'a');
  await agree('node forget, without the journal', { condition: 'none', available: '' }, page);
});

test.serial('all five count a service that its host may not register', async (t) => {
  const { a, agree, core, register, report } = await site(t);
  const files = temporaryDirectory(t);
  writeFileSync(`${files}/web.yaml`, '{service: web, port: 1, checks: []}');
  await (await hostNode(t, 'limited')).start(await core.token('--services=db'), `--config-dir=${files}`);
  await agree('a denied service', { condition: 'down', available: '0 of 1' });
  await register(a).then(() => report(a, 'pass'));
  await agree('an instance elsewhere', { condition: 'failing', available: '1 of 2' });
  rmSync(`${files}/web.yaml`);
  await agree('the end of the definition', { condition: 'ok', available: '1 of 1' });
});
