// Each planted bug still has its place in the source. The long tests of the simulators show that it is found.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { plant } from '../harness/mutation.ts';
import { apiMutations } from './edge/api/mutations.ts';
import { edgeMutations } from './edge/mutations.ts';
import { oldFaults } from './join/old-faults.ts';
import { mutations } from './mutations.ts';

test('each member that a planted bug replaces exists', (t) => {
  for (const mutation of [...mutations, ...edgeMutations, ...apiMutations])
    t.notThrows(() => plant(mutation)(), mutation.title);
});

test('each text that an old fault of joining replaces stands exactly once in its file', (t) => {
  for (const [fault, { edits }] of Object.entries(oldFaults)) {
    for (const [file, right] of edits) {
      const source = readFileSync(join(import.meta.dirname, '../..', `${file}.ts`), 'utf8');
      t.is(source.split(right).length - 1, 1, `${fault}: "${right}" in ${file}`);
    }
  }
});
