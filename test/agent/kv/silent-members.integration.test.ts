// Keys, locks and sessions on three real members, some of which stop without closing a connection.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { StatusRequest } from '../../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { eventually } from '../../harness/eventually.ts';
import { memoryDirectory, spawnRollcall } from '../../harness/rollcall.ts';

/** An agent that uses a follower, with a key that a session has locked. */
async function agentAtFollower(t: ExecutionContext) {
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  const statuses = await Promise.all(
    cluster.endpoints.map((each) => client.forEndpoint(each).status(StatusRequest.create(), outgoingCall())),
  );
  const follower = cluster.members[statuses.findIndex(({ header, leader }) => header?.memberId !== leader)]!;
  const directory = memoryDirectory(t);
  const flags = ['--data-dir', directory, '--http-addr', '127.0.0.1:0', '--advertise', '127.0.0.1', '--node', 'host-a'];
  const agent = spawnRollcall(t, ['agent', '--endpoints', follower.endpoint, ...flags]);
  const base = await agent.readyUrl();
  await eventually('the agent has saved the other members', () =>
    readdirSync(directory, { withFileTypes: true }).some((entry) => {
      const text = entry.isFile() ? readFileSync(join(directory, entry.name), 'utf8') : '';
      return cluster.endpoints.every((endpoint) => text.includes(endpoint));
    }),
  );
  const ask = (method: string, path: string, body?: string): Promise<Response> =>
    fetch(`${base}/v1/${path}`, { method, ...(body === undefined ? {} : { body }) });
  const { ID: session } = (await (await ask('PUT', 'session/create', '{"TTL":"5m"}')).json()) as { ID: string };
  await ask('PUT', `kv/db/leader?acquire=${session}`, 'pg-1');
  const freeze = ({ process }: typeof follower): void => {
    process!.child.kill('SIGSTOP');
    t.teardown(() => void process!.child.kill('SIGKILL'));
  };
  return { cluster, follower, ask, session, freeze };
}

test.serial('requests are answered by another member when the one in use goes silent', async (t) => {
  const { follower, ask, session, freeze } = await agentAtFollower(t);
  freeze(follower);
  const answers = await Promise.all([
    ask('GET', 'kv/db/leader?raw'),
    ask('PUT', 'kv/other?cas=0', 'x'),
    ask('DELETE', 'kv/tree/?recurse'),
    ask('PUT', `session/renew/${session}`),
    ask('PUT', 'session/create'),
  ]);
  const texts = await Promise.all(answers.map(async (answer) => (await answer.text()).trim()));
  t.deepEqual(
    answers.map(({ status }) => status),
    [200, 200, 200, 200, 200],
    texts.join('\n'),
  );
  t.deepEqual(texts.slice(0, 3), ['pg-1', 'true', 'true']);
});

test.serial('every stale read is answered without a majority, and says so', async (t) => {
  const { cluster, follower, ask, session, freeze } = await agentAtFollower(t);
  await eventually(
    () => 'a stale read has a leader',
    async () => (await ask('GET', 'kv/db/leader?stale')).headers.get('x-consul-knownleader') === 'true',
  );
  await eventually('the node is in the catalog', async () =>
    (await ask('GET', 'catalog/node/host-a')).json().then(Boolean),
  );
  for (const member of cluster.members) if (member !== follower) freeze(member);
  const reads = JSON.stringify([{ KV: { Verb: 'get', Key: 'db/leader' } }, { KV: { Verb: 'get-or-empty', Key: 'b' } }]);
  const paths = [
    'kv/db/leader?',
    'kv/db?recurse&',
    'session/list?',
    `session/info/${session}?`,
    'session/node/host-a?',
  ];
  const answers = await Promise.all([
    ...paths.map((path) => ask('GET', `${path}stale`)),
    ask('PUT', 'txn?stale', reads),
  ]);
  for (const answer of answers) {
    t.true((await answer.text()).includes(session), answer.url);
    t.is(answer.headers.get('x-consul-knownleader'), 'false');
    t.true(Number(answer.headers.get('x-consul-lastcontact')) > 0);
  }
  t.deepEqual(await (await ask('GET', 'kv/?keys&stale')).json(), ['db/leader']);
  const ofNode = await ask('PUT', 'txn', JSON.stringify([{ Node: { Verb: 'get', Node: { Node: 'host-a' } } }]));
  t.like((await ofNode.json()).Results[0], { Node: { Node: 'host-a' } });
});
