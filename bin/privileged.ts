// The composition root of the guard and of `virtual maintain`, which run as root on every machine. It is bundled
// apart from servers.ts, so these processes keep no code of the roles or of the client in their memory.

import { realClock } from '../common/runtime/real-clock.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { runGuard } from './guard.ts';
import { processShell } from './process-shell.ts';
import { runProcess } from './run-process.ts';
import { runMaintain } from './virtual-maintain.ts';

const context = { shell: processShell, clock: realClock, random: systemRandom };

export function main(argv: readonly string[]): Promise<void> {
  const command =
    argv[0] === 'guard'
      ? { name: 'rollcall guard', run: () => runGuard(argv.slice(1), context) }
      : { name: 'rollcall virtual maintain', run: () => runMaintain(argv.slice(2), context) };
  return runProcess({ ...command, argv, serves: true });
}
