// `service policy set`, `unset` and `datacenter add` keep the settings that they do not name.

import test from 'ava';
import { rollcallEndpoint } from '../harness/endpoints.ts';
import { runToEnd } from './verb-run.ts';

const defaults = {
  service: 'web',
  preferZone: false,
  minInstances: 1,
  failover: [],
  failbackMs: 10_000,
  warning: 'last',
  nodeWarning: 'use',
};

test('each change of a policy touches only what it names', async (t) => {
  const endpoint = await rollcallEndpoint(t);
  const run = (line: string) => runToEnd([`--endpoints=${endpoint}`, ...line.split(' ')]);
  await run('put /rollcall/routing/datacenters/dc2 {"urls":["http://127.0.0.1:1"]}');
  await run('put /rollcall/routing/policies/web {"ofLaterRelease":1}');
  let expected = defaults;
  for (const [line, change] of [
    ['set web --failover dc2 --failback-after 1m', { failover: ['dc2'], failbackMs: 60_000 }],
    ['set web --min-instances 2', { minInstances: 2 }],
    ['set web --warning skip', { warning: 'skip', nodeWarning: 'skip' }],
    ['set web --prefer-zone', { preferZone: true }],
    ['set web', {}],
    ['unset web --warning', { warning: 'last', nodeWarning: 'use' }],
    ['set web --node-warning skip', { nodeWarning: 'skip' }],
    ['set web --warning use', { warning: 'use' }],
    ['unset web --node-warning', { nodeWarning: 'use' }],
    ['unset web --failover --prefer-zone', { failover: [], preferZone: false }],
    ['unset web --min-instances --failback-after --warning', defaults],
  ] as const) {
    t.like(await run(`service policy ${line}`), { exitCode: 0, stderr: '' }, line);
    expected = { ...expected, ...change };
    t.deepEqual(JSON.parse((await run('service policy show web -w json')).stdout), [expected], line);
  }
  t.regex((await run('get /rollcall/routing/policies/web')).stdout, /"ofLaterRelease":1/);

  for (const [line, message] of [
    ['set web --warning', /--warning: needs a value/],
    ['set web --min-instances 0', /"0" is not valid/],
    ['set web --min-instances 2', /no effect without/],
    ['unset web', /needs a flag/],
    ['unset web --warning skip', /unexpected value/],
    ['unset db --warning', /no policy of its own/],
  ] as const) {
    t.regex((await run(`service policy ${line}`)).stderr, message, line);
  }
});

test("the first policy of a service keeps the settings that it had from '*'", async (t) => {
  const endpoint = await rollcallEndpoint(t);
  const run = (line: string) => runToEnd([`--endpoints=${endpoint}`, 'service', 'policy', ...line.split(' ')]);
  const shown = async (name: string) => JSON.parse((await run(`show ${name} -w json`)).stdout);
  await run('set * --prefer-zone --min-instances 2');

  await run('set web --warning use');
  await run('set db');

  t.deepEqual(await shown('web'), [{ ...defaults, preferZone: true, minInstances: 2, warning: 'use' }]);
  t.deepEqual(await shown('db'), [{ ...defaults, service: 'db' }]);
});

test('a datacenter that gets other URLs keeps --lan-addresses', async (t) => {
  const [endpoint, other] = [await rollcallEndpoint(t), await rollcallEndpoint(t)];
  const run = (line: string) => runToEnd([`--endpoints=${endpoint}`, ...line.split(' ')]);
  for (const [flag, lanAddresses] of [
    [' --lan-addresses', true],
    ['', true],
    [' --lan-addresses=false', false],
  ] as const) {
    await run(`datacenter add dc2 --urls http://${other}${flag}`);
    t.like(JSON.parse((await run('datacenter list -w json')).stdout), [{ lanAddresses }], flag);
  }
});
