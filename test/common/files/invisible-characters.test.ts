import test from 'ava';
import { loadOptions } from '../../../common/config/load-options.ts';
import { decodeSettings } from '../../../common/files/user-file.ts';
import { parseRoutesFile } from '../../../proxy/routes/parse-routes.ts';

const about = { section: '', help: '' };
const table = {
  'config-file': { kind: 'string', default: '', ...about },
  port: { kind: 'integer', default: 1, ...about },
} as const;

/** `§` stands for the character. */
const lines = [
  'port:§80',
  'port: 80§',
  'port§: 80',
  ' §tcp: :80',
  '  -§tcp: :80',
  ' "port":§80}',
  'X_NAME=a§b',
  '80=w§eb',
];

for (const [character, name] of [
  ['\u00a0', 'a no-break space (U+00A0)'],
  ['\u2009', 'an unusual space (U+2009)'],
  ['\u200b', 'an invisible character (U+200B)'],
  ['\ufeff', 'an invisible character (U+FEFF)'],
] as const) {
  test(`a file with ${name} is refused with its line and column`, (t) => {
    for (const line of lines) {
      const { message } = t.throws(() => decodeSettings(Buffer.from(`a: b\n${line.replace('§', character)}`)));
      t.true(message.startsWith(`line 2: has ${name} in column ${line.indexOf('§') + 1}`), message);
    }
  });
}

test('comments, quoted spaces, emoji and other scripts stay as they are, but no quoted name hides a character', (t) => {
  const text =
    '# a\u00a0b\na: b # c\u200b\nc: "10\u00a0km"\nd: 👩\u200d💻 ⚠\ufe0f 1\ufe0f\u20e3 می\u200cروم 東京\u3000本社\n';
  t.is(decodeSettings(Buffer.from(text)), text);
  t.throws(() => decodeSettings(Buffer.from('{"Name": "web\u200b"}')), { message: /U\+200B/ });
});

test('the quotes and comments of every format may have a no-break space', (t) => {
  for (const text of ['{"a": "5\\" disk\u00a0x"}', '/* a\n\u00a0b */\nc = 1', '; a\u00a0b\nA=1'])
    t.is(decodeSettings(Buffer.from(text)), text);
});

test('a value in typographic quotes is refused, but not a text that contains some', (t) => {
  for (const line of ['tags: [v2, “blue”]', 'a: ‘b’', '- „b“', 'A=“b”', '{“a”: 1}'])
    t.throws(() => decodeSettings(Buffer.from(`a: b\n${line}`)), { message: /^line 2: .*typographic/ });
  for (const text of ['a: the “blue” one', 'a: "“blue”"', '# a: “b”', 'a: it’s “ok”'])
    t.is(decodeSettings(Buffer.from(text)), text);
});

test('the value of a variable with such a character is refused with its name', (t) => {
  t.throws(() => loadOptions(table, { argv: [], env: { X_PORT: '8\u200b0' }, prefixes: ['X_'] }), {
    message: /U\+200B/,
  });
});

test('numbers in quotes are numbers in routes and settings', (t) => {
  t.deepEqual(
    parseRoutesFile(`"80"=web?max-connections="5"\n[::1]:'81'=db`),
    parseRoutesFile('80=web?max-connections=5\n[::1]:81=db'),
  );
  t.is(
    loadOptions(table, { argv: ['--config-file=a'], env: {}, prefixes: [], readFile: () => 'port: "80"' }).values.port,
    80,
  );
});
