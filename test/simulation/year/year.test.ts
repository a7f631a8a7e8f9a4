// Nothing grows in a simulated year, and the simulator finds each leak that is put back.

import { fileURLToPath } from 'node:url';
import test from 'ava';
import { execute } from '../../harness/rollcall.ts';
import { oldLeaks } from './old-leaks.ts';

const timeoutMs = 300_000;
const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

function simulate(leaks: readonly string[]) {
  const args = ['--import', pathOf('./old-leaks.ts'), pathOf('../simulate.ts'), '--year'];
  return execute(process.execPath, args, { env: leaks.length === 0 ? {} : { OLD_LEAKS: leaks.join() }, timeoutMs });
}

test.serial('keys, leases, permissions, series and files stop growing', async (t) => {
  t.timeout(timeoutMs);
  const { code, stderr, stdout } = await simulate([]);
  t.is(code, 0, stderr);
  t.regex(stdout, /"runs":1,"failures":0/);
});

const grows = (name: string): boolean => oldLeaks[name]!.report.source.endsWith('grew');
const names = Object.keys(oldLeaks);
for (const leaks of [names.filter(grows), ...names.filter((name) => !grows(name)).map((name) => [name])]) {
  test.serial(`it finds ${leaks.join(', ')}`, async (t) => {
    t.timeout(timeoutMs);
    const { stderr } = await simulate(leaks);
    for (const name of leaks) t.regex(/^seed 1: .*/m.exec(stderr)?.[0] ?? stderr, oldLeaks[name]!.report);
  });
}
