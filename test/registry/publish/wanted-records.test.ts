import test from 'ava';
import type { DesiredRecord } from '../../../registry/publish/desired-record.ts';
import { WantedRecords, within } from '../../../registry/publish/wanted-records.ts';

const record = (value: string): DesiredRecord => ({ value, essence: value });
const records = (values: Readonly<Record<string, string>>) =>
  new Map(Object.entries(values).map(([key, value]) => [key, record(value)]));

test('a pass compares only what has changed since the last one', (t) => {
  const wanted = new WantedRecords();
  wanted.replace(records({ '/a': '1', '/b': '1' }));
  t.is(wanted.takeScope(), undefined, 'everything at first');
  wanted.change(new Map([...records({ '/b': '2', '/c': '1' }), ['/a', undefined]]));
  const scope = wanted.takeScope();
  t.deepEqual(within(scope, wanted.all!), records({ '/b': '2', '/c': '1' }));
  t.true(scope?.has('/a'), 'it must be deleted');
  t.deepEqual(wanted.takeScope(), new Set());
  wanted.touchAll();
  t.is(within(wanted.takeScope(), wanted.all!), wanted.all!);
});

test('a change before the whole list is known is not taken for it', (t) => {
  const wanted = new WantedRecords();
  wanted.change(records({ '/a': '1' }));
  t.is(wanted.all, undefined);
});

test('the record of the lease stays when the others are replaced, and goes when there is a new one', (t) => {
  const wanted = new WantedRecords();
  wanted.setLeaseRecord(['/leases/1', record('x')]);
  wanted.replace(records({ '/a': '1' }));
  t.deepEqual([...wanted.all!.keys()], ['/leases/1', '/a']);
  wanted.setLeaseRecord(['/leases/2', record('x')]);
  t.deepEqual([...wanted.all!.keys()], ['/a', '/leases/2']);
  t.is(wanted.leaseKey, '/leases/2');
  wanted.setLeaseRecord(undefined);
  t.deepEqual([...wanted.all!.keys()], ['/a']);
});
