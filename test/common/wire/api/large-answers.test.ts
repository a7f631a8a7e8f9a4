import test from 'ava';
import { LargeAnswer, LargeAnswers } from '../../../../common/wire/api/large-answers.ts';

/** Room for two answers of 10 bytes, as each counts at least 10. */
function room(): { readonly answers: LargeAnswers; readonly open: () => LargeAnswer } {
  const answers = new LargeAnswers(20, 10);
  return { answers, open: () => new LargeAnswer(answers) };
}

async function isWaiting(taking: void | Promise<void>): Promise<boolean> {
  let over = false;
  void Promise.resolve(taking).then(() => {
    over = true;
  });
  await new Promise(setImmediate);
  return !over;
}

test('responses are admitted while there is room, and the others in order of arrival', async (t) => {
  const { answers, open } = room();
  const [a, b, c, d] = [open(), open(), open(), open()];
  t.is(a.take(1), undefined);
  t.is(b.take(1), undefined);
  const [third, fourth] = [c.take(1), d.take(1)];
  t.true(await isWaiting(third));
  a.end();
  t.false(await isWaiting(third));
  t.true(await isWaiting(fourth));
  b.end();
  t.false(await isWaiting(fourth));
  c.end();
  d.end();
  t.is(answers.bytes, 0);
});

test('a response larger than the whole limit continues while it is the oldest, and the others wait', async (t) => {
  const { answers, open } = room();
  const [a, b] = [open(), open()];
  await a.take(1);
  await b.take(1);
  t.is(a.take(100), undefined);
  const growing = b.take(15);
  t.true(await isWaiting(growing));
  t.is(a.take(100), undefined);
  a.end();
  t.false(await isWaiting(growing));
  b.end();
  t.is(answers.bytes, 0);
});

test('calls that end while they wait take no room', async (t) => {
  const { answers, open } = room();
  const first = open();
  await first.take(20);
  const abandoned = Array.from({ length: 1000 }, open);
  const waiting = abandoned.map((answer) => answer.take(1));
  const last = open();
  const entering = last.take(1);
  for (const answer of abandoned) answer.end();
  t.false(await isWaiting(waiting[0]));
  t.true(await isWaiting(entering));
  first.end();
  t.false(await isWaiting(entering));
  t.is(answers.bytes, 10);
  t.is(abandoned[0]!.take(50), undefined);
  t.is(answers.bytes, 10);
});
