// A real host with 1,024 file descriptors, beside programs on loopback that leak connections.

import { connect, type Socket } from 'node:net';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, spawnProgram, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { echoAs, exchange, startServer } from '../proxy/routes/routed.ts';

withTools('prlimit')(
  'leaks on a route, on the HTTP port and in the API stop no other client, and doctor names them',
  async (t) => {
    const [client, peer, api, http, db, web] = (await freePorts(6)) as [number, number, number, number, number, number];
    const endpoints = `--endpoints=http://127.0.0.1:${client}`;
    await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
    const host = spawnProgram(t, [
      ...['prlimit', '--nofile=1024:1024', process.execPath, rollcallBin, 'host', endpoints, '--node=a', '--dns=false'],
      ...[`--data-dir=${memoryDirectory(t)}`, `--http-addr=127.0.0.1:${api}`, `--proxy-http-listen=127.0.0.1:${http}`],
      ...['--proxy-listen-addr=127.0.0.1:0', `--proxy-route=127.0.0.1:${db}=db`, `--proxy-route=127.0.0.1:${web}=web`],
    ]);
    const ask = (path: string, init?: RequestInit): Promise<Response> =>
      fetch(`http://127.0.0.1:${api}/v1/${path}`, init);
    const ports = {
      db: await startServer(t, (socket) => socket.resume().on('end', () => socket.end())),
      web: await startServer(t, echoAs('web')),
      shop: await startServer(t, (socket) => socket.once('data', () => socket.end('HTTP/1.1 204 No Content\r\n\r\n'))),
    };
    await host.waitFor('ready');
    for (const [Name, Port] of Object.entries(ports)) {
      await ask('agent/service/register', {
        method: 'PUT',
        body: JSON.stringify({ Name, Port, Address: '127.0.0.1' }),
      });
    }
    const get = (path: string, name = '127.0.0.1'): string => `GET ${path} HTTP/1.1\r\nHost: ${name}\r\n\r\n`;
    const viaHttpPort = (service: string): Promise<string> =>
      firstLine(http, get('/', `${service}.service.rollcall.internal`));
    await eventually('the route', async () => (await exchange(web, 'hi')).text === 'web:hi');
    await eventually('the HTTP port', async () => /204/.test(await viaHttpPort('shop')));

    /** Opens 500 connections, and resolves when the record of the host names them. */
    const leak = async (port: number, text: string, finding: RegExp): Promise<() => void> => {
      const sockets: Socket[] = [];
      const end = (): void => {
        for (const socket of sockets) socket.resetAndDestroy();
      };
      t.teardown(() => sockets.forEach((socket) => void socket.destroy()));
      while (sockets.length < 500) {
        const socket = connect(port, '127.0.0.1').on('error', () => {});
        sockets.push(socket.resume());
        socket.write(text);
        // A refused connection may be reset before it is reported as open.
        await nextEvent(socket, 'connect').catch(() => {});
      }
      await eventually(`a report of ${finding}`, async () => finding.test(await stored(client)));
      return end;
    };

    const endRoute = await leak(db, '', /9\d% of the limit of proxy sockets is in use, the largest part by service db/);
    t.is((await exchange(web, 'hi')).text, 'web:hi');
    t.regex(await viaHttpPort('shop'), /204/);
    t.is((await ask('kv/jobs/lock', { method: 'PUT', body: 'x' })).status, 200);
    endRoute();

    const hanging = get('/', 'db.service.rollcall.internal');
    const endRequests = await leak(
      http,
      hanging,
      /100% of the limit of proxy requests is in use, the largest part by service db/,
    );
    t.regex(await viaHttpPort('db'), /503/);
    t.regex(await viaHttpPort('shop'), /204/);
    endRequests();

    const waitFor = async (key: string, wait: string): Promise<string> =>
      get(`/v1/kv/${key}?wait=${wait}&index=${(await ask(`kv/${key}`)).headers.get('x-consul-index')}`);
    await ask('kv/app/config', { method: 'PUT', body: 'x' });
    const leaked = await waitFor('app/config', '10m');
    // Asked now, because the full port closes the idle connection that `fetch` would use again.
    const other = await waitFor('jobs/lock', '10ms');
    await leak(api, leaked, /100% of the limit of waits is in use, the largest part by address 127.0.0.1, key app\//);
    const { stdout } = await execute(process.execPath, [rollcallBin, endpoints, 'doctor']);
    t.regex(stdout, /a: 100% of the limit of waits is in use, the largest part by address 127.0.0.1, key app\//);
    t.regex(await firstLine(api, leaked), /429/);
    t.regex(await firstLine(api, other), /200/);

    // The waits are still open, and the two limits together exceed the files of the process.
    await leak(db, '', /./);
    t.is((await exchange(web, 'hi')).text, 'web:hi');
    t.regex(await viaHttpPort('shop'), /204/);
    t.regex(await firstLine(api, other), /200/);
  },
);

/** The status line of the response, on a new connection. */
async function firstLine(port: number, request: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(request);
  const [chunk] = await nextEvent(socket, 'data').finally(() => socket.destroy());
  return String(chunk).split('\r\n')[0]!;
}

/** All values of the registry. Reading them is cheaper than running doctor again and again. */
async function stored(port: number): Promise<string> {
  const body = JSON.stringify({ key: btoa('/rollcall/'), range_end: btoa('/rollcall0') });
  const answer = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, { method: 'POST', body });
  const { kvs } = (await answer.json()) as { readonly kvs: readonly { readonly value?: string }[] };
  return kvs.map(({ value = '' }) => atob(value)).join('\n');
}
