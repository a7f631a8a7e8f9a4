// The join simulator finds nothing in the product, and each fault that joining has had once that is put back.

import { fileURLToPath } from 'node:url';
import test from 'ava';
import { findPlanted } from '../../harness/planted-seeds.ts';
import { execute } from '../../harness/rollcall.ts';
import { oldFaults } from './old-faults.ts';

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

function simulate(seed: number, count: number, fault?: string) {
  const args = [
    '--import',
    pathOf('./old-faults.ts'),
    pathOf('../simulate.ts'),
    '--join',
    `--seed=${seed}`,
    `--count=${count}`,
  ];
  return execute(process.execPath, args, { env: fault === undefined ? {} : { OLD_FAULT: fault }, timeoutMs: 300_000 });
}

test.serial('the rules of joining hold under faults', async (t) => {
  t.timeout(300_000);
  const { code, stderr, stdout } = await simulate(1, 15);
  t.is(code, 0, stderr);
  t.regex(stdout, /"runs":15,"failures":0/);
  t.regex(stdout, /^a host has access \/ nameLost: \d+ of \d+/m, 'the exit code covers the shares of excuses');
});

for (const [fault, { rule, seed }] of Object.entries(oldFaults)) {
  test.serial(`it finds the fault ${fault}`, async (t) => {
    await findPlanted(t, `join: ${fault}`, { first: seed, count: 150 }, async ({ first, count }) => {
      t.timeout(300_000);
      const { stderr } = await simulate(first, count, fault);
      const [report, failed] = /^seed (\d+): .*/m.exec(stderr) ?? [];
      if (report !== undefined && rule.test(report)) return { seed: Number(failed), report };
      if (stderr !== '') t.log(`expected ${rule}: ${report ?? stderr}`);
      return undefined;
    });
  });
}
