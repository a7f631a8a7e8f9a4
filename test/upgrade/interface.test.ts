// Programs that were written for a release keep working: nothing that one offered disappears.

import { readFileSync } from 'node:fs';
import test from 'ava';
import { rollcallBin } from '../harness/rollcall.ts';
import { offeredInterface, recordedPath } from './offered-interface.ts';

test('every recorded command, flag, route, JSON field, column and metric is still there', async (t) => {
  const offered = await offeredInterface(t, rollcallBin);
  const recorded = readFileSync(recordedPath, 'utf8').match(/.+/g)!;
  const isOfLinux = (line: string) => /^metric \w+ (process|os)_/.test(line);
  t.deepEqual(
    recorded.filter((line) => !offered.has(line) && (process.platform === 'linux' || !isOfLinux(line))),
    [],
    'bring these back: programs depend on them',
  );
});
