// Checks that set a tag, and checks of the node, in files of our own format.

import test from 'ava';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';

const parse = (text: string) => parseDefinitions('a.yaml', text, { node: 'host-a', scriptChecks: true });
const problemsOf = (text: string) => parse(text).problems.map(({ field, message }) => `${field}: ${message}`);

test('a check cannot set a tag that would say nothing, or that the instance has before the check has passed', (t) => {
  const db = (more: string, tags = '') => `{service: db, port: 1, tags: [${tags}], checks: [{tcp: ":1", ${more}}]}`;
  t.is(parse(db('tag: primary')).services[0]?.checks[0]?.tag, 'primary');
  t.regex(problemsOf(db('tag: primary', 'Primary')).join(), /^checks: .* always has; remove it from tags$/);
  t.regex(problemsOf(db('tag: primary, status: passing')).join(), /^checks\[0\].status: cannot be set with tag/);
  t.regex(problemsOf(db('tag: a, deregister_critical_after: 1h')).join(), /after: cannot be set with tag/);
  t.regex(problemsOf(db('tag: ""')).join(), /^checks\[0\].tag: expected a tag/);
  t.regex(problemsOf(db('tag: [a]')).join(), /^checks\[0\].tag: expected a tag/);
});

test('a file with only checks has checks of the node, with or without a key that only our format has', (t) => {
  const { nodeChecks, problems } = parse('checks: [{id: disk, script: [df, /]}, {name: ntp, tcp: "127.0.0.1:123"}]');
  t.deepEqual(problems, []);
  t.deepEqual(
    nodeChecks?.map(({ id, target }) => [id, target.kind]),
    [
      ['disk', 'script'],
      ['ntp', 'tcp'],
    ],
  );
  t.is(parse('checks: [{id: ntp, tcp: "127.0.0.1:123"}]').nodeChecks?.[0]?.id, 'ntp');
});

test('the checks of a service that has lost its name do not become checks of the node', (t) => {
  t.regex(problemsOf('checks: [{script: "true"}]').join(), /needs an id; for a check of a service, add "service:"$/);
  t.regex(problemsOf('checks: [{id: a, script: "true", tag: primary}]').join(), /only for the checks of a service$/);
  t.is(parse('{port: 1, checks: [{id: a, script: "true"}]}').nodeChecks, undefined);
});
