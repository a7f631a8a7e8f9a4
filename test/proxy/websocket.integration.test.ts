// WebSocket servers and clients of ws, through the HTTP port and through a TCP route.

import { join } from 'node:path';
import test from 'ava';
import { WebSocket } from 'ws';
import { nextEvent } from '../harness/next-event.ts';
import { type Scope, spawnProgram } from '../harness/rollcall.ts';
import { type Conversation, checkChanges, type Protocol, startRegisteredService } from './registered-service.ts';

const program = join(import.meta.dirname, 'instance-program.ts');

function protocolOn(t: Scope, proxyPort: number): Protocol {
  const converse = async (): Promise<Conversation> => {
    const headers = { host: 'echo.service.rollcall.internal' };
    const socket = new WebSocket(`ws://127.0.0.1:${proxyPort}/`, { headers });
    await nextEvent(socket, 'open');
    return {
      async again() {
        socket.send('x');
        return String((await nextEvent(socket, 'message'))[0]).split(':', 1)[0]!;
      },
      close: () => socket.close(),
    };
  };
  return {
    async start(port) {
      const running = spawnProgram(t, [process.execPath, program, 'websocket', String(port)]);
      await running.waitFor('listening');
      return running;
    },
    async ask() {
      const conversation = await converse();
      const answer = await conversation.again();
      conversation.close();
      return answer;
    },
    converse,
    isRepeated: true,
  };
}

test('WebSockets on the HTTP port survive changes of the instances', async (t) => {
  const service = await startRegisteredService(t);
  await checkChanges(t, service, { ...protocolOn(t, service.httpPort), isRepeated: false });
});

test('WebSockets through a route survive changes of the instances', async (t) => {
  const service = await startRegisteredService(t, 'answer-timeout=3s');
  await checkChanges(t, service, protocolOn(t, service.routePort));
});
