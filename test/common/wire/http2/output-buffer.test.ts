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
