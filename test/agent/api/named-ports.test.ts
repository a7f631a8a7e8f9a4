import test from 'ava';
import { serving, whileTimePasses } from './serving-agent.ts';

const Ports = [
  { Name: 'http', Port: 8080, Default: true },
  { Name: 'grpc', Port: 9090, Default: false },
];

test('agent, catalog and transactions take named ports, and every answer has them', async (t) => {
  const served = await serving(t);
  const get = async (path: string): Promise<unknown> => (await whileTimePasses(served, 'GET', path)).json;
  const put = (path: string, body: unknown) => whileTimePasses(served, 'PUT', path, body);
  const count = async (path: string, filter: string): Promise<number> =>
    Object.keys((await get(`${path}?filter=${encodeURIComponent(filter)}`)) as object).length;
  const both = { Port: 8080, Ports };

  t.is((await served.register({ Name: 'api', Ports })).status, 200);
  t.is((await served.register({ Name: 'api', ...both })).status, 200);
  t.is((await served.register({ Name: 'api', ID: 'plain', Port: 80, Ports: [] })).status, 200);
  t.is((await served.register({ Name: 'api', Port: 80, Ports })).status, 400);
  t.is(
    (await put('catalog/register', { Node: 'x', Address: '10.0.0.1', Service: { Service: 'db', Ports } })).status,
    200,
  );
  const set = await put('txn', [
    { Service: { Verb: 'set', Node: 'x', Service: { ID: 'mq', Service: 'mq', ...both } } },
  ]);
  await served.clock.runFor(1_000);

  t.like(set.json, { Results: [{ Service: both }] });
  t.like(await get('agent/services'), { api: both, plain: { Port: 80, Ports: undefined } });
  t.like(await get('health/service/api'), [{ Service: both }, { Service: { Ports: undefined } }]);
  t.like(await get('catalog/service/db'), [{ ServicePort: 8080, ServicePorts: Ports }]);
  t.like(await get('catalog/node/x'), { Services: { db: both, mq: both } });
  t.is(await count('agent/services', 'Ports.Port == 9090'), 1);
  t.is(await count('health/service/api', 'Service.Ports.Name == "grpc"'), 1);
  t.is(await count('catalog/service/api', 'ServicePorts is empty'), 1);
});
