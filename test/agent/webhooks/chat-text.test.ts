// The message that a chat gets.

import test from 'ava';
import { chatText } from '../../../agent/webhooks/chat-text.ts';
import { journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import fc from '../../harness/fast-check.ts';

const failure = (text: Partial<Record<'cause' | 'name' | 'node' | 'service', string>> = {}) =>
  journalEntry({
    ...{
      atMs: 1,
      event: 'status',
      kind: 'instance',
      service: 'web',
      name: 'web-1',
      node: 'host-a',
      cause: 'http: 500',
    },
    ...{ before: { status: 'passing', isServing: true }, after: { status: 'critical', isServing: false }, ...text },
  });

test('a line says what has happened to which instance, and why', (t) => {
  t.is(chatText([failure()]), '`web/web-1` on `host-a`: passing → critical: `http: 500`');
});

test('what others have written stays within its code span, and has no mention', async (t) => {
  const parts = [
    '`',
    '```',
    '<!channel>',
    '<@U1>',
    '@all',
    '&lt;',
    '*',
    '[a](b)',
    '\n',
    '\r',
    '\u2028',
    '\\',
    ' ',
    'x',
  ];
  const text = fc.array(fc.constantFrom(...parts), { minLength: 1 }).map((all) => all.join(''));
  await fc.assert(
    fc.property(fc.record({ service: text, name: text, node: text, cause: text }), (texts) =>
      /^`[^`<>&@\n]+` on `[^`<>&@\n]+`: passing → critical: `[^`<>&@\n]+`$/.test(chatText([failure(texts)])),
    ),
  );
  t.pass();
});

test('a large outage is one short message', (t) => {
  t.true(chatText(Array.from({ length: 100 }, () => failure())).endsWith('\nand 90 more events'));
  for (const long of ['x'.repeat(1_000), '😀'.repeat(1_000), 'x'.repeat(118)]) {
    const text = chatText(Array.from({ length: 100 }, () => failure({ cause: long, name: long, node: long })));
    const lines = text.split('\n');
    t.true(text.length <= 4_000 && lines.length > 1);
    t.is(lines.at(-1), `and ${100 - (lines.length - 1)} more events`);
  }
});
