import test from 'ava';
import { Intake, intakeBudgets } from '../../../../common/wire/grpc/intake.ts';
import { call, HandClient, settle } from './hand-client.ts';
import { echo } from './text-codec.ts';

const mebibyte = 1024 * 1024;

test('large requests beyond some megabytes wait undecoded, small ones pass them, and all are answered', async (t) => {
  const ends: (() => void)[] = [];
  const client = new HandClient({
    Echo: (text) => (text === 'small' ? text : new Promise((resolve) => ends.push(() => resolve('done')))),
  });
  const ids = Array.from({ length: 700 }, (_, at) => 2 * at + 1);
  await client.send(...ids.map((id) => call(id, echo, 'x'.repeat(16_000))));
  await client.send(call(2_001, echo, 'small'));
  t.true(ends.length > 500 && ends.length < 600, String(ends.length));
  t.deepEqual(client.answer(2_001).messages, ['small']);
  while (ends.length > 0) {
    for (const end of ends.splice(0)) end();
    await settle();
  }
  await client.send();
  t.true(ids.every((id) => client.answer(id).messages[0] === 'done'));
});

test('a connection is not read while very much waits, and a connection with little is not held up', (t) => {
  const all = intakeBudgets();
  const pauses = new Set<string>();
  const [a, b, c] = ['a', 'b', 'c'].map(
    (name) => new Intake(all, (isPaused) => (isPaused ? pauses.add(name) : pauses.delete(name))),
  );
  for (const intake of [a!, b!]) {
    while (intake.tryStart(mebibyte));
    for (let each = 0; each < 65; each++) intake.wait({ bytes: mebibyte, isOver: () => each > 0, start: () => {} });
  }
  t.deepEqual([...pauses], ['a', 'b']);
  t.deepEqual([c!.tryStart(mebibyte), c!.tryStart(mebibyte)], [true, false]);
  for (let each = 0; each < 9; each++) a!.end(mebibyte);
  t.deepEqual([...pauses], ['b']);
});
