// How names of keys, and differences within a line, are drawn.

import test from 'ava';
import { lineDiff } from '../../../dashboard/page/model/line-diff.ts';
import { lookText } from '../../../dashboard/page/model/name-look.ts';
import { markedLines } from '../../../dashboard/page/model/word-diff.ts';
import fc from '../../harness/fast-check.ts';

test('ordinary names of many languages stay as they are', (t) => {
  for (const name of ['app/my key', 'größe/café', 'настройки/db', 'db設定データ', 'שלום', 'हिंदी', '설정', '🚀'])
    t.is(lookText(Buffer.from(name)), name);
});

test('what could pass for another name gets a code', (t) => {
  const looks = [
    ['port ', 'port␣'],
    [' a / b  c', '␣a␣/␣b␣␣c'],
    ['port␣', 'port\\u{2423}'],
    ['a\u00a0b', 'a\\u{a0}b'],
    ['a\u200b\u202e\u3164', 'a\\u{200b}\\u{202e}\\u{3164}'],
    ['cafe\u0301', 'cafe\\u{301}'],
    ['p\u043ert', 'p\\u{43e}rt'],
    ['\u0441\u0430', '\\u{441}\\u{430}'],
    ['a\u2010\u212a', 'a\\u{2010}\\u{212a}'],
    ['lo\u0261', 'lo\\u{261}'],
    [[0x63, 0xe9], 'c\\xe9'],
    ['c\\xe9', 'c\\\\xe9'],
  ];
  for (const [name, look] of looks) t.is(lookText(Buffer.from(name)), look);
});

test('the bytes of a name can be read back from its look', async (t) => {
  const bytesOf = ([whole, byte, code]: string[]): Buffer => {
    if (byte !== undefined) return Buffer.from(byte, 'hex');
    return Buffer.from(
      code ? String.fromCodePoint(Number.parseInt(code, 16)) : ({ '␣': ' ', '\\\\': '\\' }[whole] ?? whole),
    );
  };
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), fc.string(), fc.string({ unit: 'grapheme' })), (name) => {
      const tokens = lookText(Buffer.from(name)).matchAll(/\\x(..)|\\u\{(\w+)\}|\\\\|./gu);
      t.deepEqual(Buffer.concat([...tokens].map(bytesOf)), Buffer.from(name));
    }),
  );
});

test('changes far apart in one line of 385 KiB are shown in a few hundred characters', (t) => {
  const filler = '"name":"value",'.repeat(8_800);
  const text = (a: number, b: number): string => `{${filler}"a":${a},${filler}"b":${b},${filler}}`;
  const lines = markedLines(lineDiff(text(1, 2), text(3, 4)));
  const marks = lines.map(({ pieces }) =>
    pieces.flatMap((piece) => (piece.kind === 'changed' ? piece.text : [])).join(),
  );
  t.deepEqual(marks, ['1,2', '3,4']);
  for (const { pieces } of lines) t.true(pieces.map((piece) => piece.text).join('').length < 300);
});

test('the marked lines still are both values', async (t) => {
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', ' ', '\n', '\r', '😀'), maxLength: 40, size: 'max' });
  await fc.assert(
    fc.property(texts, texts, (before, after) => {
      const lines = markedLines(lineDiff(before, after));
      const without = (side: string): string =>
        lines.flatMap(({ kind, pieces }) => (kind === side ? [] : pieces.map(({ text }) => text).join(''))).join('\n');
      t.deepEqual([without('added'), without('removed')], [before, after]);
    }),
  );
});
