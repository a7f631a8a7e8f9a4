import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import test from 'ava';
import { realClock } from '../../common/runtime/real-clock.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { StreamHandler } from '../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { chat } from '../common/wire/grpc/text-codec.ts';
import { eventually } from '../harness/eventually.ts';
import { FrameClient } from './frame-client.ts';

/** Responds to `a 5` with `aaaaa`. */
const repeat: StreamHandler<string, string> = (_call, out) => ({
  message: (text) => {
    const [letter, times] = text.split(' ');
    out.send(letter!.repeat(Number(times)));
  },
  end: () => out.end(),
  cancel: () => {},
});

/** Forwards the server's data in pieces of this many bytes. */
function inPieces(socket: Socket, port: number, bytes: number): void {
  const upstream = connect(port, '127.0.0.1');
  socket.pipe(upstream);
  upstream.on('data', (chunk: Buffer) => {
    for (let at = 0; at < chunk.length; at += bytes) socket.write(chunk.subarray(at, at + bytes));
  });
  for (const end of [socket, upstream]) {
    end.on('error', () => {});
    end.on('close', () => {
      socket.destroy();
      upstream.destroy();
    });
  }
}

for (const bytes of [1, 7, 10_000])
  test(`messages larger than a frame arrive complete and in order, with data in pieces of ${bytes} bytes`, async (t) => {
    const grpc = createGrpcServer({
      methods: [chat as Method],
      implement: () => repeat as StreamHandler,
      clock: realClock,
    });
    const back = createServer((socket) => grpc.accept(socket)).listen(0, '127.0.0.1');
    await eventually('the server listens', () => back.listening);
    const { port } = back.address() as AddressInfo;
    const front = createServer({ noDelay: true }, (socket) => inPieces(socket, port, bytes)).listen(0, '127.0.0.1');
    await eventually('the proxy listens', () => front.listening);
    const failures: string[] = [];
    const address = `127.0.0.1:${(front.address() as AddressInfo).port}`;
    const client = new FrameClient(address, ({ message }) => failures.push(message));
    t.teardown(async () => {
      client.close();
      await grpc.close();
      for (const server of [front, back]) server.close();
    });
    const wanted = ['a 1', 'b 0', 'c 20000', 'd 300', 'e 17000'];
    const received: [string[], string[]] = [[], []];
    for (const own of received) {
      const id = client.open(chat.path, (source, start, end) => void own.push(source.toString('utf8', start, end)));
      for (const text of wanted) client.send(id, Buffer.from(text));
    }
    await eventually(
      () => failures.join('; '),
      () => received.every(({ length }) => length === wanted.length),
    );
    const answers = ['a', '', 'c'.repeat(20_000), 'd'.repeat(300), 'e'.repeat(17_000)];
    t.deepEqual(received, [answers, answers]);
    t.deepEqual(failures, []);
  });
