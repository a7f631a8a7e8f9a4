// The DNS answer on the dashboard is what dig prints when it asks the responder of the same process.

import type { ExecutionContext } from 'ava';
import test from 'ava';
import type { DnsAnswer, ServiceDetails } from '../../dashboard/messages.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { closeBrowser, openPage } from '../harness/browser.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const withDig = withTools('dig').serial;

test.after.always(closeBrowser);

interface Core {
  readonly url: string;
  /** `name` is `SERVICE/ID`. */
  register(name: string, value: object): Promise<void>;
  run(...args: readonly string[]): Promise<string>;
}

function coreAt(port: number): Core {
  const url = `http://127.0.0.1:${port}`;
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  return {
    url,
    async register(name, value) {
      const body = JSON.stringify({ key: base64(`/rollcall/services/${name}`), value: base64(JSON.stringify(value)) });
      await (await fetch(`${url}/v3/kv/put`, { method: 'POST', body, signal: AbortSignal.timeout(30_000) })).text();
    },
    async run(...args) {
      const { code, stdout, stderr } = await execute(process.execPath, [rollcallBin, `--endpoints=${url}`, ...args]);
      if (code !== 0) throw new Error(stderr);
      return stdout;
    },
  };
}

async function startCore(t: ExecutionContext): Promise<Core> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  return coreAt(client);
}

/** Resolves with the URL of its API. */
async function startEdge(t: ExecutionContext, core: Core, args: readonly string[]): Promise<string> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const own = [`--node=node-${address.split(':')[1]}`, '--advertise=127.0.0.1', `--http-addr=${address}`];
  await startRollcall(t, [...args, `--endpoints=${core.url}`, ...own]);
  return `http://${address}`;
}

const host = ['host', '--proxy=false', '--dns-listen=127.0.0.1:0'];

/** Opens the stream as a page does, because a process follows the registry only while a page is open. */
async function dashboardAt(t: ExecutionContext, url: string, headers: Record<string, string> = {}) {
  const stream = await fetch(`${url}/ui/data/stream`, { headers, signal: AbortSignal.timeout(300_000) });
  t.teardown(() => stream.body?.cancel().catch(() => {}));
  return (label: string, isAwaited: (answer: DnsAnswer) => boolean = () => true): Promise<DnsAnswer> => {
    let last: unknown;
    return eventually(
      () => `the DNS answer for ${label}, not ${JSON.stringify(last)}`,
      async () => {
        const response = await fetch(`${url}/ui/data/service/${label}`, {
          headers,
          signal: AbortSignal.timeout(30_000),
        });
        last = await response.json();
        const { dns } = last as ServiceDetails;
        return response.ok && isAwaited(dns) && dns;
      },
    );
  };
}

async function printedBy({ command }: DnsAnswer, ...flags: readonly string[]): Promise<string[]> {
  const [dig = '', ...words] = command.split(' ');
  const { stdout } = await execute(dig, [...words, '+time=20', ...flags]);
  return (stdout.match(/.+/g) ?? []).map((line) => line.replace(/\s+/g, ' ')).sort();
}

withDig('the answer has the TTL, domain, zone and policy with which the host answers dig', async (t) => {
  const core = await startCore(t);
  const stored = {
    'web/host-a~web.1~abc': { localId: 'web.1', address: '10.0.0.1', port: 80, weight: 3, priority: 2 },
    'web/web-2': { address: '10.0.0.2', port: 81, protocol: 'udp' },
    'web/web-3': { address: '10.0.0.3', port: 82, status: 'critical' },
    'web/web-4': { address: 'localhost', port: 83 },
    'Game_Server/g1': { address: '10.0.0.4', port: 84 },
    'batch/b1': { address: '10.0.0.5' },
    'batch/b2': { address: '10.0.0.6' },
    'six/s1': { address: 'fd00::6' },
    'off/o1': { address: '10.0.0.7', port: 85, status: 'draining' },
    'weak/w1': { address: '10.0.0.8', port: 86, status: 'warning' },
    'near/n1': { address: '10.0.0.9', port: 87, zone: 'a' },
    'near/n2': { address: '10.0.0.10', port: 88, zone: 'b' },
  };
  for (const [name, value] of Object.entries(stored)) await core.register(name, value);
  await core.run('service', 'policy', 'set', 'weak', '--warning=last');
  await core.run('service', 'policy', 'set', 'near', '--prefer-zone');
  const url = await startEdge(t, core, [...host, '--dns-ttl=42s', '--domain=example.test', '--zone=a']);
  const answerFor = await dashboardAt(t, url);
  const counts = { web: 3, [labelOfService('Game_Server')]: 1, batch: 2, six: 1, off: 0, weak: 1, near: 1 };
  for (const [label, count] of Object.entries(counts)) {
    const answer = await answerFor(label, ({ lines, status }) => status === 'NOERROR' && lines.length === count);
    t.deepEqual(answer.lines.toSorted(), await printedBy(answer), answer.command);
  }
  t.deepEqual((await answerFor('six')).lines, ['six.service.example.test. 42 IN AAAA fd00::6']);
});

