// What the last release stores before a rolling upgrade, and how core nodes, routes and commands show it.
// A later build may add fields to those answers, but must keep every field and value.

import { CompactionRequest, LeaseGrantRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import { eventually } from '../harness/eventually.ts';
import { call } from '../harness/joined-cluster.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { oldBin, portsOf, type RollingSite } from './rolling-site.ts';

const leaseId = 0x1234n;

/** The values of these fields change with the leader, or when a host registers its services again. */
const changing = /^(raft_term|member_id|revision|ModifyIndex)$/;

export interface Filled {
  /** A revision in the history, and the last one. */
  readonly past: number;
  readonly last: number;
  readonly session: string;
}

async function fillStore({ access: { client } }: RollingSite): Promise<number> {
  const put = async (key: string, value: string, lease = 0n): Promise<number> => {
    const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease });
    return (await client.put(request, call())).header!.revision;
  };
  await put('/data/history', 'compacted');
  await client.compact(CompactionRequest.create({ revision: await put('/data/history', 'first') }), call());
  const past = await put('/data/history', 'second');
  await put('/data/history', 'third');
  await put('/data/large', 'large'.repeat(20_000));
  await put('/data/empty-ü', '');
  await client.leaseGrant(LeaseGrantRequest.create({ id: leaseId, ttl: 3_600 }), call());
  await put('/data/leased', 'x', leaseId);
  await put('/rollcall/services/fixed/fixed-1', '127.0.0.1:5432');
  return past;
}

/** Each host gets an instance of `web`, and the first one all other services. */
export async function fill(site: RollingSite): Promise<Filled> {
  const [host, other] = site.hosts;
  const put = <T>(path: string, body?: unknown) => site.api<T>(host, `PUT /v1/${path}`, body);
  const hasJournal = async () => (await site.rows(site.cores[0]!, '/rollcall/journal/')).length > 0;
  await eventually('a keeper has begun the journal', hasJournal);
  await site.offerWeb();
  const past = await fillStore(site);
  const services = { 'job-ttl': { Check: { TTL: '1h' } }, 'job-paused': {}, 'job-drained': {}, 'job-gone': {} };
  for (const [Name, more] of Object.entries(services)) await put('agent/service/register', { Name, Port: 80, ...more });
  await put('agent/check/pass/service:job-ttl');
  for (const name of Object.keys(services)) await site.resolves(other, `${name}.service`, [80]);
  await put('agent/service/maintenance/job-paused?enable=true&reason=repairs');
  await put('agent/service/deregister/job-gone');
  await site.admin(oldBin, 'service', 'drain', 'job-drained', 'job-drained');
  await site.admin(oldBin, 'service', 'rules', 'set', 'web', '--response-timeout=1m', '--balance=least');
  await site.admin(oldBin, 'service', 'policy', 'set', 'web', '--prefer-zone', '--min-instances=2');
  await put('kv/app/color?flags=42', 'blue');
  const { ID: session } = await put<{ ID: string }>('session/create', { Name: 'holder', TTL: '1h' });
  await put(`kv/app/lock?acquire=${session}`, 'mine');
  await site.api(host, 'POST /v1/query', { Name: 'front', Service: { Service: 'web', Tags: ['v1'] } });
  for (const each of site.hosts) {
    for (const name of ['paused', 'drained', 'gone']) await site.resolves(each, `job-${name}.service`, []);
    await site.resolves(each, 'front.query', site.webPorts);
  }
  const history = () => site.admin(oldBin, 'service', 'history', 'job-gone');
  await eventually('the journal has the removal', async () => /deregistered/.test(await history()));
  const last = (await site.access.client.put(PutRequest.create({ key: Buffer.from('/mark') }), call())).header!
    .revision;
  return { past, last, session };
}

