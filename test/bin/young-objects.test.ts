import { spawnSync } from 'node:child_process';
import test from 'ava';

const module = new URL('../../bin/young-objects.ts', import.meta.url).href;

/** Keeps the objects of one place in the code, drops them, and counts how the next ones age. */
function oldBytesAfter(preparation: string) {
  const code = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { allocateYoung } from '${module}';
    ${preparation};
    const oldSpace = () => getHeapSpaceStatistics().find((space) => space.space_name === 'old_space').space_used_size;
    const kept = [];
    const make = (count, places) => {
      for (let index = 0; index < count; index++) kept[index % places] = { index, count };
    };
    for (let round = 0; round < 3; round++) make(1_000_000, 1_000_000);
    const before = oldSpace();
    make(200_000, 10);
    console.log(oldSpace() - before);`;
  const heap = ['--max-semi-space-size=1', '--initial-old-space-size=1024', '--single-threaded'];
  return spawnSync(process.execPath, [...heap, '--input-type=module', '--eval', code], { encoding: 'utf8' });
}

test('short-lived objects stay young, even where earlier ones have lived long', (t) => {
  const [usual, young] = [oldBytesAfter(''), oldBytesAfter('allocateYoung()')];
  t.is(young.stderr, '', 'V8 knows the flag');
  t.true(Number(young.stdout) < 3_000_000, young.stdout);
  t.true(Number(usual.stdout) > 6_000_000, `V8 no longer needs the flag: ${usual.stdout}`);
});
