// Every reader of users' files names the invisible character that makes a file fail.

import test from 'ava';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { loadOptions } from '../../../common/config/load-options.ts';
import { readEnvironmentFile } from '../../../common/files/environment-file.ts';
import { invisibleNotes } from '../../../common/files/invisible-characters.ts';
import { decodePem } from '../../../common/files/user-file.ts';
import { readTokenLines } from '../../../common/port/serve/access-tokens.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { parseRoutesFile } from '../../../proxy/routes/parse-routes.ts';

const about = { section: '', help: '' };
const table = {
  'config-file': { kind: 'string', default: '', ...about },
  name: { kind: 'string', default: '', ...about },
  port: { kind: 'integer', default: 1, ...about },
} as const;

const definitions = (name: string) => (text: string) => parseDefinitions(name, text, { node: 'a' }).problems;
const settings = (text: string) =>
  loadOptions(table, { argv: ['--config-file=a'], env: {}, prefixes: [], readFile: () => text }).warnings;

function environment(text: string): unknown {
  const { invisible, variables: env, warnings } = readEnvironmentFile(text);
  return [warnings, loadOptions(table, { argv: [], env, invisible, prefixes: ['X_'] }).warnings];
}

/** `§` stands for the character. */
const files: readonly (readonly [(text: string) => unknown, string])[] = [
  [definitions('a.yaml'), 'service: web\nport:§80\n'],
  [definitions('a.yaml'), 'service: web\nport: 80§\n'],
  [definitions('a.yaml'), 'service: web\nport§: 80\n'],
  [definitions('a.yaml'), 'service: web\nchecks:\n  -§tcp: :80\n'],
  [definitions('a.json'), '{"service": "web",\n "port":§80}'],
  [definitions('a.hcl'), 'service {\n  name =§"web"\n}\n'],
  [settings, 'name: a\nport: 80§\n'],
  [settings, 'name: a\nport:§80\n'],
  [settings, 'name: a\nport§: 80\n'],
  [settings, 'port: 1\nname: a§\n'],
  [environment, '\nX_PORT=8§0\n'],
  [environment, '\nX_PORT§=80\n'],
  [environment, '\nX_NAME=a§b\n'],
  [parseRoutesFile, '1=a\n80=w§eb\n'],
  [readTokenLines, '\nre§ad 0123456789abcdef0123\n'],
  [(text) => decodePem(Buffer.from(text)), '\n-----BEGIN§CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'],
];

function said(read: (text: string) => unknown, text: string): string {
  try {
    return JSON.stringify(read(text));
  } catch (error) {
    return messageOf(error);
  }
}

for (const [character, name] of [
  ['\u00a0', 'a no-break space (U+00A0)'],
  ['\u200b', 'a zero-width space (U+200B)'],
  ['\u2009', 'an unusual space (U+2009)'],
  ['\ufeff', 'a byte order mark (U+FEFF)'],
] as const) {
  test(`the message has line, column and name of ${name}`, (t) => {
    for (const [read, text] of files) {
      // It is removed from PEM, wherever it is.
      if (character === '\ufeff' && text.includes('BEGIN')) continue;
      const lines = text.slice(0, text.indexOf('§')).split('\n');
      const message = said(read, text.replace('§', character));
      t.true(
        message.includes(`line ${lines.length}, column ${lines.at(-1)!.length + 1} has ${name}`),
        `${text}: ${message}`,
      );
    }
  });
}

test('comments do not count, and a file that works gets no message', (t) => {
  t.deepEqual([...invisibleNotes('# a\u00a0b\na: b # c\u00a0\n"a #"\u00a0').keys()], [3]);
  t.deepEqual(definitions('a.yaml')('service: web\nmeta: { note: "10\u00a0km" }\n'), []);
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
