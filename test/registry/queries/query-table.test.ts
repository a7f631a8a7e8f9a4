import test from 'ava';
import { JsonFields } from '../../../common/consul/json-fields.ts';
import { QueryTable } from '../../../registry/catalog/query-table.ts';
import { filledIn } from '../../../registry/queries/template.ts';
import { formatQuery, queryRecords, readPreparedQuery } from '../../../registry/records/routing/prepared-query.ts';

const Template = { Type: 'name_prefix_match' };
const read = (body: object) => JsonFields.read({ Service: { Service: 'web' }, ...body }, readPreparedQuery);

function tableOf(bodies: Readonly<Record<string, object>>): QueryTable {
  const table = new QueryTable('/');
  for (const [key, body] of Object.entries(bodies)) {
    table.put(`/${key}`, formatQuery(read(body)), { createRevision: 1, modRevision: 1 });
  }
  return table;
}

test('our own query hides a copy with its id or its name, until it is deleted', (t) => {
  const table = tableOf({
    'a.sync~1': { Name: 'old' },
    1: { Name: 'new' },
    'a.sync~2': { Name: 'db' },
    z: { Name: 'DB' },
  });
  t.deepEqual([table.find('old'), table.find('new')?.id, table.find('db')?.id], [undefined, '1', 'z']);
  table.delete('/1');
  table.delete('/z');
  t.deepEqual([table.find('old')?.copiedBy, table.find('db')?.id], ['a.sync', '2']);
});

test('a template answers longer names, but not its id', (t) => {
  const table = tableOf({ 1: { Template }, 2: { Name: 'a', Template }, 3: { Name: 'ab' } });
  const ids = ['x', 'a', 'AB', 'abc', '3', '2', '', 'a'.repeat(256)].map((name) => table.find(name)?.id);
  t.deepEqual(ids, ['1', '2', '3', '2', '3', undefined, undefined, undefined]);
});

test('the stored form keeps empty tags and values, and has a limit', (t) => {
  const query = read({
    Name: 'a',
    Service: { Service: 'b', Tags: [''], NodeMeta: { a: '' }, Failover: { Targets: [{}] } },
  });
  t.deepEqual(queryRecords.read(formatQuery(query)), { value: query });
  t.throws(() => formatQuery(read({ Name: 'a', Service: { Service: 'b', Tags: Array(5).fill('x'.repeat(1000)) } })));
  t.like(queryRecords.read('{"Name":"a","Service":{"Service":"b","OnlyBlue":true}}'), {
    problem: 'Service: "OnlyBlue": this field is not supported',
  });
});

test('a name is text in a template, and no expression takes long', (t) => {
  const template = (Service: string, Regexp = '') => read({ Template: { ...Template, Regexp }, Service: { Service } });
  t.is(filledIn(template(`$\${a} \${ name.full }`), `$&\${match(0)}`).Service, `\${a} $&\${match(0)}`);
  t.is(filledIn(template(`<\${match(1)}>`, '^(a+)+$'), `${'a'.repeat(250)}!`).Service, '<>');
  t.throws(() => filledIn(template('a', 'a{1000}'), ''), { message: /too complex/ });
  t.throws(() => filledIn(template(`\${name.full`), ''), { message: /is not name.full/ });
});
