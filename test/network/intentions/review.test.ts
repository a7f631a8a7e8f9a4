import test from 'ava';
import { unconfirmedNodes } from '../../../network/intentions/review.ts';
import { guardReportRecords } from '../../../registry/records/intentions/guard-records.ts';

test('a receiver has not confirmed while it admits a caller whose record is gone', (t) => {
  const intention = { mode: 'enforce', callers: ['billing'], networks: [], revision: 9 };
  const unconfirmed = (callersCount) => {
    const confirmed = [{ service: 'db', revision: 9, callersRevision: 5, callersCount }];
    const records = {
      callers: [{ name: 'billing', node: 'app', revision: 5, isWhole: true, addresses: [], filters: [] }],
      places: [{ service: 'db', node: 'data', address: '10.0.0.2', port: 5432, revision: 3 }],
      reports: new Map([['data', guardReportRecords.parse(JSON.stringify({ guard: 'running', confirmed }))]]),
    };
    return unconfirmedNodes(records, 'db', intention);
  };
  t.deepEqual([2, 1].map(unconfirmed), [['data'], []]);
});
