import { execFileSync } from 'node:child_process';
import test from 'ava';

const moduleUrl = new URL('../../../../common/runtime/process/collect-garbage.ts', import.meta.url).href;

test('unreachable objects are freed, and the young generation shrinks', (t) => {
  const code = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { collectGarbage } from ${JSON.stringify(moduleUrl)};
    const young = () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size;
    let left = Array.from({ length: 200_000 }, (_, i) => ({ i, text: 'left ' + i }));
    const before = { heap: process.memoryUsage().heapUsed, young: young() };
    left = undefined;
    await collectGarbage();
    console.log(JSON.stringify([before, { heap: process.memoryUsage().heapUsed, young: young() }]));`;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', code], { encoding: 'utf8' });
  const [before, after] = JSON.parse(output);
  t.log(output);
  t.true(after.heap < before.heap / 2);
  t.true(after.young < before.young / 2);
});
