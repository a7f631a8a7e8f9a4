// Which rule decides, and which rights a token has.

import test from 'ava';
import { AclTable } from '../../../access/acl/acl-table.ts';
import { Rights, toRead, toWrite } from '../../../access/acl/rights.ts';
import { aclKey } from '../../../registry/records/access/acl-records.ts';
import { policyRow, type Row, rule, tokenRow } from './records.ts';

const rightsOf = (...rules: string[]) => new Rights(rules.map((text) => ({ ...rule(text), from: text })));
const tableOf = (...rows: Row[]) =>
  new AclTable(rows.map(([key, value]) => ({ key, value, createRevision: 1, modRevision: 1 })));

test('an exact rule decides, or else the longest prefix', (t) => {
  const rights = rightsOf('write key app/*', 'deny key app/secret/*', 'read key app/secret/a');
  t.like(rights.decide(toWrite('key', 'app/x')), { isAllowed: true, rule: { from: 'write key app/*' } });
  t.true(rights.decide(toRead('key', 'app/secret/a')).isAllowed);
  t.false(rights.decide(toWrite('key', 'app/secret/a')).isAllowed);
  t.like(rights.decide(toRead('key', 'app/secret/b')), { isAllowed: false, rule: { from: 'deny key app/secret/*' } });
  t.deepEqual(rights.decide(toRead('key', 'ap')), { isAllowed: false, rule: undefined });
  t.false(rights.decide({ ...toWrite('key', 'app/'), isTree: true }).isAllowed);
  t.true(rights.decide({ ...toWrite('key', 'app/x/'), isTree: true }).isAllowed);
});

test('among rules with one label, deny beats write, and write beats read', (t) => {
  t.true(rightsOf('read service web', 'write service web').decide(toWrite('service', 'web')).isAllowed);
  t.false(rightsOf('deny service web', 'write service web').decide(toRead('service', 'web')).isAllowed);
  t.false(rightsOf('read node *', 'deny node db').readsAllNodes);
});

test('a rule forbids every spelling of a service that DNS takes for the same, and allows only its own', (t) => {
  const allowed = (rights: Rights, need: typeof toRead, names: string) =>
    names.split(' ').filter((name) => rights.decide(need('service', name)).isAllowed);
  const most = rightsOf(
    'write service *',
    'deny service db',
    'deny service secret/*',
    'write service secret/open',
    'read service a.b',
  );
  t.deepEqual(allowed(most, toRead, 'DB db- .db db2 secret-x Secret.x secret secret/open a-b'), [
    'db2',
    'secret',
    'secret/open',
    'a-b',
  ]);
  t.deepEqual(allowed(most, toWrite, 'a-b A/B a-c'), ['a-c']);
  const few = rightsOf('deny service *', 'write service team/*', 'write service Web', 'write service é*');
  t.deepEqual(allowed(few, toWrite, 'team/x team-x team/ team/. Web web été'), ['team/x', 'Web', 'été']);
});

test('a token has no rights while one of its policies cannot be read, and the others once that is deleted', (t) => {
  const token = tokenRow('secret', { id: 'a', policies: ['all', 'limit'] });
  const table = tableOf(policyRow('all', 'read key *'), [aclKey('policies', 'limit'), '{"newer":1}'], token);
  const mayRead = (of: AclTable) => of.rightsOf(of.get('tokens', 'a')!, 'dc1').decide(toRead('key', 'x')).isAllowed;
  t.deepEqual([mayRead(table), mayRead(new AclTable(table.rows()))], [false, false]);
  table.apply(aclKey('policies', 'limit'), undefined);
  t.true(mayRead(table));
});

test('an identity counts only in its datacenters', (t) => {
  const table = tableOf(tokenRow('secret', { id: 'a', serviceIdentities: [{ name: 'web', datacenters: ['dc2'] }] }));
  const mayWrite = (dc: string) => table.rightsOf(table.get('tokens', 'a')!, dc).decide(toWrite('service', 'web'));
  t.deepEqual([mayWrite('dc1').isAllowed, mayWrite('dc2').isAllowed], [false, true]);
});
