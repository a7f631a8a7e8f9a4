// What the key editor computes: bytes, names, differences, merges and checks.

import test from 'ava';
import { bytesOf, contentOf, isBinary } from '../../../dashboard/page/model/key-content.ts';
import { isKeyId, isWithin, keyId, keyName } from '../../../dashboard/page/model/key-ids.ts';
import { lineDiff, withContext } from '../../../dashboard/page/model/line-diff.ts';
import { lineMerge } from '../../../dashboard/page/model/line-merge.ts';
import { guessFormat, syntaxProblem } from '../../../dashboard/page/model/value-check.ts';
import fc from '../../harness/fast-check.ts';

test('any bytes come back from a draft as they were, also after it was stored as JSON', async (t) => {
  const texts = fc.string({ unit: 'binary' }).map((text) => new TextEncoder().encode(`\ufeff${text}\r\n`));
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), texts), (bytes) => {
      t.deepEqual([...bytesOf(JSON.parse(JSON.stringify(contentOf(bytes))))], [...bytes]);
    }),
  );
  t.deepEqual(
    [[0x61], [0x61, 0], [0xc3]].map((bytes) => isBinary(contentOf(Uint8Array.from(bytes)))),
    [false, true, true],
  );
});

test('an entry is named without its prefix, and bytes that are not UTF-8 are escaped', (t) => {
  const id = keyId('app/ü ?%/', true);
  t.is(Buffer.from(id, 'base64url').toString(), '/rollcall-kv/data/app/ü ?%/');
  t.is(keyName(id), 'app/ü ?%/');
  t.true(isWithin(id, keyId('app/', true)) && !isWithin(id, keyId('app/', false)));
  t.is(keyName(Buffer.of(0x61, 0xe9).toString('base64url')), 'a\\xe9');
  t.deepEqual([id, '', 'a', 'YQ&at=1', '.new'].map(isKeyId), [true, false, false, false, false]);
});

test('two changes far apart in a long text are shown as two', (t) => {
  const lines = Array.from({ length: 5_000 }, (_, index) => `line ${index}`);
  const shown = withContext(lineDiff(lines.join('\n'), lines.with(0, 'a').with(4_990, 'b').join('\n')));
  t.deepEqual(
    shown.filter(({ kind }) => kind !== 'same').map(({ text }) => text),
    ['line 0', 'a', '(4985 unchanged lines)', 'line 4990', 'b', '(7 unchanged lines)'],
  );
  t.is(lineDiff(lines.join('\n'), lines.join('\r\n')).filter(({ kind }) => kind === 'added').length, 4_999);
});

test('changes of different lines are merged, and changes that collide are not', (t) => {
  const merge = (mine: string, theirs: string): string | undefined =>
    lineMerge('a\nb\nc', [mine.replaceAll(' ', '\n'), theirs.replaceAll(' ', '\n')])?.replaceAll('\n', ' ');
  t.is(merge('A b c', 'a B c'), 'A B c');
  t.is(merge('a c', 'a b c d'), 'a c d');
  t.is(merge('A b C', 'A b c'), 'A b C');
  t.is(merge('a x b c', 'a B c'), 'a x B c');
  t.is(merge('a X c', 'a Y c'), undefined);
  t.is(merge('a c', 'a B c'), undefined);
  t.is(merge('a b c x', 'a b c y'), undefined);
});

test('a merge has every line that either side has added, and none that either has removed', async (t) => {
  const common = ['0', '1', '2', '3', '4', '5'];
  const edits = fc.array(fc.constantFrom('keep', 'keep', 'keep', 'drop', 'add'), { minLength: 6, maxLength: 6 });
  const apply = (how: readonly string[], mark: string): string[] => [
    'top',
    ...common.flatMap((line, at) => (how[at] === 'drop' ? [] : how[at] === 'add' ? [line, mark + line] : [line])),
  ];
  await fc.assert(
    fc.property(edits, edits, (a, b) => {
      const [mine, theirs] = [apply(a, 'a'), apply(b, 'b')];
      const merged = lineMerge(['top', ...common].join('\n'), [mine.join('\n'), theirs.join('\n')]);
      const wanted = [...new Set([...mine, ...theirs])].filter(
        (line) => !common.includes(line) || (mine.includes(line) && theirs.includes(line)),
      );
      if (merged !== undefined) t.deepEqual(merged.split('\n').sort(), wanted.sort());
    }),
  );
});

test('the format follows from the name or the text, and other text is not checked', (t) => {
  const formats = {
    JSON: ['{"a":', ' [1, 2]', '[\n{}]'],
    YAML: ['a: 1\nb: 2', '# note\n---\n- a'],
    text: ['', 'postgres://db:5432', '[section]\na=1', '[::1]:80', '{{ key "a" }}', 'note: one line'],
  };
  for (const [format, texts] of Object.entries(formats)) for (const text of texts) t.is(guessFormat('a', text), format);
  t.deepEqual([guessFormat('a.json', ''), guessFormat('a.yml', '{}')], ['JSON', 'YAML']);
});

test('a mistake in JSON or YAML is named with its position', (t) => {
  t.is(syntaxProblem('JSON', '{"a": 12345678901234567890}\r\n'), undefined);
  t.is(syntaxProblem('JSON', '{\n  "a": 1\n  "b": 2\n}'), 'line 3, column 3: unexpected “"b": 2”');
  t.is(syntaxProblem('JSON', '[1,'), 'line 1, column 4: it ends too early');
  t.regex(syntaxProblem('JSON', '\ufeff{}')!, /byte order mark/);
  t.is(syntaxProblem('YAML', 'a: 1\n---\nb: !own 2\n'), undefined);
  t.regex(syntaxProblem('YAML', 'a: 1\na: 2\n')!, /^line 2, column 1: .*unique/);
  for (const level of ['- ', '[']) t.regex(syntaxProblem('YAML', level.repeat(50_000))!, /nested too deeply/);
  t.is(syntaxProblem('text', '{'), undefined);
});
