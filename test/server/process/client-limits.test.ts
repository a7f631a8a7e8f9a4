// Limits per client on real connections: streams that break in every way are no longer counted.

import { connect } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { WebSocket } from 'ws';
import {
  LeaseKeepAliveRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { grpcCalls } from '../../harness/grpc-calls.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';

const createRequest = WatchCreateRequest.create({ key: Buffer.from('a') });

test('streams and watches of clients that have gone are not counted any more', async (t) => {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const limits = ['--max-streams-per-client=6', '--max-watches-per-client=5'];
  await startRollcall(t, [...serverArgs(join(memoryDirectory(t), 'data'), { client, peer }), ...limits]);
  const metric = async (name: string, resource: string): Promise<number> => {
    const text = await (await fetch(`http://127.0.0.1:${client}/metrics`)).text();
    return Number(new RegExp(`^rollcall_client_${name}\\{resource="${resource}"\\} (\\d+)`, 'm').exec(text)?.[1]);
  };
  const used = async () => [await metric('largest_usage', 'streams'), await metric('largest_usage', 'watches')].join();

  const grpc = grpcCalls(t, `127.0.0.1:${client}`);
  const watches = [0, 1].map(() => grpc.bidi(methods.watch));
  for (const watch of watches) watch.on('error', () => {}).write(WatchRequest.create({ createRequest }));
  const keepAlive = grpc.bidi(methods.leaseKeepAlive);
  keepAlive.on('error', () => {}).write(LeaseKeepAliveRequest.create({ id: 1n }));

  const body = '{"create_request":{"key":"YQ=="}}';
  const overHttp = await fetch(`http://127.0.0.1:${client}/v3/watch`, { method: 'POST', body });
  const webSocket = new WebSocket(`ws://127.0.0.1:${client}/v3/watch`);
  webSocket.onopen = () => webSocket.send(body);
  const socket = connect(client, '127.0.0.1');
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await eventually('every stream is counted', async () => (await used()) === '6,5');

  const further = grpc.bidi(methods.watch);
  const refusal = nextEvent(further, 'error');
  further.write(WatchRequest.create({ createRequest }));
  t.regex((await refusal)[0].message, /RESOURCE_EXHAUSTED: etcdserver: too many requests/);
  t.is(await metric('refusals_total', 'streams'), 1);

  watches[0]!.cancel();
  watches[1]!.end();
  watches[1]!.cancel();
  keepAlive.end();
  await overHttp.body!.cancel();
  webSocket.close();
  socket.resetAndDestroy();
  await eventually('nothing is counted', async () => (await used()) === '0,0');
});
