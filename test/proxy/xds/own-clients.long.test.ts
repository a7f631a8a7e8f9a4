// The rows of the manual's table of clients that need no other program: our proxy, DNS, and gRPC for Node.js.

import test from 'ava';
import { ordinaryClients } from '../../clients/ordinary-clients.ts';
import { clientTable, declareTableRows } from './client-table.ts';
import { tableClients } from './table-clients.ts';

test("every row of the manual's table of clients has a test", (t) => {
  t.deepEqual([...clientTable().rows.keys()], Object.keys({ ...ordinaryClients(''), ...tableClients }));
});

declareTableRows('own-clients');
