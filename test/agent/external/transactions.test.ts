// Nodes, services and checks in Consul's transactions, together with keys.

import test from 'ava';
import { whileTimePasses as ask, serving } from '../api/serving-agent.ts';

interface Txn {
  readonly Results: readonly Readonly<Record<string, Readonly<Record<string, unknown>>>>[] | null;
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

const node = { Node: { Verb: 'set', Node: { Node: 'ext', Address: '192.0.2.9' } } };
const service = { Service: { Verb: 'set', Node: 'ext', Service: { ID: 's1', Service: 'search', Port: 1 } } };
const check = (status: string, verb = 'set', index = 0) => ({
  Check: { Verb: verb, Check: { Node: 'ext', CheckID: 'c1', ServiceID: 's1', Status: status, ModifyIndex: index } },
});
const key = { KV: { Verb: 'set', Key: 'done', Value: 'eA==' } };

test('they change together with keys, or not at all', async (t) => {
  const agent = await serving(t);
  const txn = async (...operations: readonly object[]): Promise<Txn> =>
    (await ask(agent, 'PUT', 'txn', operations)).json as Txn;
  const failed = await txn(node, key, { KV: { Verb: 'get', Key: 'none' } }, service);
  t.deepEqual(failed, { Results: null, Errors: [{ OpIndex: 2, What: `key "none" doesn't exist` }] });
  t.is((await ask(agent, 'GET', 'catalog/node/ext')).json, null);

  const { Results: results, Errors: errors } = await txn(node, service, key, check('passing'));
  t.is(errors, null);
  t.deepEqual(
    results!.flatMap((result) => Object.keys(result)),
    ['Node', 'Service', 'KV', 'Check'],
  );
  const index = results![3]!.Check!.ModifyIndex as number;
  t.is(results![2]!.KV!.ModifyIndex, index, 'one revision');
  t.is(((await ask(agent, 'GET', 'health/service/search?passing')).json as unknown[]).length, 1);
  t.is((await ask(agent, 'GET', 'kv/done?raw')).text, 'x');

  const stale = await txn(check('critical', 'cas', index - 1));
  t.regex(stale.Errors![0]!.What, /^failed to set check "c1", index is stale$/);
  t.like((await txn(check('critical', 'cas', index))).Results![0]!.Check, { Status: 'critical' });
  t.is(((await ask(agent, 'GET', 'health/service/search?passing')).json as unknown[]).length, 0);
  const read = { Service: { Verb: 'get', Node: 'ext', Service: { ID: 's1' } } };
  t.like((await txn(read)).Results![0]!.Service, { ID: 's1', Service: 'search' });
  t.deepEqual((await txn({ Node: { Verb: 'delete', Node: { Node: 'ext' } } })).Results, []);
  t.regex((await txn(read)).Errors![0]!.What, /^service "s1" on node "ext" doesn't exist$/);
});

test('what an agent registers cannot be changed from elsewhere', async (t) => {
  const agent = await serving(t);
  const taken = { Node: { Verb: 'set', Node: { Node: 'host-a', Address: '192.0.2.9' } } };
  const { status, text } = await ask(agent, 'PUT', 'txn', [taken]);
  t.is(status, 409);
  t.regex(text, /an agent registers what is on node \\"host-a\\"/);
  t.is((await ask(agent, 'PUT', 'txn', [{ Node: { Verb: 'frob', Node: { Node: 'ext' } } }])).status, 409);
  t.is((await ask(agent, 'PUT', 'txn', [{ Node: { Verb: 'set', Node: { Node: 'ext' } } }])).status, 400);
});

test('an unknown field is refused, as in Consul', async (t) => {
  const agent = await serving(t);
  for (const operation of [
    { Node: { ...node.Node, Checks: [] } },
    { Node: { Verb: 'set', Node: { ...node.Node.Node, Adress: '' } } },
    { Service: { ...service.Service, Check: { Status: 'critical' } } },
    { Service: { Verb: 'get', Node: 'ext', Service: { ID: 's1', Prot: 1 } } },
  ]) {
    t.like(await ask(agent, 'PUT', 'txn', [node, operation]), { status: 400 }, JSON.stringify(operation));
  }
});
