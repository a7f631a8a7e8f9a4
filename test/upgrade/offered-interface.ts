// What a build offers to programs, found by running it: one line for each command, flag, route,
// JSON field, table column and metric. It works with every release, so their lists can be merged.
//
//     flag agent --lease-ttl
//     route agent GET /v1/agent/self
//     field agent GET /v1/agent/self .Config.NodeName string
//     column service show web 4 SINCE
//     metric agent rollcall_agent_services gauge

import { join } from 'node:path';
import { methods } from '../../common/wire/api/generated/service.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { memoryDirectory, type Scope } from '../harness/rollcall.ts';
import { type Answer, base64, Installation, parsed, plain } from './installation.ts';
import {
  agentRequests,
  clusterRequests,
  commandsWithJson,
  commandsWithTables,
  dashboardCommands,
  directRequests,
  renameCommands,
  renameSetup,
  requestsWithToken,
  routingCommands,
  routingRequests,
  routingSetup,
  ruleCommands,
  ruleCommandsWithTables,
  ruleSetup,
  usageCommands,
  v3Calls,
} from './sample-requests.ts';

export const recordedPath = join(import.meta.dirname, '../../test/upgrade/recorded-interface.txt');

/** Maps by id or name have the same keys in every run, because the samples do. Only the id of a member varies. */
function fieldsOf(value: unknown, path = ''): string[] {
  if (value === undefined || value === null) return [];
  if (typeof value !== 'object') return [`${path || '.'} ${typeof value}`];
  const inner = Object.entries(value).flatMap(([name, each]) =>
    fieldsOf(each, Array.isArray(value) ? `${path}[]` : `${path}.${name.replace(/^[0-9a-f]{12,16}$/, 'MEMBER')}`),
  );
  return path === '' || path.endsWith(']') ? inner : [path, ...inner];
}

function fieldLines(source: string, value: unknown): string[] {
  return fieldsOf(value).map((field) => `field ${source} ${field}`);
}

async function commandsAndFlags(at: Installation): Promise<string[]> {
  const { stdout: script } = await at.run('completion', 'bash');
  const places = [...script.matchAll(/^ +'([^']*)'\) words='([^']*)' flags='([^']*)'/gm)];
  const everywhere = places[0]![3]!.split(' ');
  const ofVerbs = places.flatMap(([, place, words, flags]) => [
    ...(words!.match(/\S+/g) ?? []).map((word) => `command ${`${place} ${word}`.trim()}`),
    ...(flags!.match(/\S+/g) ?? []).flatMap((flag) => (everywhere.includes(flag) ? [] : `flag ${place} ${flag}`)),
  ]);
  const roles = ['server', 'host', 'agent', 'dns', 'proxy', 'dev', 'run', 'validate', 'sync kubernetes', 'sync consul'];
  const ofRoles = roles.map(async (role) => {
    const flags = (await at.run(...role.split(' '), '--help')).stdout.match(/(?<=^ {2}(?:-\w,| {3}) )--[\w-]+/gm) ?? [];
    return flags.map((flag) => `flag ${role} ${flag}`);
  });
  return [...everywhere.map((flag) => `flag client ${flag}`), ...ofVerbs, ...(await Promise.all(ofRoles)).flat()];
}

function routeLines(source: string, { status, json }: Answer): string[] {
  return status === 200 ? [`route ${source}`, ...fieldLines(source, json)] : [];
}

async function clusterRoutes(at: Installation, port: 'server' | 'proxy'): Promise<string[]> {
  const lines: string[] = [];
  for (const line of clusterRequests) lines.push(...routeLines(`${port} ${line}`, await at.request(port, line)));
  for (const [path, body] of Object.entries(v3Calls)) {
    const line = `POST /v3/${path}`;
    lines.push(...routeLines(`${port} ${line}`, await at.request(port, line, body)));
  }
  // A body that is no JSON shows that a call exists, without making it.
  for (const path of Object.values(methods).flatMap(({ httpPaths }): readonly string[] => httpPaths)) {
    const { status } = await at.request(port, `POST ${path}`, '{');
    if (status !== 404) lines.push(`route ${port} POST ${path}`);
  }
  return lines;
}

async function agentRoutes(at: Installation): Promise<string[]> {
  const lines: string[] = [];
  let session = '';
  for (const [line, body] of agentRequests) {
    const answer = await at.request('agent', line.replace('SESSION', session), body);
    if (line === 'PUT /v1/session/create') session = (answer.json as { ID?: string } | undefined)?.ID ?? '';
    lines.push(...routeLines(`agent ${line}`, answer));
  }
  return lines;
}

async function commandOutputs(at: Installation, withJson: readonly string[], withTables = withJson): Promise<string[]> {
  const lines: string[] = [];
  for (const command of withJson) {
    lines.push(...fieldLines(command, parsed((await at.cli(...command.split(' '), '-w', 'json')).stdout)));
  }
  for (const command of withTables) {
    const { code, stdout } = await at.cli(...command.split(' '));
    const header = code === 0 ? (stdout.split('\n').find((line) => /[A-Z]/.test(line)) ?? '') : '';
    const titles = header.split(/\s*\|\s*| {2,}/).filter((title) => title !== '');
    lines.push(...titles.map((title, index) => `column ${command} ${index + 1} ${title}`));
  }
  return lines;
}