/** One line for each value, with its path. Lists have no order. */
function linesOf(value: unknown, path: string): string[] {
  if (value === null || typeof value !== 'object') return [`${path} = ${typeof value} ${value}`];
  const entries = Object.entries(value);
  if (entries.length === 0) return Array.isArray(value) ? [`${path} = []`] : [];
  return entries.flatMap(([name, inner]) => {
    if (changing.test(name)) return [`${path}.${name} is a ${typeof inner}`];
    return linesOf(inner, Array.isArray(value) ? `${path}[${identityOf(inner)}]` : `${path}.${name}`);
  });
}

function identityOf(entry: Record<string, unknown> & { Service?: { ID?: string } }): unknown {
  const { key, Key, ServiceID, CheckID, AccessorID, ID, id, name, Service } = entry ?? {};
  return key ?? Key ?? CheckID ?? ServiceID ?? AccessorID ?? ID ?? id ?? name ?? Service?.ID ?? '';
}

/** What core nodes, routes and DNS say about the data of `fill`. `routes` are further ones below `/v1/`. */
export async function observe(site: RollingSite, filled: Filled, routes: readonly string[] = []): Promise<string[]> {
  const seen = new Map<string, unknown>();
  for (const core of site.cores) {
    seen.set(`${core.name}: all keys at the last revision`, await site.rows(core, '/', filled.last));
    seen.set(`${core.name}: history`, await site.rows(core, '/data/', filled.past));
    seen.set(`${core.name}: present keys`, await site.rows(core, '/data/'));
    seen.set(`${core.name}: compacted`, await site.rows(core, '/data/', 1).catch((error: Error) => error.message));
  }
  const ofAgent = ['agent/services', 'agent/checks', 'catalog/services', 'catalog/service/web', 'health/service/web'];
  const ofStore = ['kv/app/?recurse', `session/info/${filled.session}`, 'query'];
  const jobs = ['ttl', 'paused', 'drained', 'gone'].map((name) => `job-${name}.service`);
  for (const host of site.hosts) {
    for (const path of [...ofAgent, ...ofStore, ...routes]) {
      seen.set(`${host.name}: GET ${path}`, await site.api(host, `GET /v1/${path}`));
    }
    for (const name of ['v1.web.service', 'front.query', 'fixed.service', ...jobs]) {
      seen.set(`${host.name}: SRV ${name}`, `${await portsOf(host, name)}`);
    }
  }
  return [...seen].flatMap(([source, value]) => linesOf(value, source));
}

/** What the commands of `bin` say about it. */
export async function observeCommands(site: RollingSite, bin: string): Promise<string[]> {
  const commands = [
    'member list',
    'service list',
    'service rules show',
    'service policy show',
    'service history job-gone',
  ];
  const outputs = await Promise.all(commands.map((line) => site.admin(bin, ...line.split(' '), '-w', 'json')));
  const answers = outputs.map((text) => JSON.parse(text));
  // Our own lookups make job-gone a service with callers, whose row comes and goes with the hosts' reports.
  answers[1] = answers[1].filter(({ service }) => service !== 'job-gone');
  return commands.flatMap((line, i) => linesOf(answers[i], line));
}

export function lostFrom(before: readonly string[], after: readonly string[]): string[] {
  const kept = new Set(after);
  return before.filter((line) => !kept.has(line)).map((line) => line.slice(0, 300));
}

/** This build ends the maintenance, the drain and the lock of the last release, and its hosts publish changes. */
export async function undoOldChanges(site: RollingSite, { session }: Filled): Promise<void> {
  const [host, other] = site.hosts;
  await site.api(host, 'PUT /v1/agent/service/maintenance/job-paused?enable=false');
  await site.admin(rollcallBin, 'service', 'drain', 'job-drained', 'job-drained', '--undo');
  for (const name of ['job-paused', 'job-drained']) await site.resolves(other, `${name}.service`, [80]);
  // A record under the old lease would hide that the new process has lost an instance.
  await site.api(host, 'PUT /v1/agent/check/fail/service:job-ttl');
  await site.resolves(other, 'job-ttl.service', []);
  const isReleased = await site.api(host, `PUT /v1/kv/app/lock?release=${session}`);
  if (isReleased !== true) throw new Error('the session has lost its lock');
}
