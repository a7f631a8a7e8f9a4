// gRPC servers and clients of grpc-js, through the HTTP port and through a TCP route.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { nextEvent } from '../harness/next-event.ts';
import { type Running, type Scope, spawnProgram } from '../harness/rollcall.ts';
import { echoClient, say } from './http/echo-service.ts';
import { checkChanges, type Protocol, startRegisteredService } from './registered-service.ts';

const program = join(import.meta.dirname, 'instance-program.ts');

async function start(t: Scope, port: number): Promise<Running> {
  const running = spawnProgram(t, [process.execPath, program, 'grpc', String(port)]);
  await running.waitFor('listening');
  return running;
}

function protocolOn(t: ExecutionContext, proxyPort: number): Omit<Protocol, 'isRepeated'> {
  const connect = () => echoClient(t, `127.0.0.1:${proxyPort}`, 'echo.service.rollcall.internal');
  const portOf = (answer: string): string => answer.split(':', 1)[0]!;
  return {
    start: (port) => start(t, port),
    async ask() {
      const client = connect();
      try {
        return portOf(await say(client, 'x'));
      } finally {
        client.close();
      }
    },
    async converse() {
      const client = connect();
      const stream = client.talk();
      return {
        async again() {
          stream.write(Buffer.from('x'));
          return portOf(String((await nextEvent(stream, 'data'))[0]));
        },
        close() {
          stream.end();
          client.close();
        },
      };
    },
  };
}

test('gRPC calls on the HTTP port survive changes of the instances', async (t) => {
  const service = await startRegisteredService(t);
  // Nobody knows whether a call may be repeated.
  await checkChanges(t, service, { ...protocolOn(t, service.httpPort), isRepeated: false });
});

test('gRPC connections through a route survive changes of the instances', async (t) => {
  const service = await startRegisteredService(t, 'answer-timeout=3s');
  await checkChanges(t, service, { ...protocolOn(t, service.routePort), isRepeated: true });
});
