// The syntax of policies. compat/consul-acls.test.ts gives the same texts to Consul.

import test from 'ava';
import { managementPolicy, ruleText } from '../../../access/acl/acl-records.ts';
import { parseRules } from '../../../access/acl/rule-text.ts';
import { FileProblem } from '../../../common/files/file-problem.ts';
import fc from '../../harness/fast-check.ts';

const texts = (text: string) => parseRules(text).map(ruleText);

test('every way to write a rule gives the same one', (t) => {
  for (const text of [
    'key_prefix "a/" { policy = "read" }',
    '\ufeff# note\r\nkey_prefix "a/" {\r\n  Policy = "READ", // why\r\n}\r\n/* key "b" { policy = "write" } */',
    'key_prefix { "a/" { policy = "read" } }',
    'key_prefix = { "a\\u002f" = { "policy" = "read" } }',
    '{"key_prefix": {"a/": {"policy": "read"}}}',
    '{"key_prefix": [{"a/": [{"policy": "read"}]}]}',
    'identity_prefix "" { policy = "write" }\nkey_prefix "a/" { policy = "read" }',
  ]) {
    t.deepEqual(texts(text), ['key_prefix "a/" { policy = "read" }'], text);
  }
  t.deepEqual(texts('service web { policy = "write" intentions = "read" }'), ['service "web" { policy = "write" }']);
  t.deepEqual(texts('acl = "write"\nacl = "read"'), ['acl = "read"']);
  t.deepEqual([texts(''), texts('{}')], [[], []]);
  t.is(texts(managementPolicy.text).join('\n'), managementPolicy.text);
});

test('a rule that cannot be read is refused with its line', (t) => {
  for (const [text, reason] of [
    ['servce "a" { policy = "deny" }', /unknown kind of rule "servce"/],
    ['service "a" { policy = "list" }', /invalid service policy "list"; expected read, write, deny/],
    ['acl = "WRITE"', /invalid acl policy/],
    ['key "a" {}', /expected key "NAME"/],
    ['key = "read"', /expected key "NAME"/],
    ['key { policy = "read" }', /expected key "NAME"/],
    ['key "a" { policy = "read" sentinel { code = "x" } }', /expected key "NAME"/],
    ['key "a" { policy = read }', /expected a string, found "read"/],
    ['key "a" { policy = "read"', /expected "}", found the end/],
    ['key "a { policy = "read" }', /expected/],
    ['}', /expected a name/],
    [`key = ${'['.repeat(100_000)}`, /expected "{"/],
    ['a '.repeat(100_000), /expected "=" or "{"/],
  ] as const) {
    const error = t.throws(() => parseRules(`node "n" { policy = "read" }\n\n${text}`), { message: reason });
    t.regex(error.message, /^line 3: /);
  }
});

test('any text gives rules or a problem', async (t) => {
  const part = fc.constantFrom(...'key acl policy "read" "a" { } [ ] = : , " /* <<E \\ ${'.split(' '), '\n');
  const property = fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
    try {
      return Array.isArray(parseRules(parts.join(' ')));
    } catch (error) {
      return error instanceof FileProblem && error.line !== undefined;
    }
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 1, numRuns: 2000 }));
});
