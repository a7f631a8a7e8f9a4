// Every call of every listener, made by clients with all kinds of credentials. The results are the
// tables of docs/reference/access.md. A call that is added to the API changes them. routes.test.ts has the
// routes whose ports check a right themselves.

import { readFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { healthMethods } from '../../common/port/operations/grpc-health.ts';
import { reflectionMethods } from '../../common/port/operations/grpc-reflection.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { peerRoutes } from '../../server/peer/peer-port.ts';
import { withOpenssl } from '../harness/tools.ts';
import { type Ask, grpcAsk, isPermitted, jsonAsk, webSocketAsk } from './ask.ts';
import { serializableRange } from './harmless-requests.ts';
import { peerAnswers } from './peer-access.ts';
import { type CallerTokens, callers, type SecuredCluster, startSecuredCluster } from './secured-cluster.ts';
import { startServicePorts } from './service-ports.ts';
import { checkPage, MarkdownTable } from './table.ts';

const v2Requests = [
  ...['GET /v2/members', 'POST /v2/members', 'GET /v2/members/leader', 'PUT /v2/members/1', 'DELETE /v2/members/1'],
  ...['GET /v2/machines', 'GET /v2/keys/a', 'GET /v2/keys/a?wait=true', 'PUT /v2/keys/a?value=1', 'DELETE /v2/keys/a'],
];

withOpenssl('docs/reference/access.md says who may make which call', async (t) => {
  t.timeout(240_000);
  const cluster = await startSecuredCluster(t);
  checkPage(t, {
    peers: (await peerTable(cluster)).text(),
    v2: (await routeTable(cluster, await cluster.prepare())).text(),
    calls: (await callTable(t, cluster)).text(),
    services: (await serviceTable(t, cluster)).text(),
  });
});

async function callTable(t: ExecutionContext, cluster: SecuredCluster): Promise<MarkdownTable> {
  const { server, proxy } = cluster;
  const isStream = ({ requestStream, responseStream }: Method): boolean => requestStream || responseStream;
  const hasPath = ({ httpPaths }: Method): boolean => httpPaths.length > 0;
  const transports: Record<string, { ask: Ask; carries: (method: Method) => boolean }> = {};
  for (const [name, address] of Object.entries({ server, proxy })) {
    transports[`gRPC, ${name}`] = { ask: grpcAsk(t, address), carries: () => true };
    transports[`JSON, ${name}`] = { ask: jsonAsk(address), carries: hasPath };
    transports[`WebSocket, ${name}`] = { ask: webSocketAsk(address), carries: (it) => hasPath(it) && isStream(it) };
  }
  const table = new MarkdownTable('call', callers);
  const ending: Method = methods.authDisable as unknown as Method;
  const others = Object.values<Method>(methods).filter((method) => method !== ending);
  const calls = [serializableRange, ...others, ending];
  for (const [transport, { ask, carries }] of Object.entries(transports)) {
    const tokens = await cluster.prepare();
    for (const method of calls.filter(carries)) {
      if (method === serializableRange) await readOften(ask, tokens.permission);
      for (const who of callers) {
        table.set({ row: `\`${method.name}\``, variant: transport }, who, isPermitted(await ask(method, tokens[who])));
      }
      if (method === ending) await cluster.secureAgain();
    }
  }
  for (const [name, address] of Object.entries({ server, proxy })) {
    const ask = grpcAsk(t, address, Buffer.alloc(0));
    const tokens = await cluster.prepare();
    for (const method of [...Object.values<Method>(healthMethods), ...reflectionMethods]) {
      for (const who of callers) {
        const row = `\`${method.path.slice(1)}\``;
        table.set({ row, variant: `gRPC, ${name}` }, who, isPermitted(await ask(method, tokens[who])));
      }
    }
  }
  return table;
}

/** A proxy has the key in memory afterwards, and must not give it to others. */
async function readOften(ask: Ask, token: string | undefined): Promise<void> {
  for (let reads = 0; reads < 3; reads++) await ask(serializableRange, token);
}

async function routeTable({ server, proxy, peer }: SecuredCluster, tokens: CallerTokens): Promise<MarkdownTable> {
  const table = new MarkdownTable('request', callers);
  // Another URL would add a voter that does not exist, and end the quorum.
  const body = JSON.stringify({ peerURLs: [`https://127.0.0.1:${peer}`] });
  for (const [variant, address] of Object.entries({ server, proxy })) {
    for (const asked of v2Requests) {
      const [method, path] = asked.split(' ') as [string, string];
      for (const who of callers) {
        const token = tokens[who];
        const response = await fetch(`http://${address}${path}`, {
          method,
          headers: { ...(token === undefined ? {} : { authorization: token }), 'content-type': 'application/json' },
          ...(['PUT', 'POST'].includes(method) ? { body } : {}),
        });
        const text = await textOf(response);
        table.set({ row: `\`${asked}\``, variant }, who, isPermitted(response.ok ? '' : text));
      }
    }
  }
  return table;
}

/** A long poll does not end: its status is the answer. */
async function textOf(response: Response): Promise<string> {
  if (!(response.ok && response.url.includes('wait=true'))) return response.text();
  await response.body?.cancel();
  return '';
}

async function peerTable({ peer, members }: SecuredCluster): Promise<MarkdownTable> {
  const foreign = await (await members.another('foreign')).issue('stranger');
  const clients = {
    'no certificate': undefined,
    'certificate of another CA': foreign,
    'client-only certificate without an address': await members.issue('client', {
      names: 'email:ann@example.org',
      usages: 'clientAuth',
    }),
    'client-only certificate with an address': await members.issue('named client', { usages: 'clientAuth' }),
    'server and client certificate without an address': await members.issue('plain', {
      names: 'email:ann@example.org',
    }),
    "a member's certificate": await members.issue('other'),
  };
  const table = new MarkdownTable('request', Object.keys(clients));
  for (const { path, serves } of peerRoutes) {
    const asked = `${serves === 'messages' || serves === 'snapshot' ? 'UPGRADE' : 'GET'} ${path}`;
    for (const [who, certificate] of Object.entries(clients)) {
      const isAnswered = await peerAnswers({ port: peer, ca: members.cert, certificate }, asked);
      table.set({ row: `\`${asked}\``, variant: 'peer port' }, who, isAnswered);
    }
  }
  return table;
}

async function serviceTable(t: ExecutionContext, cluster: SecuredCluster): Promise<MarkdownTable> {
  const tokens = await cluster.prepare();
  const { members } = cluster;
  const ca = readFileSync(members.cert);
  const clients = {
    'no certificate': undefined,
    'certificate of another CA': await (await members.another('unknown')).issue('unknown client'),
    'certificate of the CA': await members.issue('known client'),
  };
  const anyone = 'without `--client-cert-auth`';
  const table = new MarkdownTable('port and request', [anyone, ...Object.keys(clients)]);
  for (const { name, request, secured } of await startServicePorts(t, cluster)) {
    const place = { row: name, variant: '' };
    const answers = [];
    for (const who of callers) answers.push(await request({ token: tokens[who] }));
    t.deepEqual(new Set(answers).size, 1, `${name}: a token makes a difference`);
    table.set(place, anyone, answers[0]!);
    for (const [who, certificate] of Object.entries(clients)) {
      table.set(place, who, secured === undefined ? answers[0]! : await secured({ ca, certificate }));
    }
  }
  return table;
}
