// Sessions, locks and agents keep a stream of keepalives open all the time. A process that waited
// for its end would keep the next one from starting.

import test from 'ava';
import { LeaseKeepAliveRequest } from '../../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../../common/wire/api/generated/service.ts';
import { freePorts } from '../../../harness/free-ports.ts';
import { grpcCalls } from '../../../harness/grpc-calls.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { memoryDirectory, type Running, serverArgs, startRollcall } from '../../../harness/rollcall.ts';

test('core node and proxy end keepalives when they stop, instead of waiting for the client', async (t) => {
  const [client, peer, local] = (await freePorts(3)) as [number, number, number];
  const server = await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const endpoints = `--endpoints=http://127.0.0.1:${client}`;
  const proxy = await startRollcall(t, ['proxy', endpoints, `--listen-addr=127.0.0.1:${local}`]);
  const endOf = async (port: number, role: Running): Promise<string> => {
    const stream = grpcCalls(t, `127.0.0.1:${port}`).bidi(methods.leaseKeepAlive);
    const error = nextEvent(stream, 'error');
    const answered = nextEvent(stream, 'data');
    stream.write(LeaseKeepAliveRequest.create({ id: 1n }));
    await answered;
    t.is((await role.end('SIGTERM')).code, 0);
    return (await error)[0].message;
  };
  t.is(await endOf(local, proxy), '14 UNAVAILABLE: etcdserver: server stopped');
  t.is(await endOf(client, server), '14 UNAVAILABLE: etcdserver: server stopped');
});
