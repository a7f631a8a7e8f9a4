// The requests that follow a redirect, compared with those that a real Consul sends for the same check.

import { createServer, type RequestListener } from 'node:http';
import { httpProbe } from '../../../agent/checks/http-probe.ts';
import { eventually } from '../../harness/eventually.ts';
import { loopbackLookup } from '../../harness/no-network.ts';
import { startRealConsul } from '../../harness/real-consul.ts';
import { withTools } from '../../harness/tools.ts';
import { listening } from '../../proxy/http/port.ts';

const headers = {
  Host: ['web.example'],
  Authorization: ['Bearer secret'],
  Cookie: ['a=b'],
  'X-Token': ['secret'],
  'Content-Type': ['text/plain'],
};
const body = 'ping';

withTools('consul')(
  'a redirect leads to the same request as in Consul, but with no secret for another origin',
  async (t) => {
    t.timeout(180_000);
    const consul = await startRealConsul(t);
    /** By the name of the check: the request that has reached the target. */
    const seen = new Map<string, object>();
    const serve: RequestListener = async (request, response) => {
      const { pathname, searchParams } = new URL(request.url!, 'http://any');
      const text = Buffer.concat(await request.toArray()).toString();
      const name = searchParams.get('name')!;
      if (pathname === '/start') {
        const location = Buffer.from(`${searchParams.get('to')}?name=${name}`).toString('latin1');
        response.writeHead(Number(searchParams.get('code')), { location }).end();
        return;
      }
      const sent = Object.keys(headers).map((it) => request.headers[it.toLowerCase()]);
      seen.set(name, { method: request.method, pathname, text, sent });
      response.end();
    };
    const [port, otherPort] = [await listening(t, createServer(serve)), await listening(t, createServer(serve))];
    const hosts = [`127.0.0.1:${port}`, `127.0.0.1:${otherPort}`, `localhost:${port}`];
    const targets = ['/end', '/größe', ...hosts.map((host) => `http://${host}/end`)];
    const cases = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS'].flatMap((method) =>
      [300, 301, 302, 303, 307, 308].flatMap((code) => [
        ...targets.map((to) => ({ method, code, to, followRedirects: true })),
        { method, code, to: '/end', followRedirects: false },
      ]),
    );
    const urlOf = (name: string, { code, to }: { code: number; to: string }): string =>
      `http://127.0.0.1:${port}/start?${new URLSearchParams({ name, code: String(code), to })}`;
    const Checks = cases.map((it, at) => ({
      ...{ CheckID: `c${at}`, HTTP: urlOf(`consul${at}`, it), Interval: '2s', Timeout: '60s' },
      ...{ Method: it.method, Header: headers, Body: body, DisableRedirects: !it.followRedirects },
    }));
    t.is((await consul.call('PUT', 'agent/service/register', { Name: 'web', Checks })).status, 200);
    let results: Record<string, { Status: string; Output: string }> = {};
    await eventually('Consul has run each check', async () => {
      results = (await consul.call('GET', 'agent/checks')).json as typeof results;
      return Object.values(results).every(({ Output }) => Output !== '');
    });
    await consul.stop();

    for (const [at, it] of cases.entries()) {
      const target = { ...it, url: urlOf(`ours${at}`, it), headers, body, tlsSkipVerify: false };
      const { status } = await httpProbe(target, loopbackLookup)(new AbortController().signal);
      const ofConsul = seen.get(`consul${at}`);
      const host = hosts.slice(1).find((other) => it.to.includes(other));
      const withheld = host && { text: '', sent: [host, undefined, undefined, undefined, undefined] };
      t.deepEqual(
        [status, seen.get(`ours${at}`)],
        [results[`c${at}`]!.Status, ofConsul && { ...ofConsul, ...withheld }],
        JSON.stringify(it),
      );
    }
  },
);