async function routing(at: Installation): Promise<string[]> {
  for (const command of routingSetup) await at.cli(...command.split(' '));
  const lines = await commandOutputs(at, routingCommands);
  for (const line of routingRequests) lines.push(...routeLines(`agent ${line}`, await at.request('agent', line)));
  return lines;
}

async function aliasesAndShares(at: Installation): Promise<string[]> {
  const lines: string[] = [];
  for (const line of directRequests) lines.push(...routeLines(`agent ${line}`, await at.request('agent', line)));
  for (const command of renameSetup) await at.cli(...command.split(' '));
  return [...lines, ...(await commandOutputs(at, renameCommands))];
}

async function usage(at: Installation): Promise<string[]> {
  const lists = async (name: string, argument: string) => {
    await at.request('agent', `GET /v1/health/service/${name}`);
    return (await at.cli('service', 'callers', argument)).stdout.includes('host-a');
  };
  await eventually('the report', async () => (await lists('wbe', '--missing')) && lists('web', 'web'));
  return commandOutputs(at, usageCommands);
}

async function aclsAndQueries(at: Installation): Promise<string[]> {
  const headers = await at.logAcls();
  await eventually('the use of the token', async () => (await at.rows('/rollcall/acl-use/tokens/')).length > 0);
  const lines: string[] = [];
  for (const [line, body] of requestsWithToken) {
    lines.push(...routeLines(`agent ${line}`, await at.request('agent', line, body, headers)));
  }
  return lines;
}

async function versionLines(at: Installation): Promise<string[]> {
  const version = (await at.run('version')).stdout.split('\n').slice(0, 4);
  return version.map((line, index) => `line version ${index + 1} ${line.split(':')[0]}`);
}

async function metrics(at: Installation, port: 'server' | 'agent' | 'proxy' | 'dnsMetrics'): Promise<string[]> {
  const { text } = await at.request(port, 'GET /metrics');
  const role = port === 'dnsMetrics' ? 'dns' : port;
  return (text.match(/(?<=^# TYPE ).*/gm) ?? []).map((metric) => `metric ${role} ${metric}`);
}

async function storedValues(at: Installation): Promise<string[]> {
  const [[instance], [node]] = [await at.rows('/rollcall/services/web/'), await at.rows('/rollcall/nodes/')];
  return [
    ...fieldLines('stored instance', parsed(plain(instance?.value))),
    ...fieldLines('stored node', parsed(plain(node?.value))),
  ];
}

/** Starts all roles of the build whose bin/rollcall is `bin`. */
export async function offeredInterface(t: Scope, bin: string): Promise<ReadonlySet<string>> {
  const at = await Installation.at(t, { bin, directory: memoryDirectory(t) });
  const lines = await commandsAndFlags(at);
  const hasDnsMetrics = lines.includes('flag dns --listen-metrics-urls');
  await at.start('server');
  await Promise.all([
    at.start('dns', ...(hasDnsMetrics ? [`--listen-metrics-urls=http://${at.address('dnsMetrics')}`] : [])),
    at.start('proxy', ...(lines.includes('flag proxy --route') ? [`--route=${at.address('services')}=web`] : [])),
  ]);
  const hasJournal = lines.includes('command service history');
  // Then the journal has the beginning of node and instance.
  if (hasJournal) await eventually('the keeper', async () => (await at.rows('/rollcall/journal/')).length > 0);
  await at.start('agent');
  const check = { TTL: '1h', Status: 'passing' };
  const web = {
    Name: 'web',
    ID: 'web-1',
    Address: '127.0.0.1',
    Port: await freePort(),
    Tags: ['v1'],
    Meta: { a: 'b' },
    Check: check,
  };
  await at.agent('PUT /v1/agent/service/register', web);
  await eventually('the instance', async () => (await at.rows('/rollcall/services/web/')).length > 0);
  if (hasJournal) {
    await eventually('the catalog', async () => (await at.agent<unknown[]>('GET /v1/health/service/web')).length > 0);
    await eventually('the journal', async () => (await at.cli('service', 'history', 'web')).stdout.includes('web-1'));
  }
  await at.v3('lease/grant', { ID: 1, TTL: 3600 });
  await at.v3('kv/put', { key: base64('/leased'), value: base64('x'), lease: 1 });
  lines.push(...(await storedValues(at)), ...(await commandOutputs(at, commandsWithJson, commandsWithTables)));
  lines.push(...(await versionLines(at)), ...(await agentRoutes(at)));
  if (lines.includes('command datacenter')) lines.push(...(await routing(at)));
  if (lines.includes('command service callers')) lines.push(...(await usage(at)), ...(await aclsAndQueries(at)));
  if (lines.includes('command dashboard')) {
    await at.cli('dashboard', 'link');
    lines.push(...(await commandOutputs(at, dashboardCommands)));
  }
  if (lines.includes('command intention')) {
    for (const command of ruleSetup) await at.cli(...command.split(' '));
    lines.push(...(await commandOutputs(at, ruleCommands, ruleCommandsWithTables)));
  }
  if (lines.includes('command service alias')) lines.push(...(await aliasesAndShares(at)));
  for (const port of ['server', 'proxy'] as const) lines.push(...(await clusterRoutes(at, port)));
  for (const port of ['server', 'agent', 'proxy'] as const) lines.push(...(await metrics(at, port)));
  if (hasDnsMetrics) lines.push(...(await metrics(at, 'dnsMetrics')));
  return new Set(lines);
}
