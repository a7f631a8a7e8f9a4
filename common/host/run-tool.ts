// Adapter: runs the programs that configure the network, such as `ip` and `ss`.

import { execFile } from 'node:child_process';

export interface Command {
  readonly argv: readonly string[];
  readonly input?: string;
  /** For a command that waits for another program. */
  readonly timeoutMs?: number;
}

/** Ordinary users often lack them in their PATH. */
const systemPath = '/usr/sbin:/sbin:/usr/bin:/bin';

const packages: Readonly<Record<string, string>> = { ip: 'iproute2', nft: 'nftables', ss: 'iproute2' };

const commandMsMax = 10_000;

const outputBytesMax = 64 * 1024 * 1024;

export function toolEnvironment(): Readonly<Record<string, string>> {
  // npm adds the programs of its packages to PATH, and one of them is called nft too.
  const paths = (process.env.PATH ?? systemPath).split(':').filter((path) => !path.includes('node_modules'));
  return { PATH: [...paths, ...(process.getuid?.() === 0 ? [] : [systemPath])].join(':'), LC_ALL: 'C' };
}

/** Resolves with the output. Rejects with a message for users, whose code is ENOENT if the program is missing. */
export function runTool({ argv: [program = '', ...args], input, timeoutMs = commandMsMax }: Command): Promise<string> {
  const env = toolEnvironment();
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { env, timeout: timeoutMs, maxBuffer: outputBytesMax }, (error, out, err) => {
      if (error === null) return resolve(out);
      // Some versions of nft cannot read their input from a socket, which is what Node gives them.
      if (program === 'nft' && err.includes('"/dev/stdin"')) {
        return resolve(runTool({ argv: ['sh', '-c', 'cat | "$0" "$@"', program, ...args], input: input ?? '' }));
      }
      const text =
        error.code === 'ENOENT'
          ? `the program ${program} is not in PATH; install the package ${packages[program] ?? program}`
          : `${[program, ...args].join(' ')} failed: ${err.trim().split('\n')[0] || error.message}`;
      reject(Object.assign(new Error(text), { code: error.code }));
    });
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** For commands whose words have no spaces. */
export function words(text: string): Command {
  return { argv: text.split(' ') };
}
