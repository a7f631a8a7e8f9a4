import test from 'ava';
import { plainValue } from '../../../common/files/document-tree.ts';
import { readYaml } from '../../../common/files/yaml-documents.ts';
import { syntaxProblem } from '../../../dashboard/page/model/value-check.ts';

const read = (value: string): unknown => Object(plainValue(readYaml(`x-a: &a {port: 80}\nv: ${value}\n`)[0]!.tree)).v;

const meanings: readonly (readonly [string, unknown])[] = [
  ['\n  !!merge <<: *a\n  id: x', { port: 80, id: 'x' }],
  ['{!!merge "<<": [*a], port: 81}', { port: 81 }],
  ['{!<tag:yaml.org,2002:merge> <<: *a}', { port: 80 }],
  ['{!!str <<: x}', { '<<': 'x' }],
  ['!!str 80', '80'],
  ['! 80', '80'],
  ['!!int "80"', 80],
  ['!!float 1.5', 1.5],
  ['!!bool "true"', true],
  ['!!null ""', null],
  ['!!map {a: !!seq [1]}', { a: [1] }],
  ['!!binary |\n  Z3LD\n  vG4=', 'grün'],
  ['!binary d2Vi', 'web'],
  ['!!timestamp 2024-01-02 03:04:05', '2024-01-02 03:04:05'],
  ['!!set {a: null, b}', ['a', 'b']],
  ['!!omap [b: 1, a: 2]', { b: 1, a: 2 }],
  ['!!omap\n- b: 1\n- a: 2', { b: 1, a: 2 }],
  ['!!pairs [a: 1, a: 2]', [{ a: 1 }, { a: 2 }]],
  ["!!python/unicode 'web'", 'web'],
  ['!!python/tuple [a]', ['a']],
];

test("standard tags have their meaning in files, and are no mistake in the dashboard's editor", (t) => {
  for (const [text, meaning] of meanings) {
    t.deepEqual(read(text), meaning, text);
    t.is(syntaxProblem('YAML', `x-a: &a {port: 80}\nv: ${text}\n`), undefined, text);
  }
});

test('a tag that is refused gets advice that fits, and no message quotes the file', (t) => {
  for (const [text, message] of [
    ...[
      '!secret',
      '!vault |\n  secret',
      '!!secret x',
      '!e!secret x',
      '!secret {a: b}',
      '!!constructor x',
      '!!python/object:secret.Class {}',
    ].map((it) => [it, /a tag is not standard|unexpected text/] as const),
    ['!!binary /w==', /not text in UTF-8/],
    ...['int secret', 'int 1.5', 'int ""', 'bool secret', 'null secret', 'timestamp secret']
      .concat('str [secret]', 'map [secret]', 'seq secret', 'set {a: secret}', 'omap [a: 1, a: 2]')
      .map((it) => [`!!${it}`, /does not fit its value/] as const),
    ['{!!merge <<: secret}', /needs a mapping/],
  ] as const) {
    const error = t.throws(() => read(text), { message }, text);
    t.notRegex(error.message, /secret/);
    t.like(error, { line: 2 }, text);
  }
});
