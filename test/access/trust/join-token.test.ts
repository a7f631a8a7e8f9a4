import { writeFileSync } from 'node:fs';
import test from 'ava';
import { readJoinToken } from '../../../access/trust/join-options.ts';
import { allowsService } from '../../../access/trust/join-records.ts';
import { formatToken, type JoinToken, parseToken, withoutJoinTokens } from '../../../access/trust/join-token.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

const token: JoinToken = {
  kind: 'host',
  cluster: '019e3d1e01c2',
  authority: 'ab'.repeat(32),
  secret: 'cd'.repeat(16),
  endpoints: ['10.0.0.1:2379', '[fd00::2]:2379', 'core-3.example:12379'],
};

test('a token needs no quotes in a shell, and is read back with blanks around it', (t) => {
  t.regex(formatToken(token), /^[\w.-]+$/);
  t.deepEqual(parseToken(` ${formatToken(token)}\r\n`), token);
});

test('a token that is cut off or changed anywhere is refused', (t) => {
  const text = formatToken(token);
  for (let at = 0; at < text.length; at++) {
    t.true('problem' in parseToken(text.slice(0, at)));
    t.true('problem' in parseToken(text.slice(0, at) + (text[at] === '2' ? '3' : '2') + text.slice(at + 1)));
  }
});

test('a command does not repeat a token that is in the wrong place', async (t) => {
  const text = formatToken(token);
  for (const argv of [
    ['join-token', text],
    [text],
    ['--endpoints', text, 'member', 'list'],
    ['lease', 'revoke', text],
  ]) {
    const { stderr, stdout } = await runToEnd(argv);
    t.regex(stderr, /\*\*\*|"roll\.\.\."/);
    t.false((stdout + stderr).includes(token.secret));
  }
});

test('the services of a token are compared as readers see them, and only * is special', (t) => {
  const allowed = (pattern: string, ...names: string[]): string[] =>
    names.filter((name) => allowsService({ services: [pattern] }, name));
  t.deepEqual(allowed('web', 'web', 'webs', 'a-web', 'Web'), ['web', 'Web']);
  t.deepEqual(allowed('billing-*', 'billing-', 'billing-api', 'billing', 'billing-!'), ['billing-api']);
  t.deepEqual(allowed('*-db', '-db', '.-db', 'a-db'), ['a-db']);
  t.deepEqual(allowed('Team.*', 'team.a', 'team-a', 'team.', 'teams'), ['team.a', 'team-a']);
  t.deepEqual(allowed('a*ab*b', 'aabb', 'aab', 'axabyb'), ['aabb', 'axabyb']);
  t.deepEqual(allowed('a.?', 'a.?', 'abc'), ['a.?']);
});

test('a token in quotes, or broken over lines, is read', (t) => {
  const text = formatToken(token);
  const lines = text.match(/.{1,40}/g)!;
  const mangled = [`"${text}"`, `'${text}'`, `“${text}”`, `<${text}>`, `\u200b${text}\u00a0`];
  for (const glue of ['\n', '\r\n', ' \n  ', '\n> ', '=\r\n', '\\\n', ' ']) mangled.push(lines.join(glue));
  const joinFile = `${memoryDirectory(t)}/token`;
  for (const each of mangled) {
    t.deepEqual(parseToken(each), token, each);
    writeFileSync(joinFile, `${each}\n\nBest regards\n`);
    t.deepEqual(readJoinToken({ join: '', joinFile }, { hasJoined: false }), token, each);
  }
  t.false(withoutJoinTokens(`unknown command ${lines.join('\n')}`).includes(lines[1]!));
});
