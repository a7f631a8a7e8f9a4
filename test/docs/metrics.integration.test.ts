// docs/reference/metric-names.md is what a running core node and host register.

import test from 'ava';
import { metricsPage } from '../../deploy/reference.ts';
import { read } from './project-files.ts';

const page = read('docs/reference/metric-names.md');

test('the tables of metrics are what the roles register (npm run generate)', async (t) => {
  t.is(page, (await metricsPage()).text);
});
