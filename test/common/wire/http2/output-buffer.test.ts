import test from 'ava';
import { OutputBuffer } from '../../../../common/wire/http2/output-buffer.ts';

test('a connection that has become quiet keeps no large chunk, and loses no bytes', (t) => {
  const output = new OutputBuffer();
  const pieces = Array.from({ length: 200 }, (_, i) => Buffer.alloc(1_000, i));
  for (const piece of pieces) output.append(piece);
  const taken = output.take();
  t.is(output.chunk.length, 64 * 1024);
  for (let renewal = 0; renewal < 1_000; renewal++) {
    pieces.push(Buffer.alloc(40, renewal));
    output.append(pieces.at(-1)!);
    taken.push(...output.take());
    if (output.chunk.length > 4 * 1024) t.fail(`a chunk of ${output.chunk.length} bytes is kept`);
  }
  t.true(Buffer.concat(taken).equals(Buffer.concat(pieces)));
});

test('a chunk is used again only when nothing that was taken from it is still being written', (t) => {
  const output = new OutputBuffer();
  const send = (text: string): Buffer => {
    output.append(Buffer.from(text));
    return output.take()[0]!;
  };
  const [first, second] = [send('first'), send('second')];
  t.deepEqual([`${first}`, `${second}`], ['first', 'second']);
  output.isWritten = () => true;
  const { chunk } = output;
  for (let each = 0; each < 1_000; each++) {
    output.append(Buffer.from('head '));
    t.is(`${send('x'.repeat(400))}`, `head ${'x'.repeat(400)}`);
  }
  t.is(output.chunk, chunk);
});
