import test from 'ava';
import { parseFilter } from '../../../common/consul/filter-expression.ts';

const row = {
  Node: { Node: 'host-a', Meta: {} },
  Service: { Service: 'web', Port: 80, Tags: ['v1', 'a.b'], Meta: { n: '2', 'a b': 'x' }, EnableTagOverride: false },
  Checks: [{ Status: 'passing' }, { Status: 'critical' }],
};

test('an expression chooses rows by their fields', (t) => {
  const cases: Record<string, boolean> = {
    'Service.Meta.n == "2"': true,
    'Service.Meta.n == 3': false,
    'Service.Meta.none == ""': false,
    'Service.Meta.none != "x"': true,
    'Service.Meta.none is empty': true,
    'Service.Meta["a b"] == `x`': true,
    'Service.Port==80': true,
    'Service.Port != 80': false,
    'Service.EnableTagOverride == false': true,
    '"v1" in Service.Tags': true,
    'v2 not in Service.Tags': true,
    'Service.Tags contains "a.b"': true,
    'a.b in Service.Tags': true,
    'Service.Tags is not empty': true,
    'n in Service.Meta': true,
    '"ost" in Node.Node': true,
    'Node.Meta is empty': true,
    'Checks.Status == "critical"': true,
    'Checks.Status == "warning"': false,
    'Service.Service matches "^w.b$"': true,
    'Node.Node not matches `host-[0-9]`': true,
    'Checks.Status matches "crit|warn"': true,
    'not Service.Port == 80 or Service.Service == "web" and Service.Port == 80': true,
    'not (Service.Port == 80 or Service.Service == "web")': false,
    'Service.Port == 1 and (Service.Port == 1 or Service.Port == 80)': false,
  };
  for (const [text, expected] of Object.entries(cases)) t.is(parseFilter(text)(row), expected, text);
});

test('an invalid expression is refused with the reason', (t) => {
  const cases: Record<string, RegExp> = {
    '(': /expected a field or a value, got the end/,
    'Service = = 1': /cannot read "= = 1"/,
    'Service.Port': /expected an operator/,
    'Service.Port == 80 x': /expected "and", "or" or the end, got "x"/,
    '(Service.Port == 80': /parenthesis/,
    'Bogus == 1': /Selector "Bogus" is not valid/,
    'Service.Service.Port == 1': /Selector "Service.Service.Port" is not valid/,
    'Service == web': /"==" and "!=" do not work for fields with several values/,
    'Service.Tags != v1': /use "in"/,
    'Service.Tags matches "v."': /"matches" works only for fields with text/,
    'Service.Service matches "("': /the regular expression is not valid: .*missing closing/,
    '"\\x" == 1': /not a valid string/,
    [`${'('.repeat(2000)}`]: /nested/,
    [`${'not '.repeat(1000)}`]: /nested/,
    [`Service.Port == ${'1'.repeat(5000)}`]: /more than 4096 characters/,
    '': /got the end/,
  };
  for (const [text, message] of Object.entries(cases)) {
    t.throws(() => parseFilter(text)(row), { name: 'FilterProblem', message }, text.slice(0, 50));
  }
});
