import test from 'ava';
import { auditLine, nameBytesMax } from '../../../server/audit/audit-log.ts';
import fc from '../../harness/fast-check.ts';

test('a line is JSON and printable ASCII, whatever bytes a client chose as a key', async (t) => {
  const anyKey = fc.oneof(
    fc.uint8Array(),
    fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
  );
  await fc.assert(
    fc.property(anyKey, (key) => {
      const line = auditLine({ key: Buffer.from(key) });
      t.regex(line, /^[ -~]*$/);
      const logged = JSON.parse(line).key as string | { base64: string };
      const bytes = typeof logged === 'string' ? Buffer.from(logged) : Buffer.from(logged.base64, 'base64');
      t.deepEqual(bytes, Buffer.from(key));
    }),
  );
});

test('line ends, terminal codes and reversed text are escaped', (t) => {
  const key = Buffer.from('a\n{"user":"root"}\u001b[2J\u202e\u0085ü');
  t.is(auditLine({ key }), '{"key":"a\\n{\\"user\\":\\"root\\"}\\u001b[2J\\u202e\\u0085\\u00fc"}');
});

test('of a long key, the beginning and the length are logged', (t) => {
  const key = Buffer.alloc(1_000_000, 'k');
  const start = key.toString('base64', 0, nameBytesMax);
  t.deepEqual(JSON.parse(auditLine({ key })), { key: { base64: start, bytes: 1_000_000 } });
});
