import test from 'ava';
import { Dialogue } from '../../../proxy/sockets/dialogue.ts';

const [question, answer] = [Buffer.from('?'), Buffer.from('!')];

/** One that has had a question and its answer long ago. */
function used(): Dialogue {
  const dialogue = new Dialogue({ isAsked: true });
  dialogue.instanceSent(answer, -60_000);
  return dialogue;
}

test('a client waits from its question until the answer', (t) => {
  t.is(new Dialogue().phase(0), 'idle');
  const dialogue = used();
  dialogue.clientSent(question);
  t.is(dialogue.phase(3_600_000), 'waiting');
  dialogue.instanceSent(answer, 3_600_000);
  t.is(dialogue.phase(3_605_000), 'idle');
});

test('a client that keeps asking is busy between its requests, also in the next process', (t) => {
  const dialogue = used();
  for (const nowMs of [0, 4_000, 8_000]) {
    dialogue.clientSent(question);
    dialogue.instanceSent(answer, nowMs);
    t.is(dialogue.phase(nowMs + 3_999), 'busy');
  }
  const next = new Dialogue(dialogue.save(10_000), 100);
  t.deepEqual([next.phase(3_099), next.phase(3_100), dialogue.phase(13_000)], ['busy', 'idle', 'idle']);
});

test('an answer that still arrives, or that waits for its reader, is not over', (t) => {
  const dialogue = used();
  dialogue.clientSent(question);
  for (const nowMs of [0, 1_000, 4_000]) dialogue.instanceSent(answer, nowMs);
  t.deepEqual([dialogue.phase(8_000), dialogue.phase(9_000)], ['waiting', 'idle']);
  dialogue.isBlocked = true;
  t.is(dialogue.phase(60_000), 'waiting');
});

test('the first answer may pause after its beginning, and a rare heartbeat is no answer', (t) => {
  const dialogue = new Dialogue({ isAsked: true });
  dialogue.instanceSent(answer, 0);
  t.is(dialogue.phase(2_000), 'waiting');
  dialogue.instanceSent(answer, 30_000);
  t.is(dialogue.phase(30_000), 'idle');
});

test('a connection that the instance has closed counts only if the client goes on sending', (t) => {
  const dialogue = new Dialogue({ isAsked: true });
  dialogue.instanceEnded();
  t.is(dialogue.phase(0), 'closed');
  dialogue.clientSent(question);
  t.is(dialogue.phase(0), 'waiting');
});

test('a WebSocket does not wait because of pongs or pushed messages, also in the next process', (t) => {
  const dialogue = new Dialogue(new Dialogue({ isUpgraded: true }).save(0));
  for (const nowMs of [0, 1_000]) dialogue.instanceSent(answer, nowMs);
  dialogue.clientSent(Buffer.from([0x8a, 0x80, 1, 2, 3, 4]));
  t.is(dialogue.phase(1_000), 'idle');
  dialogue.clientSent(question);
  t.is(new Dialogue(dialogue.save(1_000)).phase(1_000), 'waiting');
});

test('the end of a TLS handshake may not be the answer, but a long or a later answer is', (t) => {
  const after = (...answers: number[]) => {
    const dialogue = new Dialogue();
    for (const bytes of answers) {
      dialogue.clientSent(Buffer.from([0x16, 3, 1]));
      dialogue.instanceSent(Buffer.alloc(bytes), 0);
    }
    return [dialogue.phase(60_000), dialogue.phase(3_600_000)].join();
  };
  t.deepEqual(
    [after(3_000, 600), after(3_000, 9_000), after(3_000, 600, 50, 50)],
    ['unsure,idle', 'idle,idle', 'idle,idle'],
  );
});

test('an HTTP response that pauses before its end may go on', (t) => {
  const phaseAfter = (text: string) => {
    const dialogue = new Dialogue({ isAsked: true });
    dialogue.instanceSent(Buffer.from(`HTTP/1.1 ${text.replaceAll('\n', '\r\n')}`), 0);
    return dialogue.phase(60_000);
  };
  const [counted, chunked] = ['200 OK\nContent-Length: 2\n\na', '200 OK\nTransfer-Encoding: chunked\n\n1\na\n'];
  for (const text of [counted, chunked, '200 OK\n\na']) t.is(phaseAfter(text), 'unsure', text);
  for (const text of [`${counted}b`, `${chunked}0\n\n`, '204 No Content\n\n']) t.is(phaseAfter(text), 'idle', text);
});
