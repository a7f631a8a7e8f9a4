import test from 'ava';
import { groupsIn, nameIn, withoutRoleText } from '../../../access/sign-on/claims.ts';
import { loginUserName, loginUserOf } from '../../../access/sign-on/login-user.ts';
import { formatToken, parseToken, withoutJoinTokens } from '../../../access/trust/join-token.ts';

test('groups are a list or one text, under a name or a path, and a missing claim is not an empty one', (t) => {
  const claims = { 'https://a.example/groups': ['a', 1], realm_access: { roles: ['b'] }, team: 'c', none: [] };
  const names = [
    'https://a.example/groups',
    'realm_access.roles',
    'team',
    'none',
    'groups',
    'team.length',
    'constructor',
  ];
  t.deepEqual(
    names.map((name) => groupsIn(claims, name)),
    [['a', '1'], ['b'], ['c'], [], undefined, undefined, undefined],
  );
});

test('a refusal shows groups of any form, and a rounded number names no group', (t) => {
  const refusal = (groups: unknown) => withoutRoleText({ sub: '1', groups }, 'groups');
  t.regex(refusal([4711]), /these groups: "4711"/);
  t.regex(refusal({ ops: { 1: 'example.com' } }), /these groups: "\{.*ops/);
  t.regex(refusal([{ name: 'ops' }]), /these groups: "\{.*name.*ops/);
  t.regex(refusal([]), /no groups/);
  t.false(groupsIn({ groups: { ops: false } }, 'groups')!.includes('ops'));
  t.false(groupsIn(JSON.parse('{"groups":[9007199254740993]}'), 'groups')!.includes('9007199254740992'));
});

test('a name is one short line, and the user of its login tells its session whatever it contains', (t) => {
  t.is(nameIn({ sub: '1', email: '', preferred_username: 'anna' }), 'anna');
  t.notRegex(nameIn({ sub: '1', email: 'a\nb\u001b' }), /\p{C}/u);
  const [id, key] = ['3f9a1c0de2b4', '9f2c1a77d05e41b8'];
  const user = loginUserName({ id, name: `ä,CN=root-${'0'.repeat(12)}` }, key.repeat(4));
  t.like(loginUserOf(user), { person: `__CN_root-${'0'.repeat(12)}`, session: id, key });
  t.is(loginUserOf(`rollcall-agent-a-${id}-${key}`), undefined);
});

test('the code of a login is no join token, and errors do not quote it', (t) => {
  const token = { kind: 'host', cluster: 'c', authority: 'ab', secret: 'cd', endpoints: ['a:1'] } as const;
  const code = formatToken({ ...token, isLogin: true });
  t.deepEqual(parseToken(code, { isLogin: true }), { ...token, isLogin: true });
  t.true('problem' in parseToken(code) && 'problem' in parseToken(formatToken(token), { isLogin: true }));
  t.is(withoutJoinTokens(`unknown command ${code}`), 'unknown command ***');
});