withDig('a long answer shows 50 of its records, always the same, and counts the others', async (t) => {
  const core = await startCore(t);
  for (let index = 1; index <= 120; index++) await core.register(`web/w${index}`, { address: '10.0.0.1', port: index });
  const answerFor = await dashboardAt(t, await startEdge(t, core, host));
  const answer = await answerFor('web', ({ more }) => more === 70);
  const printed = await printedBy(answer);
  t.is(printed.length, 120);
  t.is(printed.filter((line) => answer.lines.includes(line)).length, 50);
  t.deepEqual(await answerFor('web'), answer);
});

withDig('the answer hides what ACLs hide from DNS', async (t) => {
  const core = await startCore(t);
  await core.register('web/w1', { address: '10.0.0.1', port: 80 });
  const headers = { 'x-consul-token': (await core.run('acl', 'bootstrap')).trim() };
  await core.run('acl', 'enable');
  const answerFor = await dashboardAt(t, await startEdge(t, core, host), headers);
  const answer = await answerFor('web', ({ status }) => status === 'NXDOMAIN');
  t.regex((await printedBy(answer, '+comments')).join(), /status: NXDOMAIN/);
});

withDig('looking at the answer is no query of a client, and makes the host no caller', async (t) => {
  const core = await startCore(t);
  for (const name of ['seen/1', 'used/1']) await core.register(name, { address: '10.0.0.1', port: 80 });
  const url = await startEdge(t, core, host);
  const answerFor = await dashboardAt(t, url);
  await answerFor('seen', ({ lines }) => lines.length === 1);
  t.notRegex(await (await fetch(`${url}/metrics`)).text(), /^rollcall_dns_(queries|responses)_total\S* [1-9]/m);
  // The report that has the later question would also have the earlier one.
  await printedBy(await answerFor('used'));
  await eventually('the report', async () => (await core.run('service', 'callers', 'used')).includes('node-'));
  t.notRegex(await core.run('get', '--prefix', '/rollcall/usage/'), /seen/);
  t.regex(await (await fetch(`${url}/metrics`)).text(), /^rollcall_dns_(queries|responses)_total\S* [1-9]/m);
});

withDig('both dashboards of "rollcall dev" show the answer of its responder', async (t) => {
  const [client, http] = (await freePorts(2)) as [number, number];
  const others = ['peer', 'dns', 'proxy'].map((name) => `--${name}-port=0`);
  const flags = [`--client-port=${client}`, `--http-port=${http}`, '--domain=example.test', ...others];
  await startRollcall(t, ['dev', `--data-dir=${memoryDirectory(t)}`, ...flags], { readyLines: 4 });
  await coreAt(client).register('web/w1', { address: '10.0.0.1', port: 80 });
  for (const port of [client, http]) {
    const answer = await (await dashboardAt(t, `http://127.0.0.1:${port}`))('web', ({ lines }) => lines.length === 1);
    t.deepEqual(answer.lines, await printedBy(answer));
  }
});

test.serial('a process without a responder gives only a command', async (t) => {
  const core = await startCore(t);
  await core.register('web/w1', { address: '10.0.0.1', port: 80 });
  const edges = [await startEdge(t, core, ['agent']), await startEdge(t, core, [...host, '--dns=false'])];
  const command = 'dig @127.0.0.1 -p PORT +noall +answer web.service.rollcall.internal SRV';
  for (const url of [core.url, ...edges]) {
    t.deepEqual(await (await dashboardAt(t, url))('web'), { command, lines: [], more: 0 });
  }
});

withTools('chromium').serial('the page follows the answer, or says that it has none', async (t) => {
  const core = await startCore(t);
  await core.register('web/w1', { address: '10.0.0.1', port: 80, zone: 'a' });
  await core.register('web/w2', { address: '10.0.0.2', port: 81, zone: 'b' });
  const url = await startEdge(t, core, [...host, '--zone=a', '--dns-ttl=42s']);
  const { page } = await openPage(t, `${url}/ui/#/services/web`);
  const records = async (): Promise<number | undefined> =>
    (await page.locator('.details').textContent())?.match(/ 42 IN SRV /g)?.length;
  await eventually('both records', async () => (await records()) === 2);
  // This changes the answer, but not the row of the service.
  await core.run('service', 'policy', 'set', 'web', '--prefer-zone');
  await eventually('the record of the zone', async () => (await records()) === 1);
  await page.goto(`${core.url}/ui/#/services/web`);
  await page.getByText('This process does not answer DNS').waitFor();
  t.is(await records(), undefined);
});
