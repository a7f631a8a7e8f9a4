// The launcher of tests, simulators, the fuzzer and the benchmarks: it puts a command, and all that the command
// starts, into a network namespace without a way out. Where the system allows no namespace, the command runs on
// the machine's loopback, and the launcher says so. Unix sockets with a path are files, and remain reachable.

import { spawn, spawnSync } from 'node:child_process';
import { constants, networkInterfaces } from 'node:os';

/** `own` or `shared` below the launcher. Unlike ROLLCALL_*, it is passed on to the programs under test. */
const variable = 'TEST_ROLLCALL_NETWORK';
const isLaunched = (): boolean => ['own', 'shared'].includes(process.env[variable] ?? '');

/** The namespace's only address besides loopback. Both ends of its link are inside, and no route leads further. */
export const ownAddress = '198.51.100.254';

const setup = `(PATH=$PATH:/usr/sbin:/sbin; ip link set lo up || exit
  ip link add own0 type veth peer name own1 2>/dev/null || exit 0
  ip address add ${ownAddress}/32 dev own0 && ip link set own0 up && ip link set own1 up) && exec "$@"`;

export interface Launch {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** For the user, if the command will share the machine's network. */
  readonly warning?: string;
}

/** How to start the command in a new namespace. The command keeps the process id, and the descriptors. */
export function launchOf(command: readonly string[]): Launch {
  if (isLaunched()) return { argv: command, env: {} };
  const inside = ['--net', 'sh', '-c', setup, 'sh'];
  const prefixes = [
    ['unshare', ...inside],
    // Other users get the right to make a namespace from a user namespace, and then give it up again.
    ['unshare', '--map-current-user', '--keep-caps', ...inside, 'setpriv', '--inh-caps=-all', '--ambient-caps=-all'],
  ];
  let reason = 'only Linux has them';
  for (const prefix of process.platform === 'linux' ? prefixes : []) {
    const { error, status, stderr } = spawnSync(prefix[0]!, [...prefix.slice(1), 'true'], { encoding: 'utf8' });
    if (status === 0) return { argv: [...prefix, ...command], env: { [variable]: 'own' } };
    reason = error === undefined ? stderr.trim().split('\n', 1)[0]! : 'unshare is not installed';
  }
  const warning = `No network namespace is available (${reason}), so this run is not isolated from the machine's network. It uses loopback.`;
  return { argv: command, env: { [variable]: 'shared' }, warning };
}

/** Whether the launcher has given this process a namespace. */
export const hasOwnNetwork: boolean = process.env[variable] === 'own';

/** The first statement of a script. Outside the launcher, it starts the script again inside, and ends with it. */
export async function enterOwnNetwork(): Promise<void> {
  const { argv, env, warning } = launchOf([process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
  if (warning !== undefined) console.error(warning);
  if (argv[0] === process.execPath) return void Object.assign(process.env, env);
  const child = spawn(argv[0]!, argv.slice(1), { stdio: 'inherit', env: { ...process.env, ...env } });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  process.exit(
    await new Promise<number>((resolve) => {
      child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal!]));
    }),
  );
}

/** For what simulations are made of, because those dial made-up addresses. It stops a script that lacks the launcher. */
export function requireOwnNetwork(): void {
  if (isLaunched()) return;
  if (Object.values(networkInterfaces()).every((addresses) => addresses!.every(({ internal }) => internal))) return;
  throw new Error("this script could reach the machine's network: begin it with `await enterOwnNetwork()`");
}
