// The same generated tokens read two datacenters through a host, and through two federated servers of a real
// Consul. Both must show the same services, in the API and in DNS. The dashboard and commands must agree with the API.

import { randomUUID } from 'node:crypto';
import { anonymousToken } from '../../access/acl/acl-records.ts';
import { readPaths } from '../../access/acl/command-reads.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { linkedSites, putInstance } from '../access/people.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { send, startFederation } from '../harness/real-consul.ts';
import { withTools } from '../harness/tools.ts';

const tokenCount = 100;
/** A process shows 16 views at a time. */
const pageCount = 7;
const places = { dc1: ['web', 'db'], dc2: ['web', 'db', 'ledger'] };
const shown = ({ status, text }: { status: number; text: string }) =>
  `${status} ${[...new Set(text.match(/"(\w+-on-vm|vm)"|"(web|db|ledger)":/g))].sort()}`;

withTools('consul')('generated tokens see the same of each datacenter as in Consul', async (t) => {
  t.timeout(400_000);
  const { core, host, other, put, root } = await linkedSites(t);
  const [first, second] = await startFederation(t, root);
  const get = (url: string, path: string, token = root) => send(`${url}/v1/${path}`, { method: 'GET', token });
  const toConsul = async (path: string, body: unknown, method = 'PUT', url = first.url) => {
    const { json, status, text } = await send(`${url}/v1/${path}`, { method, body, token: root });
    t.is(status, 200, `${path}: ${text}`);
    return json as Record<string, string>;
  };
  const store = async (path: string, body: unknown, method = 'PUT') =>
    (await Promise.all([toConsul(path, body, method), put(path, body, method)]))[0];
  for (const [ours, theirs, services] of [
    [core, first, places.dc1],
    [other, second, places.dc2],
  ] as const) {
    await ours.run('put', '/rollcall/nodes/vm', '{"address":"127.0.0.1"}');
    for (const Service of services) {
      await putInstance(ours, Service, 'vm');
      const entry = { Node: 'vm', Address: '127.0.0.1', Service: { ID: `${Service}-on-vm`, Service, Port: 80 } };
      await toConsul('catalog/register', entry, 'PUT', theirs.url);
    }
  }
  await store('query', { Name: 'far', Service: { Service: 'ledger', Failover: { Datacenters: ['dc2'] } } }, 'POST');
  await store('acl/policy', { Name: 'open', Rules: 'service "web" { policy = "read" } node "vm" { policy = "read" }' });
  await store(`acl/token/${anonymousToken.id}`, { Policies: [{ Name: 'open' }] });

  const random = seededRandom(1);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
  const where = () => pick([[], [], ['dc1'], ['dc2'], ['dc1', 'dc2'], ['dc3']]);
  const subjects = ['service_prefix ""', 'node_prefix ""', 'node "vm"', ...places.dc2.map((it) => `service "${it}"`)];
  const rules = () =>
    subjects
      .filter(() => random.below(2))
      .map((it) => `${it} { policy = "${pick(['read', 'read', 'read', 'write', 'deny'])}" }`)
      .join('\n');
  const identities = (Local: boolean) => ({
    ServiceIdentities: pick([[], [], [], [{ ServiceName: 'db', Datacenters: Local ? [] : where() }]]),
    NodeIdentities: pick([[], [], [], [{ NodeName: 'vm', Datacenter: pick(['dc1', 'dc2']) }]]),
  });
  const cases = [];
  for (let at = 0; at < tokenCount; at++) {
    const policies = [`p${at}`, `q${at}`].map((Name) => ({ Name, Rules: rules(), Datacenters: where() }));
    const role = { Name: `r${at}`, Policies: [{ Name: `q${at}` }], ...identities(false) };
    // Other datacenters take a local token for the anonymous token.
    const Local = at % 6 === 5;
    const token = {
      SecretID: randomUUID(),
      Local,
      Policies: [{ Name: `p${at}` }],
      Roles: [{ Name: role.Name }],
      ...identities(Local),
    };
    for (const policy of policies) await store('acl/policy', policy);
    await store('acl/role', role);
    await store('acl/token', token);
    cases.push({ policies, role, token });
  }
  const listed = async (list: string) => ((await get(second.url, `acl/${list}`)).json as unknown[]).length;
  const globalCount = cases.filter(({ token }) => !token.Local).length;
  await eventually(
    'the replication to dc2',
    async () =>
      (await listed('policies')) >= 2 * tokenCount + 2 &&
      (await listed('roles')) === tokenCount &&
      (await listed('tokens')) === globalCount + 2,
  );

  await eventually('the first read of dc2', async () =>
    (await get(host.url, 'query/far/execute')).text.includes('on-vm'),
  );

  // `catalog/node` is left out: there, Consul applies the rules of services to the ids of instances.
  const reads = [
    'catalog/services',
    'catalog/nodes',
    'catalog/node-services/vm',
    ...places.dc2.map((it) => `health/service/${it}`),
  ];
  const paths = ['query/far/execute', ...reads.flatMap((path) => [path, `${path}?dc=dc2`])];
  const outcomes = new Set<string>();
  for (const [at, generated] of cases.entries()) {
    const [secret, why] = [generated.token.SecretID, JSON.stringify(generated)];
    for (const path of paths) {
      const [theirs, ours] = (await Promise.all([first.url, host.url].map((url) => get(url, path, secret)))).map(shown);
      t.is(ours, theirs, `${path} ${why}`);
      outcomes.add(`${path} ${theirs}`);
    }
    await store('agent/token/default', { Token: secret });
    for (const name of ['db.service', 'db.service.dc2', 'web.service.dc2', 'vm.node.dc2', 'far.query']) {
      const clients = [dnsClient(first.dnsPort), host.dns];
      const [theirs, ours] = await Promise.all(clients.map((it) => it.resolve4(`${name}.consul`).catch(() => [])));
      t.deepEqual(ours, theirs, `${name} ${why}`);
    }
    for (const site of ['', 'dc2']) {
      const isSeen = (await get(first.url, `health/service/db?dc=${site}`, secret)).text.includes('db-on-vm');
      const key = Buffer.from('/rollcall/services/db/db-on-vm').toString('hex');
      t.is((await host.visit(secret)(`${readPaths.range}?dc=${site}&key=${key}`)).text.includes('"kvs"'), isSeen, why);
      if (at < pageCount)
        t.is((await host.visit(secret)(`/ui/data/stream?site=${site}`)).text.includes('"db"'), isSeen, why);
    }
  }
  t.true(outcomes.size > 2 * paths.length, `only ${outcomes.size} different outcomes`);
});
