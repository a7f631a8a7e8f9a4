import test from 'ava';
import { LinearPatterns } from '../../../common/consul/linear-pattern.ts';

const linearPattern = (source: string) => new LinearPatterns().compile(source);

/** With parts that mean the same in JavaScript. */
const expressions = [
  ...[
    '',
    'b',
    'ab',
    'a.c',
    '^a',
    'c$',
    '^abc$',
    '^$',
    '^a|c$',
    'a|b|',
    '(ab)+$',
    '^(a|bc)*$',
    'a{2}',
    '^a{1,2}$',
    'a{2,}b',
  ],
  ...[
    '^(a*)*b',
    '^(?:a+)+$',
    '[a-b]c',
    '[^a]',
    '^[^\\]a]$',
    '\\d',
    '^\\w+-\\d+$',
    'a\\.b',
    'a\\-1',
    '^a??b$',
    'a+?c',
    '{',
    'a{b',
    '[.]',
  ],
  ...['^(a(b(c)?)?){2}$', '(^a|b)c', 'a$|b', '\\s', '^(|a)b{0}$', '^.{3}$'],
];
const texts = [
  ...[
    '',
    'a',
    'b',
    'c',
    'ab',
    'abc',
    'abab',
    'aa',
    'aab',
    'aaab',
    'bca',
    'bc',
    'ac',
    'a.b',
    'a-1',
    'web-12',
    'a b',
    'a{b',
    'abca',
  ],
  ...['A', '\n', 'a\nc', ']', 'ccc', '.'],
];

test('texts match as in JavaScript', (t) => {
  for (const expression of expressions) {
    const matches = linearPattern(expression);
    for (const text of texts) t.is(matches(text), new RegExp(expression).test(text), `${expression} in "${text}"`);
  }
});

test('Go’s flag for any case, and its marks for start and end, are known', (t) => {
  t.true(linearPattern('(?i)^WEB')('web-1'));
  t.false(linearPattern('\\Aweb\\z')('web-1'));
  t.true(linearPattern('\\b\\pL[[:alpha:]]')('a web'));
  t.true(linearPattern('(?P<name>we)b')('web'));
});

test('an expression that JavaScript would try for ages costs next to nothing', (t) => {
  t.false(linearPattern('^(a+)+$')(`${'a'.repeat(100_000)}!`));
  t.false(linearPattern('(x+x+)+y')('x'.repeat(100_000)));
});

test('what cannot be understood or costs too much is refused', (t) => {
  const wrong = [
    '(',
    ')',
    'a)',
    '*',
    'a**',
    '[',
    '[b-a]',
    '(?=a)',
    'a{1000}'.repeat(3),
    'a{3,2}',
    'a{5000}',
    '((a{99}){99}){99}',
    '('.repeat(99),
  ];
  for (const expression of wrong) t.throws(() => linearPattern(expression), { name: 'FilterProblem' }, expression);
  const many = linearPattern('(a|b)*a(a|b){300}c');
  const text = Array.from({ length: 50_000 }, (_, index) => ((index * index) % 7 < 3 ? 'a' : 'b')).join('');
  t.throws(() => many(text), { message: /too complex/ });
});
