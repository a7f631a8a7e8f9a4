// The rows of the manual's table of clients for Traefik, HAProxy and nginx, and what their guides promise beyond that.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { holderRows, modeRow, putRows } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { withTools } from '../../harness/tools.ts';
import { behindHaproxy, behindNginx, behindTraefik } from './balancers.ts';
import { declareTableRows } from './client-table.ts';
import { startHttpInstance } from './http-instance.ts';
import { withDns } from './table-clients.ts';
import { reaches, startXdsSite } from './xds-site.ts';

const aclRows = [modeRow('enforce'), ...holderRows('edge', 'read service web', 'read service api', 'read node *')];

declareTableRows('balancers');

withTools('haproxy')('HAProxy outlasts a long stop of the host, and gives up a drained last instance', async (t) => {
  const port = await freePort();
  const site = await startXdsSite(t, withDns(port));
  await site.put('web', 'last', { port: (await startHttpInstance(t, 'last')).port });
  const client = await behindHaproxy(t, port);
  await reaches(client, ['last']);

  await site.host.end('SIGTERM');
  // These outlast the 30 s for which HAProxy keeps its servers by default.
  t.deepEqual(await client.call(36, { delayMs: 1_000 }), { instances: { last: 36 }, errors: [] });
  await site.startHost();
  await site.must('service drain web last');

  t.deepEqual((await client.call(5)).instances, {});
});

withTools('traefik').serial('Traefik takes a name with a tag, a token, and instances that speak h2c', async (t) => {
  const site = await startXdsSite(t);
  for (const id of ['a', 'canary'])
    await site.put('web', id, { port: (await startHttpInstance(t, id)).port, tags: [id] });
  await putRows(site.endpoint, aclRows);
  await eventually('ACLs', async () => (await fetch(`${site.api}/v1/rollcall/traefik?service=web`)).status === 403);

  const client = await behindTraefik(t, site, { service: 'canary.web', token: 'edge' });
  await reaches(client, ['canary']);
  const grpc = await site.serve('web', 'grpc', { tags: ['canary'] });

  await eventually('a request over HTTP/2', () => client.call(4).then(() => grpc.finished > 0));
  t.pass();
});

withTools('nginx', 'jq').serial(
  'nginx takes a token, and uses a fallback only when the other instance is dead',
  async (t) => {
    const site = await startXdsSite(t);
    const [first, spare] = [await startHttpInstance(t, 'first'), await startHttpInstance(t, 'spare')];
    await site.put('web', 'first', { port: first.port });
    await site.put('web', 'spare', { port: spare.port, priority: 5 });
    await putRows(site.endpoint, aclRows);
    await eventually('ACLs', async () => (await fetch(`${site.api}/v1/rollcall/resolve/web`)).status === 403);
    writeFileSync(join(site.directory, 'token'), 'edge\n');

    const client = await behindNginx(t, site, { CONSUL_HTTP_TOKEN_FILE: join(site.directory, 'token') });
    await reaches(client, ['first']);
    await first.stop();

    t.deepEqual(await client.call(20), { instances: { spare: 20 }, errors: [] });
  },
);
