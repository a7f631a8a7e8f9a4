import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { SocketWriter } from '../../../proxy/sockets/socket-writer.ts';
import { openClient, startServer } from '../routes/routed.ts';

async function connected(t) {
  let accept = (_socket) => {};
  const reader = new Promise((resolve) => {
    accept = resolve;
  });
  const writer = new SocketWriter(await openClient(t, await startServer(t, accept)));
  return { writer, reader: await reader };
}

test('pieces of any size arrive in order, although the kernel takes only some and their buffer is used again', async (t) => {
  const { reader, writer } = await connected(t);
  const [random, buffer, sent] = [seededRandom(1), Buffer.alloc(300_000), []];
  while (sent.length < 400 || writer.socket.writableLength === 0) {
    const piece = buffer.subarray(0, random.below([10, 9_000, buffer.length][random.below(3)])).fill(sent.length % 256);
    sent.push(Buffer.from(piece));
    const ways = [() => writer.add(piece), () => writer.add(piece.toString('latin1')), () => writer.write(piece)];
    ways[random.below(3)]();
  }
  t.false(writer.flush(), 'the writer asks for a pause');
  const all = Buffer.concat(sent);
  t.is(writer.bytesWritten, all.length);
  t.true(writer.after(all.length - 1_000).equals(all.subarray(-1_000)));
  writer.socket.end();
  t.true(Buffer.concat(await reader.toArray()).equals(all));
});

test('a response that is only collected counts as being written, so a full port does not close its connection', async (t) => {
  const { writer } = await connected(t);
  writer.add('HTTP/1.1 200 OK\r\n\r\n');
  t.true(writer.isWriting);
  writer.flush();
  t.false(writer.isWriting);
});
