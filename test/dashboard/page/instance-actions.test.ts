import test from 'ava';
import type { Hello } from '../../../dashboard/messages.ts';
import type { AgentAccess } from '../../../dashboard/page/model/agent-command.ts';
import { possibilities } from '../../../dashboard/page/model/instance-actions.ts';

const hello: Hello = { version: '1', role: 'agent', name: 'host-a', showsAllKeys: false, mayWrite: true };
const access = { isSecure: false, hasToken: false } as const;
const slot = { id: 'web/1', slot: 'x', node: 'host-a' } as const;
const instance = { ...slot, state: 'passing', isPermanent: false, isNodeInMaintenance: false } as const;

test('an agent changes its own instances; for others, the page shows what to type there', (t) => {
  const own = possibilities(hello, 'web', instance, access);
  t.deepEqual(
    own.actions.map(({ name, path }) => [name, path]),
    [
      ['Drain', 'data/instance/drain?service=web&slot=x'],
      ['Maintenance', '../v1/agent/service/maintenance/web%2F1?enable=true'],
      ['Deregister', '../v1/agent/service/deregister/web%2F1'],
    ],
  );
  const other = possibilities(hello, 'web', { ...instance, node: 'host-b' }, access);
  t.deepEqual(
    other.actions.map(({ name }) => name),
    ['Drain'],
  );
  t.is(other.commands[0], "curl -X PUT 'http://127.0.0.1:PORT/v1/agent/service/maintenance/web%2F1?enable=true'");
  const reader = { ...hello, role: 'server', mayWrite: false } as const;
  t.deepEqual(possibilities(reader, 'web', instance, access).actions, []);
});

test('commands for another agent have what the one of this page needs: TLS and a token', (t) => {
  const commandsWith = (more: Partial<AgentAccess>): readonly string[] =>
    possibilities(hello, 'web', { ...instance, id: "it's", node: 'host-b' }, { ...access, ...more }).commands;
  t.is(
    commandsWith({ isSecure: true, hasToken: true, cacert: '/etc/rollcall/tls/ca.pem' })[1],
    "curl -X PUT --cacert /etc/rollcall/tls/ca.pem -H 'X-Consul-Token: TOKEN' " +
      "'https://127.0.0.1:PORT/v1/agent/service/deregister/it'\\''s'",
  );
  t.regex(commandsWith({ isSecure: true })[0]!, /^curl -X PUT --cacert CA_FILE 'https:/);
});

test('an instance that nobody keeps registered can be changed anywhere, with the permission to write', (t) => {
  const names = (rest: Partial<Hello>, state: 'passing' | 'draining'): string[] =>
    possibilities(
      { ...hello, role: 'server', ...rest },
      'web',
      { ...instance, state, isPermanent: true },
      access,
    ).actions.map(({ name }) => name);
  t.deepEqual(names({}, 'passing'), ['Drain', 'Remove']);
  t.deepEqual(names({}, 'draining'), ['Undo the drain', 'Remove']);
  t.deepEqual(names({ mayWrite: false }, 'passing'), []);
});

test('a drain can be undone from any page, and maintenance where it was begun', (t) => {
  const undo = (more: object, rest: Partial<Hello> = {}): string[] =>
    possibilities({ ...hello, ...rest }, 'web', { ...instance, ...more }, access)
      .actions.filter(({ isUndo }) => isUndo)
      .map(({ path }) => path);
  const resume = 'data/instance/resume?service=web&slot=x';
  t.deepEqual(undo({ state: 'draining' }), [resume]);
  t.deepEqual(undo({ state: 'draining' }, { role: 'server', name: 's1' }), [resume]);
  t.deepEqual(undo({ state: 'draining' }, { mayWrite: false }), []);
  t.deepEqual(undo({ state: 'maintenance' }), ['../v1/agent/service/maintenance/web%2F1?enable=false']);
  const ofNode = { state: 'maintenance', isNodeInMaintenance: true };
  t.deepEqual(undo(ofNode), ['../v1/agent/maintenance?enable=false']);
  t.deepEqual(undo(ofNode, { name: 'host-b' }), []);
});

test('only what the client may do with this service is offered', (t) => {
  for (const isPermanent of [false, true]) {
    const names = (drain: boolean): string[] =>
      possibilities(hello, 'web', { ...instance, isPermanent }, access, { drain, remove: false }).actions.map(
        ({ name }) => name,
      );
    t.deepEqual([names(true), names(false)], [['Drain'], []]);
  }
});
