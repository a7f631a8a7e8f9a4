// The first module of the guard and of `virtual maintain`, which run as root on every machine. It is bundled
// apart from main.ts, so these processes keep no code of the roles or of the client in their memory.

import { realClock } from '../common/runtime/real-clock.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { runGuard } from './guard.ts';
import { processShell } from './process-shell.ts';
import { rawArguments } from './raw-arguments.ts';
import { runProcess } from './run-process.ts';
import { runMaintain } from './virtual-maintain.ts';

const argv = rawArguments(process.argv.slice(2));
const context = { shell: processShell, clock: realClock, random: systemRandom };
const command =
  argv[0] === 'guard'
    ? { name: 'rollcall guard', run: () => runGuard(argv.slice(1), context) }
    : { name: 'rollcall virtual maintain', run: () => runMaintain(argv.slice(2), context) };
await runProcess({ ...command, argv, serves: true });
