// What every command has around it: the name and command line of its process, the handlers of fatal
// errors, the return of free memory, the text of a failure, and the exit.
// client.ts, servers.ts and privileged.ts say which command runs.

import { withoutJoinTokens } from '../access/trust/join-token.ts';
import { givenValues, withoutLines, withoutValues } from '../common/config/rejected-values.ts';
import { processMemory } from '../common/linux/process-memory.ts';
import { silentLogger } from '../common/log.ts';
import { returnFreeMemory } from '../common/runtime/process/free-memory.ts';
import { keepTicksFast } from '../common/runtime/process/keep-ticks-fast.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import { UsageError } from '../common/runtime/role.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { prepareFirstProcess } from './first-process.ts';
import { withoutSecrets } from './hidden-secrets.ts';
import { ownLibraries, usersLibraryPath } from './library-path.ts';
import { complain, failureOf, installFatalHandlers, nameProcess } from './process-shell.ts';

export interface ProcessCommand {
  /** The beginning of error messages: `rollcall server`. */
  readonly name: string;
  readonly argv: readonly string[];
  /** Whether it runs until it is stopped, and prints only its log. */
  readonly serves: boolean;
  /** Resolves with the exit code. */
  readonly run: () => Promise<number>;
  /** Replaces the exit code if `run` rejects. */
  readonly failureCode?: (usual: number) => number;
}

/** Ends the process when the command has ended. */
export async function runProcess({ argv, failureCode, name, run, serves }: ProcessCommand): Promise<void> {
  const libraryPath = usersLibraryPath(process.env.LD_LIBRARY_PATH, ownLibraries);
  if (libraryPath === undefined) delete process.env.LD_LIBRARY_PATH;
  else process.env.LD_LIBRARY_PATH = libraryPath;
  const shown = withoutSecrets(argv);
  // On Linux, this overwrites the command line in the process list.
  if (shown !== undefined) process.title = ['rollcall', ...shown].join(' ');
  nameProcess('rollcall');
  installFatalHandlers(name, { serves });
  if (serves) {
    keepTicksFast();
    returnFreeMemory(processMemory, { clock: realClock, random: systemRandom, log: silentLogger });
  }
  await prepareFirstProcess(complain);
  try {
    process.exitCode = await run();
  } catch (error) {
    const { exitCode, text } = failureOf(error, name);
    const shortened = error instanceof UsageError ? withoutValues : withoutLines;
    complain(withoutJoinTokens(shortened(text, givenValues(argv, process.env))));
    process.exitCode = failureCode?.(exitCode) ?? exitCode;
  }
  // Exits even if a stopped role still has timers or sockets. If stdout is a pipe, it is flushed
  // first. A failure of that is reported after the callback.
  process.stdout.write('', (error) => (error ? setImmediate(() => process.exit()) : process.exit()));
}
