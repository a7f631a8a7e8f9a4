// Virtual addresses beside a TCP route of the same host and beside HAProxy, and a restart under load.
// ../virtual-program.ts measures, on a machine of its own whose firewall it may change.

import { join } from 'node:path';
import { IsolatedMachine, missingIsolation } from '../../harness/isolated-machine.ts';
import { missingOf } from '../products.ts';
import type { Suite, Unit } from '../suite.ts';

export const virtual: Suite = {
  name: 'virtual',
  title: 'virtual addresses, and a restart of the host',
  isAlone: true,
  ceiling: false,
  onlyWhenNamed: true,
  limitMs: 300_000,
  missing: () => missingOf('nginx', 'haproxy', 'wrk') ?? missingIsolation(),
  async run(run): Promise<void> {
    const machine = await IsolatedMachine.create(run.cleanup);
    const program = machine.start([
      process.execPath,
      join(import.meta.dirname, '../virtual-program.ts'),
      String(run.quick),
    ]);
    run.cleanup.teardown(() => program.end('SIGTERM'));
    if ((await program.ended).code !== 0) throw new Error(program.output());
    for (const line of program.stdout.trim().split('\n')) run.record(...(JSON.parse(line) as [string, Unit, number]));
  },
};
