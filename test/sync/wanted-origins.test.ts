// Which records a sync wants after a reading of its source.

import test from 'ava';
import { importedInstance } from '../../sync/consul/imports.ts';
import { WantedOrigins } from '../../sync/wanted-origins.ts';

const at = (Port: number, ID = 'main') =>
  importedInstance({
    Node: { Node: 'vm-1', Address: '10.1.0.1' },
    Service: { Service: 'shop', ID, Port },
    Checks: [],
  });

test('a drained import is kept, although the put of its latest key has not succeeded yet', (t) => {
  const wanted = new WantedOrigins('consul.sync', new Map());
  const read = (instances, kept = []) => wanted.update('shop', { instances, kept, problems: [] }, 1);
  read([at(8080), at(80, 'other')]);
  const stored = wanted.sample('shop');
  read([at(9090), at(80, 'other')]);
  read([], [stored]);
  t.deepEqual([wanted.size, wanted.sample('shop')?.port], [1, 9090]);
  read([]);
  t.is(wanted.size, 0);
});
