// Runs the `console` blocks of a page in one bash, and compares what the commands print with what
// the page shows. `$ ` begins a command and `> ` continues it; `…` in the output stands for any text.
// A block whose first line is a comment with a path is saved as that file. `#!` may come before it.
// A command whose output is shown runs on a terminal, because Rollcall has other words for a pipe.

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import type { ExecutionContext } from 'ava';
import { shellWord } from '../../common/shell-word.ts';
import { eventually, Hopeless } from '../harness/eventually.ts';
import type { IsolatedMachine } from '../harness/isolated-machine.ts';
import { inTime } from '../harness/next-event.ts';
import { cleanEnvironment, memoryDirectory, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';

interface Step {
  readonly command: string;
  readonly output: string;
}

export function stepsOf(page: string): Step[] {
  return [...page.matchAll(/^```(console|yaml|nft|hcl|ini|nginx|bash)\n([\s\S]*?)^```/gm)].flatMap(
    ([, kind, block]) => {
      if (kind === 'console') return commandsOf(block!);
      const path = /^(?:#!.*\n)?# (\S+)\n/.exec(block!)?.[1];
      return path === undefined ? [] : { command: `printf %s ${shellWord(block!)} > ${path}`, output: '' };
    },
  );
}

function commandsOf(block: string): Step[] {
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((step) => {
      const [first, ...lines] = step.trimEnd().split('\n');
      const continued = lines.filter((line) => line.startsWith('> ')).map((line) => line.slice(2));
      return { command: [first, ...continued].join('\n'), output: lines.slice(continued.length).join('\n') };
    });
}

/** The width of columns depends on what is in them, so runs of spaces count as one. */
export function isShownAs(printed: string, shown: string): boolean {
  const squeezed = (text: string): string => text.trim().replace(/ +/g, ' ').replaceAll(' \n', '\n');
  const parts = squeezed(shown).split('…');
  const pattern = parts.map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('.*');
  return new RegExp(`^${pattern}$`, 's').test(squeezed(printed));
}

/** The arguments of `script` differ between util-linux and BSD. */
const onTerminal = (command: string): string =>
  process.platform === 'linux'
    ? `script -qec ${shellWord(command)} /dev/null`
    : `script -q /dev/null sh -c ${shellWord(command)}`;

interface Place {
  readonly env?: Record<string, string>;
  /** For a page that changes the network or the resolver. */
  readonly machine?: IsolatedMachine;
  /** How long a command is repeated. Emulated programs need more than the default. */
  readonly stepMs?: number;
}

/**
 * A command with output is repeated until it prints that, as a reader would repeat it while the
 * processes start. All others run once, and must succeed.
 */
export async function runSteps(t: ExecutionContext, steps: readonly Step[], { env = {}, machine, stepMs }: Place = {}) {
  // Such a machine has a /dev/shm of its own.
  const directory = machine === undefined ? memoryDirectory(t) : temporaryDirectory(t);
  const [program, ...args] = [...(machine?.prefix ?? []), 'bash'];
  const path = [dirname(rollcallBin), dirname(process.execPath), process.env.PATH].join(':');
  const shell = spawn(program!, args, {
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
    env: cleanEnvironment({ ...env, PATH: path, no_proxy: '', NO_PROXY: '' }),
  });
  const closed = new Promise((resolve) => shell.once('close', resolve));
  // The shell has a process group of its own, and kills it when its input ends, even if we crash.
  shell.stdin.write("trap 'kill -KILL -- -$$' EXIT\n");
  shell.stdin.write(`cd ${machine === undefined ? shellWord(directory) : '/dev/shm'}\n`);
  t.teardown(async () => {
    shell.stdin.end();
    await inTime('the end of the shell', closed);
  });
  const exitCodes = createInterface({ input: shell.stdout })[Symbol.asyncIterator]();

  for (const [index, { command, output }] of steps.entries()) {
    // A file for each step, because jobs in the background go on writing to theirs.
    const file = join(directory, `step-${index}.out`);
    let printed = '';
    const run = async (): Promise<string> => {
      shell.stdin.write(
        `{ ${output === '' ? command : onTerminal(command)}\n} > '${file}' 2>&1 < /dev/null; echo $?\n`,
      );
      const { done, value } = await exitCodes.next();
      if (done) throw new Hopeless(`the shell ended at: ${command}`);
      printed = stripVTControlCharacters(readFileSync(file, 'utf8')).replaceAll('\r', '');
      return value;
    };
    if (output === '') {
      t.is(await run(), '0', `${command}\n${printed}`);
      continue;
    }
    await eventually(
      () => `${command}\nshould print:\n${output}\nbut prints:\n${printed}`,
      () => run().then(() => isShownAs(printed, output)),
      stepMs,
    );
  }
}
