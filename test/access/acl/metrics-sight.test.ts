// What /metrics shows of the series that name an instance.

import test from 'ava';
import { withHiddenServices } from '../../../common/metrics/hidden-services.ts';

test('a series of an instance is hidden whole unless its service and its node may be read', (t) => {
  const series = (service: string, id: string, node: string, value: number) =>
    `requests{id="${id}",node="${node}",service="${service}"} ${value}`;
  const all = [series('web', 'web-1', 'a', 1), series('web', 'web-2', 'b', 2), series('payroll', 'payroll', 'a', 4)];
  const sight = { key: '', seesService: (name: string) => name === 'web', seesNode: (name: string) => name === 'a' };
  t.deepEqual(withHiddenServices(all.join('\n'), sight).split('\n'), [
    all[0],
    series('(hidden)', '(hidden)', '(hidden)', 6),
  ]);
});
