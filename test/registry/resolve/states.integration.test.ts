// The rules of registry/DESIGN.md as a table of states. Each row is asked through DNS, the proxy, the
// agent's API, `service resolve` and `explain`, of real processes: on a host that follows everything
// and on one that follows what it uses, with the instances here and in another datacenter.

import test, { type ExecutionContext } from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { commands, startCore, startHost, startWeb } from '../sites/real-sites.ts';

/** The names of the instances that a client gets, or why it gets none. */
type Outcome = string | 'absent' | 'unknown';

interface Row {
  readonly state: string;
  /** By name: `a`, `b` or `c`. `is` says which keys an instance has besides or instead of its own. */
  readonly instances: Readonly<Record<string, { is?: 'drained' | 'held' | 'failed'; [field: string]: unknown }>>;
  readonly policy?: { warning?: string; failover?: string[]; minInstances?: number };
  /** Instances in dc2, for rows about failover. Those are asked only from dc1. */
  readonly far?: Row['instances'];
  readonly tag?: string;
  /** How the key spells the name, given how clients do. */
  readonly spelled?: (name: string) => string;
  readonly gets: Outcome;
}

const [critical, warning] = [{ status: 'critical' }, { status: 'warning' }];
const [toLive, toDead] = [{ failover: ['dc2'] }, { failover: ['dead'] }];

const rows: readonly Row[] = [
  { state: 'never registered', instances: {}, gets: 'absent' },
  { state: 'passing', instances: { a: {}, b: {} }, gets: 'a b' },
  { state: 'one is critical', instances: { a: critical, b: {} }, gets: 'b' },
  { state: 'all are critical', instances: { a: critical }, gets: 'absent' },
  { state: 'one is drained', instances: { a: { is: 'drained' }, b: {} }, gets: 'b' },
  { state: 'one is on a drained node', instances: { a: { node: 'drained' }, b: {} }, gets: 'b' },
  { state: 'held', instances: { c: { is: 'held' } }, gets: 'c' },
  { state: 'held on a drained node', instances: { c: { is: 'held', node: 'drained' } }, gets: 'absent' },
  { state: 'one is on a failed host', instances: { a: { is: 'failed', node: 'dead' }, b: {} }, gets: 'b' },
  { state: 'only on a failed host', instances: { a: { is: 'failed', node: 'dead' } }, gets: 'absent' },
  { state: 'the tag has another case', instances: { a: { tags: ['V2'] }, b: {} }, tag: 'v2', gets: 'a' },
  { state: 'no instance has the tag', instances: { a: {} }, tag: 'v2', gets: 'absent' },
  { state: 'the name has a capital', instances: { a: {} }, spelled: (name) => name.toUpperCase(), gets: 'a' },
  { state: 'a warning is skipped', instances: { a: warning }, policy: { warning: 'skip' }, gets: 'absent' },
  { state: 'a warning is used', instances: { a: warning, b: {} }, policy: { warning: 'use' }, gets: 'a b' },
  { state: 'a warning comes last', instances: { a: warning, b: {} }, gets: 'b' },
  { state: 'a warning is the last', instances: { a: warning, b: critical }, gets: 'a' },
  {
    state: 'a used warning is drained',
    instances: { a: { ...warning, is: 'drained' } },
    policy: { warning: 'use' },
    gets: 'absent',
  },
  { state: 'enough here', instances: { a: {} }, far: { b: {} }, policy: toLive, gets: 'a' },
  {
    state: 'too few here',
    instances: { a: {} },
    far: { a: {}, b: {} },
    policy: { ...toLive, minInstances: 2 },
    gets: 'a b',
  },
  { state: 'critical here', instances: { a: critical }, far: { b: {} }, policy: toLive, gets: 'b' },
  {
    state: 'a warning here',
    instances: { a: warning },
    far: { b: {} },
    policy: { ...toLive, warning: 'last' },
    gets: 'b',
  },
  { state: 'the fallback is unreadable, but not needed', instances: { a: {} }, far: {}, policy: toDead, gets: 'a' },
  { state: 'the fallback is unreadable', instances: {}, far: {}, policy: toDead, gets: 'unknown' },
  {
    state: 'critical, and the fallback is unreadable',
    instances: { a: critical },
    far: {},
    policy: toDead,
    gets: 'unknown',
  },
  {
    state: 'the second fallback can be read',
    instances: {},
    far: { b: {} },
    policy: { failover: ['dead', 'dc2'] },
    gets: 'b',
  },
];

