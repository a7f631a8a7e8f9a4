// A machine whose firewall, routes, resolver and /dev/shm a test may change: a network namespace and a
// mount namespace, which end with the test. Its resolver asks port 53 of its own loopback. Other
// machines hang on its bridges, as containers or as neighbors. Needs root.

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingTools } from './installed.ts';
import { execute, type Output, type Running, type Scope, spawnProgram, temporaryDirectory } from './rollcall.ts';

// A dependency of ava has a program that is called nft too.
process.env.PATH = process.env.PATH?.replace(/[^:]*node_modules[^:]*:/g, '');

/** Why no such machine can be made here, or undefined. */
export function missingIsolation(...programs: readonly string[]): string | undefined {
  const missing = missingTools('unshare', 'nsenter', 'ip', 'nft', ...programs);
  const probe =
    'ip link add probe type bridge && nft "add table ip probe; add chain ip probe c { type nat hook output priority 0; }"';
  return (
    missing ??
    (spawnSync('unshare', ['--net', '--mount', 'sh', '-c', probe]).status === 0
      ? undefined
      : 'needs network namespaces with NAT')
  );
}

export class IsolatedMachine {
  /** The words before a command that runs on it. */
  readonly prefix: readonly string[];
  readonly #scope: Scope;
  /** A process on it, by which `ip` finds its namespace. */
  readonly pid: number;

  static async create(t: Scope, nameServer = '127.0.0.1'): Promise<IsolatedMachine> {
    const file = join(temporaryDirectory(t), 'resolv.conf');
    writeFileSync(file, `nameserver ${nameServer}\n`);
    const script = `mount --bind ${file} /etc/resolv.conf && mount -t tmpfs tmpfs /dev/shm && ip link set lo up && echo ready && exec sleep 3600`;
    const holder = spawnProgram(t, ['unshare', '--net', '--mount', '--propagation=private', 'sh', '-c', script]);
    await holder.waitFor('ready');
    return new IsolatedMachine(t, holder.pid);
  }

  private constructor(t: Scope, pid: number) {
    this.#scope = t;
    this.pid = pid;
    this.prefix = ['nsenter', '--net', '--mount', `--target=${pid}`, `--wd=${process.cwd()}`];
  }

  start(argv: readonly string[], env?: Record<string, string>): Running {
    return spawnProgram(this.#scope, [...this.prefix, ...argv], env);
  }

  run(argv: readonly string[], env: Record<string, string> = {}): Promise<Output> {
    return execute(this.prefix[0]!, [...this.prefix.slice(1), ...argv], {
      env: { SUDO_USER: '', no_proxy: '*', ...env },
    });
  }

  /** Resolves with the output of a script, and rejects if it fails. */
  async shell(script: string): Promise<string> {
    const { code, stderr, stdout } = await this.run(['sh', '-ec', script]);
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout;
  }

  /** A machine at `NETWORK.2` behind a new bridge, which has `NETWORK.1` and is its router and its name server. */
  async attach(bridge: string, network: string): Promise<IsolatedMachine> {
    const other = await IsolatedMachine.create(this.#scope, `${network}.1`);
    await this.shell(`ip link add ${bridge} up type bridge; ip address add ${network}.1/24 dev ${bridge}
      ip link add v${bridge} up master ${bridge} type veth peer name eth0 netns ${other.pid}`);
    await other.shell(
      `ip address add ${network}.2/24 dev eth0; ip link set eth0 up; ip route add default via ${network}.1`,
    );
    return other;
  }
}
