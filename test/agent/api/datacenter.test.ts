// Clients of Consul often have the name of their datacenter in their configuration, and send it
// with every request.

import test from 'ava';
import { serving } from './serving-agent.ts';

test('the datacenter has the name that clients know, and others are refused', async (t) => {
  const { ask, clock, register } = await serving(t, {}, { datacenter: 'east' });
  t.is((await register({ Name: 'web', Port: 80 })).status, 200);
  await clock.runFor(1000);
  const elsewhere = { Node: 'n', Address: '10.1.1.1', Datacenter: 'dc1' };
  t.is((await ask('PUT', '/v1/catalog/register', JSON.stringify(elsewhere))).status, 500);

  t.deepEqual((await ask('GET', '/v1/catalog/datacenters')).json, ['east']);
  const own = { Config: { Datacenter: 'east' }, Member: { Tags: { dc: 'east' } } };
  t.like((await ask('GET', '/v1/agent/self')).json, own);
  t.like((await ask('GET', '/v1/agent/services')).json, { web: { Datacenter: 'east' } });
  t.like((await ask('GET', '/v1/agent/members?dc=east')).json, [{ Tags: { dc: 'east' } }]);
  for (const path of ['catalog/service/web', 'catalog/nodes', 'health/service/web']) {
    const { json, status } = await ask('GET', `/v1/${path}?dc=east`);
    const [row] = json as readonly { readonly Datacenter?: string; readonly Node: { readonly Datacenter?: string } }[];
    t.deepEqual([status, row?.Datacenter ?? row?.Node.Datacenter], [200, 'east'], path);
  }

  for (const path of ['catalog/service/web', 'health/service/web', 'kv/x', 'session/list', 'status/leader']) {
    const { status, text } = await ask('GET', `/v1/${path}?dc=dc1`);
    t.is(status, 500, path);
    t.regex(text, /^No path to datacenter/);
  }
  for (const [method, path] of [
    ['GET', 'health/service/web'],
    ['GET', 'kv/x'],
    ['PUT', 'kv/x'],
    ['PUT', 'session/create'],
  ] as const) {
    t.regex((await ask(method, `/v1/${path}?dc=&datacenter=dc1`)).text, /^No path to datacenter/, path);
  }
  for (const path of ['agent/service/web', 'agent/services', 'catalog/datacenters']) {
    t.is((await ask('GET', `/v1/${path}?dc=dc1`)).status, 200, `${path} is about this agent`);
  }
});