/** Where the instances of a row are, and how a client gets there. */
const ways = ['local', 'named', 'failover'] as const;

interface Case extends Row {
  readonly service: string;
  readonly way: (typeof ways)[number];
}

const cases: readonly Case[] = rows.flatMap((row, at) =>
  ways
    .filter((way) => way === 'local' || row.far === undefined)
    .map((way) => ({ ...row, way, service: `${way}${at}` })),
);

function keysOf(service: string, instances: Row['instances'], ports: Record<string, number>): [string, string][] {
  return Object.entries(instances).flatMap(([name, { is, ...fields }]): [string, string][] => {
    const value = JSON.stringify({ address: '127.0.0.1', port: ports[name], ...fields });
    const [own, other] = [`services/${service}/${name}`, `registry/${is}/${service}/${name}`];
    if (is === 'held') return [[other, JSON.stringify({ sinceMs: 1, untilMs: 2 ** 50, value })]];
    if (is === 'failed') return [[other, value]];
    return [[own, value], ...(is === 'drained' ? [[other, '{}'] as [string, string]] : [])];
  });
}

async function putAll(core: string, keys: readonly (readonly [string, string])[]): Promise<void> {
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  const success = keys.map(([key, value]) => ({
    requestPut: { key: base64(`/rollcall/${key}`), value: base64(value) },
  }));
  const response = await fetch(`${core}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }) });
  if (!response.ok) throw new Error(await response.text());
}

/** No host runs in dc2, so it has no keeper. */
async function startWorld(t: ExecutionContext) {
  const [own, far, a, b, c] = await Promise.all([
    startCore(t),
    startCore(t),
    ...['a', 'b', 'c'].map((it) => startWeb(t, it)),
  ]);
  const ports = { a: a as number, b: b as number, c: c as number };
  const nodes = [
    ['registry/drained-nodes/drained', '{}'],
    ['registry/failed-nodes/dead', '127.0.0.9'],
  ] as const;
  const datacenters = { dc2: far, dead: `http://127.0.0.1:${(await freePorts(1))[0]}` };
  const records = Object.entries(datacenters).map(
    ([name, url]) => [`routing/datacenters/${name}`, JSON.stringify({ urls: [url] })] as const,
  );
  await Promise.all([putAll(own as string, [...nodes, ...records]), putAll(far as string, nodes)]);
  for (const { far: there = {}, instances, policy, service, spelled = String, way } of cases) {
    const keys = keysOf(spelled(service), instances, ports);
    const rule = way === 'failover' ? { ...policy, ...toLive } : policy;
    const policies = rule === undefined ? [] : [[`routing/policies/${service}`, JSON.stringify(rule)] as const];
    await putAll(own as string, [...(way === 'local' ? keys : []), ...policies]);
    await putAll(far as string, way === 'local' ? keysOf(service, there, ports) : keys);
  }
  const namesOf = (found: readonly number[]): Outcome =>
    Object.entries(ports)
      .flatMap(([name, port]) => (found.includes(port) ? name : []))
      .join(' ') || 'absent';
  const hosts = await Promise.all(
    ['all', 'used'].map((it) => startHost(t, own as string, `--node=${it}`, `--follow=${it}`)),
  );
  return { hosts, namesOf, run: commands(t, own as string).run };
}

type World = Awaited<ReturnType<typeof startWorld>>;

function hostName({ service, tag, way }: Case): string {
  return `${tag === undefined ? '' : `${tag}.`}${service}.service${way === 'named' ? '.dc2' : ''}`;
}

const ofHosts: Record<string, (host: World['hosts'][number], asked: Case, world: World) => Promise<Outcome>> = {
  async dns(host, asked, { namesOf }) {
    const answer = (await host.ports(hostName(asked)))!;
    return answer === 'ESERVFAIL'
      ? 'unknown'
      : /^E(NOTFOUND|NODATA)$/.test(answer)
        ? 'absent'
        : namesOf(answer.split(',').map(Number));
  },
  async proxy(host, asked) {
    const bodies = [...new Set([await host.through(hostName(asked)), await host.through(hostName(asked))])]
      .sort()
      .join(' ');
    return /there is no service|no instance of/.test(bodies)
      ? 'absent'
      : /cannot be read/.test(bodies)
        ? 'unknown'
        : bodies;
  },
  async api(host, { instances, policy, service, tag, way }, { namesOf }) {
    const where = way === 'named' ? 'dc=dc2' : 'policy';
    // Without ?policy, Consul's clients say for themselves whether they take warnings.
    const rule = policy?.warning ?? 'last';
    const hasWarning = Object.values(instances).some(({ status }) => status === 'warning');
    const takesWarnings = way === 'named' && hasWarning && rule !== 'skip';
    const response = await host.api(
      `/v1/health/service/${service}?${where}${takesWarnings ? '' : '&passing'}${tag ? `&tag=${tag}` : ''}`,
    );
    if (response.status === 500) return 'unknown';
    const entries = (await response.json()) as { Service: { Port: number }; Checks: { Status: string }[] }[];
    const worst = (status: string) =>
      entries.filter(({ Checks }) => Checks.every((it) => it.Status === 'passing' || it.Status === status));
    const taken = rule === 'last' && takesWarnings && worst('passing').length > 0 ? worst('passing') : worst('warning');
    return namesOf(taken.map(({ Service }) => Service.Port));
  },
};

const ofCommands: Record<string, (asked: Case, world: World) => Promise<Outcome | undefined>> = {
  async resolve({ service, tag, way }, { namesOf, run }) {
    const { stdout, stderr } = await run(
      `service resolve ${service}${tag ? ` --tag=${tag}` : ''}${way === 'named' ? ' --datacenter=dc2' : ''}`,
    );
    if (stdout !== '') return namesOf(stdout.match(/\d+$/gm)!.map(Number));
    return /cannot tell/.test(stderr) ? 'unknown' : /has no available instance/.test(stderr) ? 'absent' : stderr;
  },
  /** It cannot name a tag or a datacenter, and counts the instances that are elsewhere. */
  async explain({ gets, service, tag, way }, { run }) {
    if (tag !== undefined || way === 'named') return undefined;
    const { instances, placement } = JSON.parse((await run(`explain ${service} -w json`)).stdout);
    const chosen = placement?.tiers.find(({ isChosen }: { isChosen: boolean }) => isChosen);
    const here = instances.flatMap(({ id, verdict }: { id: string; verdict: { isServing: boolean } }) =>
      verdict.isServing ? id : [],
    );
    if (chosen?.datacenter === 'dc2')
      return chosen.passing === gets.split(' ').length && !/absent|unknown/.test(gets)
        ? gets
        : `${chosen.passing} in dc2`;
    return /clients get an error/.test(placement?.summary) ? 'unknown' : here.join(' ') || 'absent';
  },
};

test('every interface gives the same answer for each state of the registry', async (t) => {
  const world = await startWorld(t);
  for (const asked of cases) {
    const title = `${asked.state}, ${asked.way}`;
    for (const [name, ask] of Object.entries(ofHosts)) {
      const outcomes = await Promise.all(world.hosts.map((host) => answered(() => ask(host, asked, world), asked)));
      t.deepEqual(outcomes, [asked.gets, asked.gets], `${title}: ${name}, with --follow all and used`);
    }
    for (const [name, ask] of Object.entries(ofCommands))
      t.is((await ask(asked, world)) ?? asked.gets, asked.gets, `${title}: ${name}`);
  }
});

/**
 * On a busy machine, a first read may take longer than an answer waits for it. The resolver then says
 * that it does not know, or gives too few instances. No other answer is asked for again.
 */
async function answered(ask: () => Promise<Outcome>, { gets, policy }: Case): Promise<Outcome> {
  const isEarly = (outcome: Outcome) =>
    outcome !== gets && (outcome === 'unknown' || (policy?.failover !== undefined && outcome === 'a'));
  return eventually('an answer', async () => {
    const outcome = await ask();
    return isEarly(outcome) ? undefined : outcome;
  });
}
