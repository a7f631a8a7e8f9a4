import test from 'ava';
import { Dialogue } from '../../../proxy/routes/dialogue.ts';

const question = Buffer.from('?');

/** One that has had a question and its answer long ago. */
function used(): Dialogue {
  const dialogue = new Dialogue({ isAsked: true });
  dialogue.instanceSent(1, -60_000);
  return dialogue;
}

test('a client waits from its question until the answer', (t) => {
  t.is(new Dialogue().phase(0), 'idle');
  const dialogue = used();
  dialogue.clientSent(question);
  t.is(dialogue.phase(3_600_000), 'waiting');
  dialogue.instanceSent(1, 3_600_000);
  t.is(dialogue.phase(3_600_000), 'idle');
});

test('an answer that still arrives, or that waits for its reader, is not over', (t) => {
  const dialogue = used();
  dialogue.clientSent(question);
  for (const nowMs of [0, 1_000, 4_000]) dialogue.instanceSent(1, nowMs);
  t.deepEqual([dialogue.phase(8_000), dialogue.phase(9_000)], ['waiting', 'idle']);
  dialogue.isBlocked = true;
  t.is(dialogue.phase(60_000), 'waiting');
});

test('the first answer may pause after its beginning, and a rare heartbeat is no answer', (t) => {
  const dialogue = new Dialogue({ isAsked: true });
  dialogue.instanceSent(1, 0);
  t.is(dialogue.phase(2_000), 'waiting');
  dialogue.instanceSent(1, 30_000);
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
  const dialogue = new Dialogue(new Dialogue({ isUpgraded: true }).save());
  for (const nowMs of [0, 1_000]) dialogue.instanceSent(1, nowMs);
  dialogue.clientSent(Buffer.from([0x8a, 0x80, 1, 2, 3, 4]));
  t.is(dialogue.phase(1_000), 'idle');
  dialogue.clientSent(question);
  t.is(new Dialogue(dialogue.save()).phase(1_000), 'waiting');
});

test('the end of a TLS handshake may not be the answer, but a long or a later answer is', (t) => {
  const after = (...answers: number[]) => {
    const dialogue = new Dialogue();
    for (const bytes of answers) {
      dialogue.clientSent(Buffer.from([0x16, 3, 1]));
      dialogue.instanceSent(bytes, 0);
    }
    return [dialogue.phase(60_000), dialogue.phase(3_600_000)].join();
  };
  t.deepEqual(
    [after(3_000, 600), after(3_000, 9_000), after(3_000, 600, 50, 50)],
    ['unsure,idle', 'idle,idle', 'idle,idle'],
  );
});
